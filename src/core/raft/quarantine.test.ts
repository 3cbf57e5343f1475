/** A member whose log is intact but whose state is lost or wrong. */
import { afterEach, describe, expect, test } from 'vitest';
import type { LogIndex } from '../../base/units.ts';
import type { Configuration, SnapshotMeta } from '../types.ts';
import { termAt } from './log.ts';
import { isJoined } from './quarantine.ts';
import { currentConfiguration } from './state.ts';
import type { Cluster } from './testing/cluster.ts';
import { newScenarios } from './testing/convergence.ts';
import { ELECTION_TIMEOUT_MS } from './testing/fixture.ts';
import { commit, settle } from './testing/inspect.ts';

const { scenario } = newScenarios(afterEach);

/** Node 1 leads three, with some entries committed everywhere. */
function settled(): Cluster {
  const c = scenario({ nodes: 3 });
  c.elect(1);
  for (const text of ['a', 'b', 'c']) commit(c, 1, text);
  c.run(40);
  return c;
}

/** The metadata of a member's snapshot at `index`. */
function metaAt(c: Cluster, id: number, index: number): SnapshotMeta {
  const { config, log } = c.state(id);
  const configuration: Configuration = currentConfiguration(c.state(id));
  const term = termAt(log, index as LogIndex)!;
  return { group: config.group, index: index as LogIndex, term, configuration };
}

/** Puts node 1's snapshot at `index` on the disk of node 2, as a transfer would. */
function bring(c: Cluster, index: number): SnapshotMeta {
  c.compact(1, index);
  c.machine(2).disk.store(c.machine(1).disk.snapshot);
  return metaAt(c, 1, index);
}

describe('a quarantined member', () => {
  test('acknowledges, and its acknowledgements commit', () => {
    const c = settled();
    c.step(2, { kind: 'quarantine' });
    c.isolate(3);
    const before = c.state(1).commitIndex;
    commit(c, 1, 'd');
    expect(c.state(1).commitIndex).toBe(before + 1);
  });

  test('votes, and never campaigns', () => {
    const c = settled();
    c.step(2, { kind: 'quarantine' });
    c.crash(1);
    c.run(20 * ELECTION_TIMEOUT_MS);
    expect(c.leader()).toBe(3);
    expect(c.state(2).electionsStarted).toBe(0);
  });

  test('left with only another quarantined member elects no leader', () => {
    const c = settled();
    for (const id of [2, 3]) c.step(id, { kind: 'quarantine' });
    c.crash(1);
    c.run(20 * ELECTION_TIMEOUT_MS);
    expect(c.leaders()).toEqual([]);
  });

  test('steps down if it is leader, and another node is elected', () => {
    const c = settled();
    c.step(1, { kind: 'quarantine' });
    expect(c.state(1).role).toBe('follower');
    expect(settle(c)).not.toBe(1);
  });

  test('does not accept a leadership transfer', () => {
    const c = settled();
    c.step(2, { kind: 'quarantine' });
    c.transfer(1, c.state(2).config.self);
    c.run(3 * ELECTION_TIMEOUT_MS);
    expect(c.state(2).role).toBe('follower');
    expect(c.state(2).electionsStarted).toBe(0);
    commit(c, settle(c), 'd');
  });
});

describe('a rebuilt state', () => {
  test('must match the log between the snapshot mark and the applied index', () => {
    const c = settled();
    c.compact(2, 3);
    const { appliedIndex } = c.state(2);
    const joined = [2, 3, appliedIndex, appliedIndex + 1].map((at) => {
      const term = termAt(c.state(2).log, at as LogIndex) ?? c.state(2).currentTerm;
      return isJoined(c.state(2), { ...metaAt(c, 1, 4), index: at as LogIndex, term });
    });
    expect(joined).toEqual([false, true, true, false]);
  });

  test('ends the quarantine and persists a newer mark', () => {
    const c = settled();
    c.step(2, { kind: 'quarantine' });
    c.step(2, { kind: 'state-rebuilt', meta: bring(c, 4), stamp: 1 });
    expect(c.machine(2).disk.snapshot.meta.index).toBe(4);
    expect(c.state(2)).toMatchObject({ isQuarantined: false, snapshotIndex: 4 });
    c.crash(1);
    c.crash(3);
    c.restart(3);
    c.run(20 * ELECTION_TIMEOUT_MS);
    expect([2, 3]).toContain(c.leader());
  });

  test('restores the lost configuration and keeps later ones from the log', () => {
    const c = settled();
    const state = c.state(2);
    const own = state.configurations;
    const nobody: Configuration = { voters: [], outgoing: [], learners: [] };
    const later = { index: 5 as LogIndex, configuration: own[0]!.configuration };
    state.configurations = [{ index: 0 as LogIndex, configuration: nobody }, later];
    c.step(2, { kind: 'quarantine' });
    c.step(2, { kind: 'state-rebuilt', meta: bring(c, 4), stamp: 1 });
    expect(state.configurations.map(({ index }) => index)).toEqual([4, 5]);
    expect(state.configurations[0]!.configuration.voters.length).toBe(3);
  });

  test('fails an assertion if it is from another history or not needed', () => {
    const c = settled();
    const meta = metaAt(c, 1, 4);
    expect(() => c.step(2, { kind: 'state-rebuilt', meta, stamp: 1 })).toThrow('a healthy state');
    c.step(2, { kind: 'quarantine' });
    const other = { ...meta, term: (meta.term + 1) as typeof meta.term };
    expect(() => c.step(2, { kind: 'state-rebuilt', meta: other, stamp: 1 })).toThrow('match');
    const beyond = { ...meta, index: 99 as LogIndex };
    expect(() => c.step(2, { kind: 'state-rebuilt', meta: beyond, stamp: 1 })).toThrow('match');
  });
});
