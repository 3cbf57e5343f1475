/** What other features and the protocol may use of lists. */
export {
  moveEvents,
  moveOne,
  namedSide,
  popEvents,
  popFirstOf,
  popOne,
  SIDES,
  type Side,
} from './elements.ts';
