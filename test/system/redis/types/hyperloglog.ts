/**
 * HyperLogLog. Redis' PFCOUNT of one key stores its estimate in the value. So only keys of this file
 * get that command, and their bytes are compared without the estimate.
 */
import type { RandomCommands, Words } from '../random-commands.ts';
import type { TypeTest } from './index.ts';
import { keyOf, keysOf, member } from './shared.ts';

const SPARSE_HEAD = `HYLL\x01${'\0'.repeat(10)}\x80`;
const DENSE_BODY_BYTES = 12_288;

const shown = (key: string): Words[] => [
  ['GETRANGE', key, '0', '7'],
  ['GETRANGE', key, '16', '-1'],
];

/** Any bytes where the registers should be, with or without an estimate. */
function forged(draw: RandomCommands): string {
  const bytes = (length: number, bound: number): string =>
    String.fromCharCode(...Array.from({ length }, () => draw.below(bound)));
  const estimate = draw.pick([bytes(7, 256) + bytes(1, 128), ...Array(3).fill('\x80'.repeat(8))]);
  const dense = `HYLL\0\0\0\0${estimate}`;
  return draw.pick([
    () => dense + bytes(DENSE_BODY_BYTES + draw.pick([0, 0, 0, 1]), 256),
    // Almost all registers, or all, have the highest rank.
    () => dense + bytes(draw.pick([0, 3]), 256).padEnd(DENSE_BODY_BYTES, '\xf3\x3c\xcf'),
    () => `${SPARSE_HEAD}${draw.pick(['', '\x7f\xfe', '\x7f\xff\x80', '\x7f\xfb\x83'])}`,
    // The last run is whole. Redis would read the rest of a cut one from beyond the value.
    () => `${SPARSE_HEAD}${bytes(2 * draw.below(4), 128)}\0`,
    () => `HYLL${bytes(1, 4)}${bytes(draw.below(12), 1)}`,
  ])();
}

/** The last PFADD has one element, because Redis keeps those that it has added before an error. */
const onForged = (draw: RandomCommands): Words[] => [
  ['SET', 'forged', forged(draw)],
  ['PFCOUNT', 'forged', 'p1'],
  ['PFMERGE', 'merged', 'forged'],
  ...draw.pick([[], [['PFADD', 'forged', member(draw)]]]),
  ['MGET', 'forged', 'merged'],
  ['PFCOUNT', 'forged'],
  ['DEL', 'forged', 'merged'],
];

export const HYPERLOGLOGS: TypeTest = {
  kinds(draw) {
    if (draw.level < 5) return [];
    const key = keyOf(draw, 'p');
    const own = (): string => draw.pick(keysOf('p'));
    const element = (): string => draw.pick([member(draw), draw.value(), `${draw.below(1e9)}`]);
    const many = (): Words => draw.some(2500, () => `${draw.below(1e9)}`);
    return [
      () => [['PFADD', key(), ...draw.pick([[], [element()], [element()]])]],
      () => [['PFADD', own(), ...draw.some(9, element)]],
      // A value becomes dense at about 1,700 elements.
      () => (draw.below(4) === 0 ? [['PFADD', own(), ...many()]] : shown(own())),
      () => [['PFCOUNT', own(), ...draw.pick([[], draw.some(3, key)])]],
      () => (draw.below(4) === 0 ? onForged(draw) : [['PFMERGE', own(), ...draw.some(3, key)]]),
    ];
  },
  probes: keysOf('p').flatMap(shown),
  views: {},
};
