import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { type GroupId, type NodeId, nodeId } from '../../base/units.ts';
import { firstLeaders, nextHandOver } from './leaders.ts';
import { allMoves, firstHomes, type Homes, type Host, type Layout, withMove } from './planner.ts';

const RUNS = { numRuns: 30, seed: 1 };

const hostsOf = (count: number, zones = 0, changes: Record<number, Partial<Host>> = {}): Host[] =>
  Array.from({ length: count }, (_, at) => ({
    id: nodeId(at + 1),
    zone: zones === 0 ? '' : `z${at % zones}`,
    state: 'up',
    isLeaving: false,
    capacityBytes: 0,
    ...changes[at + 1],
  }));

const layoutOf = (hosts: readonly Host[], homes: Homes, rest: Partial<Layout> = {}): Layout => ({
  hosts,
  homes,
  replicas: 3,
  bytes: homes.map(() => 100),
  busy: [],
  ...rest,
});

const goalOf = (layout: Layout): Homes => allMoves(layout).reduce(withMove, layout.homes);

const countsOf = (hosts: readonly Host[], ids: readonly NodeId[]): number[] =>
  hosts.map(({ id }) => ids.filter((other) => other === id).length);

const loadsOf = (hosts: readonly Host[], homes: Homes) => countsOf(hosts, homes.slice(1).flat());

const spreadOf = (counts: readonly number[]): number => Math.max(...counts) - Math.min(...counts);

describe('the planner', () => {
  test('replicas and leaders of a new cluster differ by at most one', async () => {
    const sizes = [9, 16, 5].map((max) => fc.integer({ min: 1, max }));
    const property = fc.property(fc.tuple(...sizes), ([nodes, groups, replicas]) => {
      const hosts = hostsOf(nodes!);
      const homes = firstHomes(hosts, replicas!, groups! + 1);
      expect(homes.slice(1).map(({ length }) => length)).toEqual(
        Array(groups).fill(Math.min(nodes!, replicas!)),
      );
      expect(spreadOf(loadsOf(hosts, homes))).toBeLessThanOrEqual(1);
      expect(spreadOf(countsOf(hosts, firstLeaders(homes).slice(1)))).toBeLessThanOrEqual(1);
    });
    await fc.assert(property, RUNS);
  });

  test('no move puts two replicas into one zone, and leaving nodes end empty', async () => {
    const numbers = [fc.integer({ min: 3, max: 8 }), fc.integer({ min: 2, max: 4 })] as const;
    const property = fc.property(
      ...numbers,
      fc.integer({ min: 1, max: 8 }),
      (nodes, zones, gone) => {
        const hosts = hostsOf(nodes, zones, { [gone]: { isLeaving: true } });
        let homes = firstHomes(hostsOf(3, zones), 3, 7);
        for (const move of allMoves(layoutOf(hosts, homes))) {
          homes = withMove(homes, move);
          for (const ids of homes.slice(1)) {
            expect(new Set(ids.map((id) => hosts[id - 1]!.zone)).size).toBe(ids.length);
          }
        }
        expect(homes.flat()).not.toContain(gone);
      },
    );
    await fc.assert(property, RUNS);
  });

  test('three more nodes take half of twelve groups, with no move to spare', () => {
    const layout = layoutOf(hostsOf(6), firstHomes(hostsOf(3), 3, 13));
    expect(allMoves(layout).filter(({ group }) => group > 0)).toHaveLength(18);
    expect(loadsOf(layout.hosts, goalOf(layout))).toEqual(Array(6).fill(6));
  });

  test.each([
    [2, 0, 2],
    [4, 0, 3],
    [9, 0, 5],
    [6, 3, 5],
    [6, 2, 3],
    [5, 1, 3],
  ])('%i nodes in %i zones give the catalog %i voters', (nodes, zones, voters) => {
    expect(firstHomes(hostsOf(nodes, zones), 3, 3)[0]).toHaveLength(voters);
  });

  const homes = firstHomes(hostsOf(4), 3, 5);

  test('a node that is away keeps its groups, and stops the balance', () => {
    const moves = allMoves(layoutOf(hostsOf(6, 0, { 4: { state: 'away' } }), homes));
    expect(moves.filter(({ group }) => group > 0)).toEqual([]);
  });

  test('a lost node is replaced where there is memory and a quorum', () => {
    const lost = { 4: { state: 'lost' } } as const;
    const hosts = hostsOf(4, 0, lost);
    expect(loadsOf(hosts, goalOf(layoutOf(hosts, homes)))).toEqual([4, 4, 4, 0]);
    const small = hostsOf(4, 0, { ...lost, 1: { capacityBytes: 399 } });
    expect(loadsOf(small, goalOf(layoutOf(small, homes)))).toEqual([3, 4, 4, 1]);
    const busy = homes.findIndex((ids) => ids.includes(nodeId(4)));
    expect(goalOf(layoutOf(hosts, homes, { busy: [busy] }))[busy]).toEqual(homes[busy]);
  });

  test('replicas that come to share a zone are separated, but not given up', () => {
    const shared = hostsOf(4, 3);
    const zonesOf = (ids: readonly NodeId[]) => new Set(ids.map((id) => shared[id - 1]!.zone)).size;
    expect(goalOf(layoutOf(shared, homes)).map(zonesOf)).toEqual(Array(5).fill(3));
    expect(allMoves(layoutOf(hostsOf(4, 1), homes))).toEqual([]);
  });
});

test('a leader reaches an idle node through one that has no group to spare', () => {
  const led = (group: number, leader: number, ...heirs: number[]) => ({
    group: group as GroupId,
    leader: nodeId(leader),
    heirs: heirs.map(nodeId),
  });
  expect(nextHandOver([led(1, 1, 2), led(2, 1, 2), led(3, 2, 3)])).toEqual({
    group: 3,
    from: 2,
    to: 3,
  });
  expect(nextHandOver([led(1, 1, 2), led(2, 1, 2), led(3, 2, 1)])).toBeNull();
});
