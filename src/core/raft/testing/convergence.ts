/**
 * The liveness check that ends every scenario: once faults stop, the cluster must converge.
 *
 * All nodes start, the network heals, flushes complete and delayed messages arrive. Within a
 * bounded number of election timeouts there must be a leader, every member must have applied its
 * log, and a proposal must commit.
 */
import { assert } from '../../../base/assert.ts';
import { currentConfiguration } from '../state.ts';
import { Cluster, type ClusterOptions } from './cluster.ts';
import { ELECTION_TIMEOUT_MS, TICK_MS } from './fixture.ts';

const TIMEOUTS_MAX = 40;
const STEP_MS = TICK_MS * 10;

/** Creates the clusters of one test file, and checks after each test that they converge. */
export function newScenarios(afterEach: (check: () => void) => void) {
  const open: Cluster[] = [];
  afterEach(() => {
    for (const cluster of open.splice(0)) assertConverges(cluster);
  });
  const scenario = (options: ClusterOptions): Cluster => {
    const cluster = new Cluster(options);
    open.push(cluster);
    return cluster;
  };
  /** Node 1 leads, and its heartbeats have told the others what it has committed. */
  const ledScenario = (options: ClusterOptions): Cluster => {
    const cluster = scenario(options);
    cluster.elect(1);
    cluster.run(40);
    return cluster;
  };
  return { scenario, ledScenario };
}

function assertConverges(c: Cluster): void {
  endFaults(c);
  const { electionTimeoutMs = ELECTION_TIMEOUT_MS } = c.options.config ?? {};
  const limitMs = TIMEOUTS_MAX * electionTimeoutMs;
  for (let passed = 0; passed < limitMs && !hasConverged(c); passed += STEP_MS) c.run(STEP_MS);
  assert(hasConverged(c), 'liveness', `no agreement within ${TIMEOUTS_MAX} election timeouts`);
  assert(commitsProposal(c), 'liveness', 'the final proposal did not commit');
}

/** Ends all faults. Restarts crashed nodes and reconnects them. */
export function endFaults(c: Cluster): void {
  c.heal();
  c.release();
  for (const { id, state } of c.machines) if (state === null) restart(c, id);
  c.autoSync = true;
  for (const { id } of c.machines) c.syncAll(id);
}

/** Starts a machine; the others have a new connection to it. */
export function restart(c: Cluster, id: number): void {
  c.restart(id);
  const { member } = c.machine(id);
  for (const other of c.machines) {
    if (other.state === null || other.id === id) continue;
    c.step(other.id, { kind: 'peer-connected', member });
  }
}

/** Whether a leader has committed an entry of its term and every member has caught up. */
export function hasConverged(c: Cluster): boolean {
  const leader = c.leader();
  if (leader === 0) return false;
  const state = c.state(leader);
  const { voters, outgoing, learners } = currentConfiguration(state);
  if (outgoing.length > 0 || state.commitIndex < state.leading!.noopIndex) return false;
  if (state.commitIndex < c.checker.highestCommit) return false;
  return [...voters, ...learners].every((member) => {
    const { state: other } = c.machine(member.id);
    return other?.commitIndex === state.commitIndex && other.appliedIndex === state.appliedIndex;
  });
}

/** Whether a new proposal commits. */
export function commitsProposal(c: Cluster): boolean {
  const leader = c.leader();
  if (c.propose(leader, 'last').kind !== 'accepted') return false;
  c.run(5 * ELECTION_TIMEOUT_MS);
  return c.machine(leader).applied.at(-1)!.text === 'last';
}
