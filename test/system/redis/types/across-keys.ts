/** Commands that reach keys which their words do not name: SORT with patterns, and SWAPDB. */
import type { RandomCommands, Words } from '../random-commands.ts';
import type { TypeTest } from './index.ts';
import { sortable } from './shared.ts';

const ELEMENTS = ['1', '2', '3', '10', 'x', ''];
const PATTERNS = [
  'w:*',
  'w:*',
  'o:*:*->f',
  'o:*:*->f',
  'o:*:*->g',
  'o:*:*',
  'w:*->',
  'w:*->f',
  'w',
];
const NAMES = ELEMENTS.flatMap((element) => [`w:${element}`, `o:${element}:*`]);

/** Redis leaves the order of equal texts open, except in a whole list. ZADD resets its `errno`. */
function sorting(draw: RandomCommands): Words[] {
  const add = draw.pick(['RPUSH', 'RPUSH', 'SADD', 'ZADD']);
  const elements = draw.some(8, () => [
    ...(add === 'ZADD' ? ['0'] : []),
    sortable(draw, draw.pick(ELEMENTS)),
  ]);
  const weight = (): string =>
    draw.pick([...Array(20).fill(`${draw.below(9) - 3}`), '.5', sortable(draw, ''), 'y']);
  const weights = ELEMENTS.flatMap((element) => [
    ['SET', `w:${element}`, weight()],
    ['HSET', `o:${element}:*`, 'f', weight()],
  ]).filter(() => draw.below(5) > 0);
  const by = draw.pick([[], ['BY', draw.pick(add === 'SADD' ? PATTERNS.slice(0, -1) : PATTERNS)]]);
  const limit = ['LIMIT', `${draw.below(3)}`, `${draw.below(5) - 1}`];
  const hasTies = by.length > 0;
  const order = draw.pick([[], limit, add === 'RPUSH' || !hasTies ? ['ALPHA'] : []]);
  const gets = draw.some(3, () => draw.pick([[], ['GET', '#'], ['get', draw.pick(PATTERNS)]]));
  const options = [...by, ...order, ...gets.flat(), ...draw.pick([[], ['DESC']])];
  const name = draw.pick(['SORT', 'SORT_RO']);
  return [
    [add, 'sorted', ...elements.flat()],
    ...weights,
    ['ZADD', 'w:1->', '0', 'm'],
    [name, 'sorted', ...options, ...(name === 'SORT' ? draw.pick([[], ['STORE', 'l1']]) : [])],
    ['DEL', 'sorted', 'w:1->', ...NAMES],
  ];
}

export const ACROSS_KEYS: TypeTest = {
  kinds(draw) {
    const database = (): string => draw.select()[1]!;
    const swapping = (): Words[] => [['SWAPDB', database(), database()]];
    return draw.level < 5
      ? []
      : [() => sorting(draw), () => draw.pick([swapping(), sorting(draw)])];
  },
  probes: [],
  views: {},
};
