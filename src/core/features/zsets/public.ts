/** What code outside this folder may use of sorted sets. */
export { ADDING, setScore } from './members.ts';
export { ENDS, type End, popEvents, popFirstOf, popOne } from './pops.ts';
export { putScore, readingWork, readLoosely, readScore, SCORE_BYTES, scoreIn } from './scores.ts';
export { addMember, memberOf, orderedKey, orderedOf } from './sorted-set.ts';
