import { expect, test } from 'vitest';
import { nodeId } from '../../base/units.ts';
import { readRevised } from '../../core/roster/codec.ts';
import { NODE_DEFAULTS, type SavedRoster } from '../config.ts';
import { Roster } from './roster.ts';

const [ONE, TWO] = [nodeId(1), nodeId(2)];

/** Node 1, with this address of node 2 in its flags. */
function start(flag: string | null, savedRoster: SavedRoster | null = null): Roster {
  const addresses = new Map([[ONE, 'guess:1'], ...(flag === null ? [] : [[TWO, flag] as const])]);
  return new Roster({
    ...NODE_DEFAULTS,
    id: ONE,
    ids: [...addresses.keys()],
    addresses,
    savedRoster,
  });
}

function adopt(roster: Roster, revision: number, second: string): Roster {
  roster.adopt(readRevised(`${revision}\n1 voter a:1 0 0\n${second}`)!, 100);
  return roster;
}

test('a flag wins over the address that the record began with', () => {
  const roster = adopt(start('flag:1'), 5, '2 voter first:1/2 0 0');
  expect([...roster.addresses.values()]).toEqual(['a:1', 'flag:1']);
  expect([...start(null, roster.saved()).links]).toEqual([[2, 'first:1/2']]);
});

test.each([
  ['new:1', true, 'new:1'],
  ['new:1', false, 'a:1'],
  ['0.0.0.0:1', true, 'a:1'],
  ['localhost:1', true, 'a:1'],
])('a node with the address %s, in --peers: %s, announces %s', (own, listsItself, announced) => {
  const roster = new Roster({
    ...NODE_DEFAULTS,
    id: ONE,
    ids: [ONE],
    addresses: new Map([[ONE, own]]),
    listsItself,
  });
  expect(adopt(roster, 5, '2 voter b:1 0 0').addresses.get(ONE)).toBe(announced);
});

test('of a command and a flag, the later one wins', () => {
  const saved = adopt(start('old:1'), 5, '2 voter moved:1 0 5').saved();
  expect(start('old:1', saved).links.get(TWO)).toBe('moved:1');
  const changed = start('new:1', saved);
  expect(adopt(changed, 6, '2 learner moved:1 6 5').links.get(TWO)).toBe('new:1');
  expect(adopt(changed, 7, '2 learner again:1 6 7').links.get(TWO)).toBe('again:1');
  expect(adopt(changed, 6, '2 learner moved:1 6 5').links.get(TWO)).toBe('again:1');
});

test('a removed node stays linked for a while, and is no member meanwhile', () => {
  const roster = adopt(start('b:1'), 5, '2 removed b:1 -');
  roster.endPartings(99);
  expect([roster.ids, [...roster.links.keys()]]).toEqual([[1], [2]]);
  roster.endPartings(100);
  expect(roster.links.size).toBe(0);
});
