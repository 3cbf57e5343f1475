/** What other features and the protocol may use of lists. */
export {
  moveEvents,
  moveOne,
  moving,
  namedSide,
  popEvents,
  popFirstOf,
  popOne,
  popping,
  SIDES,
  type Side,
  sourceSide,
} from './elements.ts';
