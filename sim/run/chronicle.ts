/**
 * A readable timeline of a run: the faults, and how the nodes reacted. It only observes, so it does
 * not change the digest.
 */
import type { NodeId } from '../../src/base/units.ts';
import { lastIndex } from '../../src/core/raft/log.ts';
import { currentConfiguration, type RaftState } from '../../src/core/raft/state.ts';
import type { Configuration, Member } from '../../src/core/types.ts';
import type { Group } from '../../src/node/group.ts';
import type { FaultRecord } from '../world/faults.ts';
import type { Cluster } from './cluster.ts';

export interface Happening {
  readonly timeMs: number;
  /** 0: no particular node. */
  readonly node: number;
  readonly what: string;
  /** The candidate that gets a vote, otherwise 0. */
  readonly target: number;
}

/** Faults of single messages: there are thousands of them. */
const NOISE: ReadonlySet<string> = new Set([
  'net-loss',
  'net-duplicate',
  'net-cut',
  'net-dead-target',
  'net-overflow',
  'net-reset-loss',
  'net-reset',
  'net-partition',
  'net-clog',
  'net-replay',
  'backlog-loss',
]);

const FAULT_WORDS: Readonly<Record<string, string>> = {
  'crash-power': 'loses power',
  'crash-process': 'is killed; its kernel keeps running',
  pause: 'is paused',
  partition: 'is partitioned',
  hunt: 'several leaders fail in a row',
  clog: 'one of its links is clogged',
  firewall: 'lives, but its connections are refused',
  'link-reset': 'loses a link',
  'client-reset': 'loses a client',
  'client-cut': 'loses a client in the middle of a request',
  wipe: 'loses its disk',
  'disk-put-back': 'gets an earlier copy of its disk',
  'stopped-STORE_SET_BACK': 'learns that its store was set back, and stops',
  'disk-files-lost': 'loses all files of its log',
  'disk-last-flush': 'loses its last synced flush',
  reconfigure: 'is asked to change the voters',
  'disk-sync-error': 'its disk fails to sync',
  'disk-write-error': 'its disk fails to write',
  'disk-read-error': 'its disk fails to read',
  'disk-slow': 'its disk gets slow',
  'disk-stall': 'its disk stalls',
  'disk-full': 'its disk refuses a write: full',
  'full-disk': 'another program fills its disk',
  'small-memory': 'gets a small limit of memory',
  'disk-misdirected-write': 'its disk writes in the wrong place',
  'slow-cpu': 'its processor gets slow',
  'clock-step': 'its clock jumps',
  eclipse: 'is isolated while it leads',
  removed: 'is removed from a group',
  'stopped-as-asked': 'stops as it was asked to',
  'lost-down': 'stays down from now on',
  'lost-frozen': 'stays paused from now on',
  'lost-cut': 'stays cut off from now on',
  'lost-deaf': 'receives nothing from now on',
  'lost-mute': 'reaches no other node from now on',
};

interface Seen {
  raft: RaftState;
  roleAndTerm: string;
  vote: string;
  configurationIndex: number;
  snapshot: number;
}

export class Chronicle {
  readonly happenings: Happening[] = [];
  /** Called before the run starts, for observers that need more than the story. */
  onStart: ((cluster: Cluster) => void) | null = null;
  readonly #seen = new Map<string, Seen>();

  fault({ timeUs, kind, node }: FaultRecord): void {
    if (NOISE.has(kind)) return;
    this.#record(timeUs, node, FAULT_WORDS[kind] ?? kind);
  }

  /** After a turn of `node`. */
  afterTurn(timeUs: number, node: NodeId, groups: readonly Group[]): void {
    for (const { id, raft } of groups) {
      const key = `${node}/${id}`;
      const before = this.#seen.get(key);
      const now = seenNow(raft);
      this.#seen.set(key, now);
      const where = groups.length > 1 ? ` (group ${id})` : '';
      if (before?.raft !== raft) {
        const log = `log ${raft.log.baseIndex}…${lastIndex(raft.log)}`;
        this.#record(timeUs, node, `starts in term ${raft.currentTerm}, ${log}${where}`);
      } else this.#compare(timeUs, node, before, now, where);
    }
  }

  #compare(timeUs: number, node: number, before: Seen, now: Seen, where: string): void {
    const { raft } = now;
    if (now.roleAndTerm !== before.roleAndTerm)
      this.#record(timeUs, node, `${roleWords(raft)}${where}`);
    if (now.vote !== before.vote && raft.votedFor !== null && raft.votedFor.id !== node) {
      const what = `votes for ${raft.votedFor.id} in term ${raft.currentTerm}${where}`;
      this.#record(timeUs, node, what, raft.votedFor.id);
    }
    if (now.configurationIndex !== before.configurationIndex) {
      this.#record(timeUs, node, `${configurationWords(currentConfiguration(raft))}${where}`);
    }
    if (now.snapshot > before.snapshot) {
      this.#record(timeUs, node, `has a snapshot of ${now.snapshot}${where}`);
    }
  }

  #record(timeUs: number, node: number, what: string, target = 0): void {
    this.happenings.push({ timeMs: Math.floor(timeUs / 1_000), node, what, target });
  }
}

function seenNow(raft: RaftState): Seen {
  return {
    raft,
    roleAndTerm: `${raft.role} ${raft.role === 'follower' ? '' : raft.currentTerm}`,
    vote: `${raft.currentTerm} ${raft.votedFor?.id ?? 0}`,
    configurationIndex: raft.configurations.at(-1)!.index,
    snapshot: raft.snapshotIndex,
  };
}

function roleWords({ role, currentTerm, log, commitIndex }: RaftState): string {
  const end = `log ends at ${lastIndex(log)}, committed ${commitIndex}`;
  switch (role) {
    case 'leader':
      return `leads term ${currentTerm}; ${end}`;
    case 'candidate':
      return `campaigns in term ${currentTerm}; ${end}`;
    case 'pre-candidate':
      return `starts a pre-vote; ${end}`;
    case 'follower':
      return `follows in term ${currentTerm}`;
  }
}

const ids = (members: readonly Member[]): string => members.map(({ id }) => id).join(' ');

function configurationWords({ voters, outgoing, learners }: Configuration): string {
  const joint = outgoing.length === 0 ? '' : `, and still ${ids(outgoing)}`;
  return `now ${ids(voters)} vote${joint}${learners.length === 0 ? '' : `; ${ids(learners)} learn`}`;
}
