import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { Coverage } from '../../cli/coverage.ts';
import { reportWithoutRun } from '../../cli/report.ts';
import { NO_OVERRIDES, runSeed } from '../../run/run.ts';
import { WHOLE_SCHEDULE } from '../../run/schedule.ts';
import { startScenario } from '../../scenarios/directed.ts';
import { PROBES } from './catalogue.ts';
import { ProbeLedger } from './ledger.ts';

const PAGES = [
  'cluster.ts',
  'groups.ts',
  'nodes.ts',
  'clients.ts',
  'direct-reads.ts',
  '../invariants/waiter-order.ts',
  '../../swim/world.ts',
  '../../moves/importer.ts',
  '../../moves/leg.ts',
  '../../moves/tool.ts',
  '../../run/run.ts',
  '../../run/closing.ts',
  '../../workloads/native/transaction-client.ts',
  '../../workloads/native/call-client.ts',
  '../../workloads/native/search-client.ts',
  '../../workloads/replies/checked-keys.ts',
  '../../faults/operator.ts',
  '../../workloads/redis/queue-clients.ts',
  '../../workloads/redis/watch-clients.ts',
  '../../workloads/redis/lock-watchers.ts',
  '../../workloads/etcd/connection.ts',
  '../../workloads/redis/pubsub-clients.ts',
  '../../workloads/redis/spanning-clients.ts',
  '../../workloads/redis/piece-clients.ts',
  '../../run/cluster.ts',
  '../invariants/value-files.ts',
];

const sources = PAGES.map((page) => readFileSync(new URL(page, import.meta.url), 'utf8')).join();

describe('probes', () => {
  it('have unique names and one-sentence descriptions', () => {
    expect(new Set(PROBES.map(({ name }) => name)).size).toBe(PROBES.length);
    for (const { sentence } of PROBES) expect(sentence).toMatch(/^[A-Z][^.]*\.$/);
  });

  it.each(PROBES.map(({ name }) => name))('%s has code that detects it', (name) => {
    expect(sources).toContain(`'${name}'`);
  });

  it('count only true conditions', () => {
    const ledger = new ProbeLedger();
    ledger.sometimes('truncation', false);
    ledger.sometimes('enospc', true);
    ledger.sometimes('enospc', true);
    expect(ledger.summary()).toEqual({ enospc: 2 });
  });

  it('see a candidate campaign again only if no leader came between', () => {
    const scenario = startScenario(3, {}, { clients: 0 });
    const hits = () => scenario.cluster.probes.summary({})['candidate-again'] ?? 0;
    scenario.converge();
    const [first, before] = [scenario.awaitLeader(), hits()];
    const next = scenario.follower();
    for (const target of [next, first, next]) {
      scenario.transfer(scenario.awaitLeader(), target);
      scenario.until(() => scenario.leader() === target);
      scenario.converge();
    }
    expect(hits()).toBe(before);

    // The third node lacks the last entry, so only `first` can win. It is cut off in its campaign.
    const [third] = scenario.others(next).filter((id) => id !== first);
    scenario.isolate(third!);
    scenario.appendEntry('key');
    scenario.pass(10);
    scenario.kill(next);
    scenario.heal();
    const roleOfFirst = () => scenario.replica(first)!.raft.role;
    scenario.until(() => roleOfFirst() === 'candidate', { stepUs: 5 });
    scenario.isolate(first);
    scenario.until(() => roleOfFirst() === 'pre-candidate');
    scenario.heal();
    scenario.until(() => roleOfFirst() === 'leader');
    expect(hits()).toBe(before + 1);
  });

  it('are hit by a run under chaos, and are all in the catalogue', () => {
    const overrides = { ...NO_OVERRIDES, schedule: { ...WHOLE_SCHEDULE, safetyMs: 3_000 } };
    const { probes } = runSeed('2', {
      overrides,
      recorder: null,
      chronicle: null,
      raftTrace: null,
    });
    const known = new Set(PROBES.map(({ name }) => name));
    expect(Object.keys(probes).length).toBeGreaterThan(3);
    for (const name of Object.keys(probes)) expect(known).toContain(name);
  });
});

describe('the coverage of many seeds', () => {
  const hit = (seed: string, probes: Record<string, number>) => ({
    ...reportWithoutRun(seed, 'undecided', ''),
    probes,
  });

  it('lists the probes that no run hit, and counts runs', () => {
    const coverage = new Coverage('swim');
    coverage.add(hit('1', { 'suspicion-refuted': 7 }));
    coverage.add(hit('2', { 'suspicion-refuted': 1, 'death-declared': 2 }));
    expect(coverage.missed()).toEqual(['accused-returned', 'tombstone-forgotten']);
    expect(coverage.counts()).toMatchObject({ 'suspicion-refuted': 2, 'death-declared': 1 });
    expect(coverage.lines()[0]).toBe('2 of 4 probes hit; never:');
  });

  it('names the lowest seed that has hit each of the rarest probes', () => {
    const coverage = new Coverage('swim');
    coverage.add(hit('9', { 'accused-returned': 1, 'tombstone-forgotten': 1 }));
    coverage.add(hit('1', { 'suspicion-refuted': 7 }));
    coverage.add(hit('4', { 'accused-returned': 1, 'death-declared': 2 }));
    expect(coverage.lines()[1]).toMatch(/^hit last: tombstone-forgotten by seed 9, \S+ by seed 4/);
  });
});
