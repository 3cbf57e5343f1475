/**
 * Canaries are artificial bugs, one for each way that the simulator reports a failure.
 *
 * They fail on any seed, so tests can use them even when the seeds' runs change. A canary for a
 * checker must trigger that checker alone, or first.
 */
import { type Edit, type Mutant, type MutantRow, newMutant } from './mutant.ts';

/** For canaries that show at once, but would not stop the run. */
const END_EARLY: Edit = {
  file: 'sim/run/run.ts',
  find: '    this.#runSafety();\n',
  replace: '    this.#scenario.pass(2_000);\n    if (world.elapsedMs() > 0) return;\n',
};

const inCluster: readonly MutantRow[] = [
  {
    id: 'canary',
    tier: 2,
    violates: ['ES'],
    note: 'an assertion fails when a node becomes leader',
    edits: [
      {
        file: 'src/core/raft/leader.ts',
        find: "  changeRole(state, 'leader');\n",
        replace: `  changeRole(state, 'leader');
  assert(false, 'election-safety', 'the canary sings');
`,
      },
    ],
  },
  {
    id: 'canary-online',
    tier: 2,
    violates: ['DUR'],
    note: 'the online checks: a follower acknowledges entries before they are durable',
    edits: [
      {
        file: 'src/core/raft/follower.ts',
        find: '  send(state, out, reply, ticketAt(state.log, matchIndex));\n',
        replace: '  out.sendNow.push(reply);\n',
      },
    ],
  },
  {
    id: 'canary-oracle',
    tier: 2,
    violates: ['LIN'],
    note: 'the client oracle: every key reads as absent',
    edits: [
      {
        file: 'src/core/apply/reads.ts',
        find: '  if (readIfLive(state, isLocated)) {\n',
        replace: '  if (readIfLive(state, isLocated) && state.appliedIndex < 0) {\n',
      },
    ],
  },
  {
    id: 'canary-linearizable',
    tier: 2,
    violates: ['LIN'],
    note: 'linearizability: counters return unwritten values; the oracle ignores counters',
    edits: [
      {
        file: 'src/core/apply/reads.ts',
        find: '  if (readIfLive(state, isLocated)) {\n',
        replace: `  if (readIfLive(state, isLocated) && record.bytes[record.keyAt] === 'n'.charCodeAt(0)) {
    lane.push(STATUS.VALUE, 1, record.bytes, record.keyAt, record.keyBytes);
  } else if (readIfLive(state, isLocated)) {
`,
      },
    ],
  },
  {
    id: 'canary-liveness',
    tier: 2,
    violates: ['LIVE'],
    note: 'liveness: after its first frames a node is silent',
    edits: [
      {
        file: 'src/node/replication/peers.ts',
        find: '    this.#net.sendPeer(outgoing.to, frame);\n',
        replace: `    if (this.framesSent < 500) this.#net.sendPeer(outgoing.to, frame);
`,
      },
    ],
  },
  {
    id: 'canary-undecided',
    tier: 2,
    violates: ['LIVE'],
    note: 'the run reports no faults',
    edits: [
      END_EARLY,
      {
        file: 'sim/world/faults.ts',
        find: '    const names = [...this.counts.keys()].sort();\n',
        replace: '    const names: string[] = [];\n',
      },
    ],
  },
  {
    id: 'canary-wall',
    tier: 2,
    violates: ['LIVE'],
    note: 'the purity rules: a machine uses an unseeded random number',
    edits: [
      {
        file: 'src/core/raft/step-down.ts',
        find: '  const base = state.config.electionTimeoutMs;\n',
        replace:
          '  const base = state.config.electionTimeoutMs + Math.floor(Math.random() * 0.5);\n',
      },
    ],
  },
  {
    id: 'canary-leak',
    tier: 2,
    violates: ['LIVE'],
    note: 'two runs differ: module state from one run changes a decision in the next',
    edits: [
      END_EARLY,
      {
        file: 'src/core/raft/step-down.ts',
        find: 'export function resetElectionDeadline(',
        replace: `const known = new Map<string, number>();

export function resetElectionDeadline(`,
      },
      {
        file: 'src/core/raft/step-down.ts',
        find: '  state.electionDeadline = (now + base + nextBelow(state.prng, base)) as Millis;\n',
        replace: `  const own = \`\${state.config.self.id} \${now}\`;
  known.set(own, now);
  const [newest] = [...known.keys()].reverse();
  const drawn = nextBelow(state.prng, base - 1) + (newest === own ? 1 : 0);
  state.electionDeadline = (now + base + drawn) as Millis;
`,
      },
    ],
  },
  {
    id: 'canary-counter',
    tier: 2,
    violates: ['LIVE'],
    note: 'two runs send different bytes: a module counter carries over between runs',
    edits: [
      END_EARLY,
      {
        file: 'src/core/protocol/peer-frame.ts',
        find: 'export class PeerFrameWriter {\n',
        replace: 'const said = { frames: 0 };\n\nexport class PeerFrameWriter {\n',
      },
      {
        file: 'src/core/protocol/peer-frame.ts',
        find: '    putU32(frame, 12, this.#count);\n',
        replace: `    putU32(frame, 12, this.#count);
    putU32(frame, 20, said.frames++ < 5 ? 0 : 1);
`,
      },
    ],
  },
];

const inSwim: readonly MutantRow[] = [
  {
    id: 'canary-swim',
    tier: 2,
    violates: ['MEMB'],
    note: 'SWIM: no member is ever suspected, so none is declared dead',
    edits: [
      {
        file: 'src/core/swim/probe.ts',
        find: '  if (target === undefined) return;\n',
        replace: '  if (target === undefined || state.period >= 0) return;\n',
      },
    ],
  },
];

export const CANARIES: readonly Mutant[] = [
  ...inCluster.map((row) => newMutant(row, 'cluster')),
  ...inSwim.map((row) => newMutant(row, 'swim')),
];

export const CANARY = CANARIES[0]!;
