/**
 * Turns the steps of one node's Raft machine into events for an external checker. It reads the
 * machine's state and outbox after each step. The machine does not know about it.
 *
 *   received → its term, role and log, in the order of the records → committed → sent → ready
 *
 * 1. An event shows the state at its point in the step. The records give the order of changes.
 * 2. The specification models a node's disk as messages to itself. A candidate's vote and a
 *    leader's entries are sent to itself, and received when they are durable.
 * 3. Ready is emitted when messages are sent or a sync completes.
 * 4. Only group 0 is traced, because the format has no groups.
 *
 * The tracer remembers the leader's entries that are not durable yet, and the targets of snapshots.
 */
import { sameMember } from '../../core/members.ts';
import { configurationOf } from '../../core/raft/configurations.ts';
import type { RaftEvent } from '../../core/raft/event.ts';
import type { Message } from '../../core/raft/message.ts';
import type { RaftOut } from '../../core/raft/out.ts';
import type { RaftState } from '../../core/raft/state.ts';
import type { Member, WalRecord } from '../../core/types.ts';
import type { StepObserver } from '../contract.ts';
import type { TraceDetail, TraceEvent, TraceName } from './event.ts';
import { newMessage, tracedMessage } from './message.ts';
import { changeBetween, eventOf, type TracedState, tracedStateOf, voteOf } from './traced-state.ts';

export class RaftTracer implements StepObserver {
  readonly #sink: (event: TraceEvent) => void;
  #state: TracedState | null = null;
  /** The log indexes that this leader sent to itself, ascending. */
  #ownAppends: number[] = [];
  /** The term of the vote that this candidate sent itself; 0: none. */
  #ownVote = 0;
  /** By member id: the index of the last snapshot traced as sent. */
  #snapshots = new Map<string, number>();

  constructor(sink: (event: TraceEvent) => void) {
    this.#sink = sink;
  }

  began(raft: RaftState): void {
    if (raft.config.group !== 0) return;
    this.#state = tracedStateOf(raft);
    this.#ownAppends = [];
    this.#ownVote = 0;
    this.#snapshots.clear();
    this.#emit('InitState');
  }

  stepped(raft: RaftState, event: RaftEvent, out: RaftOut): void {
    if (raft.config.group !== 0 || this.#state === null) return;
    this.#received(raft, event);
    if (event.kind === 'synced') this.#synced(raft);
    this.#committed(raft, decidedBefore(raft, this.#state));
    for (const record of out.records) this.#recorded(record, raft);
    this.#settled(raft);
    this.#committed(raft, raft.commitIndex);
    for (const message of out.sendNow) this.#sent(message);
    for (const { message } of out.sendAfter) this.#sent(message);
    for (const member of out.snapshotsWanted) this.#snapshotSent(raft, member);
    if (out.sendNow.length > 0 || event.kind === 'synced') this.#emit('Ready');
  }

  overtook(raft: RaftState, heartbeat: Message): void {
    if (raft.config.group !== 0 || this.#state === null) return;
    this.#sent(heartbeat);
    this.#emit('Ready');
  }

  #emit(name: TraceName, detail: TraceDetail = {}): void {
    this.#sink({ ...eventOf(name, this.#state!), ...detail });
  }

  #received(raft: RaftState, event: RaftEvent): void {
    const state = this.#state!;
    if (event.kind === 'snapshot-installed') {
      const envelope = { from: event.from, to: raft.config.self, term: raft.currentTerm };
      const msg = newMessage('MsgSnap', envelope, { entries: event.meta.index });
      this.#emit('ReceiveSnapshot', { msg });
    }
    if (event.kind !== 'message' || !sameMember(event.message.to, raft.config.self)) return;
    const { message } = event;
    const traced = tracedMessage(message);
    if (traced === null) return;
    this.#emit(traced.received, traced.detail);
    const isFromLeader = message.type === 'append' && message.term === state.term;
    if (isFromLeader && state.role === 'StateCandidate')
      this.#become('BecomeFollower', 'StateFollower');
  }

  /** A sync delivers the messages that the node sent to itself. */
  #synced(raft: RaftState): void {
    const state = this.#state!;
    const hasVote = raft.hardStateTicket <= raft.durableTicket;
    if (this.#ownVote === state.term && state.role === 'StateCandidate' && hasVote) {
      this.#ownVote = 0;
      this.#emit('ReceiveRequestVoteResponse', { msg: this.#toSelf(raft, 'MsgVoteResp', 0) });
    }
    while (this.#ownAppends.length > 0 && this.#ownAppends[0]! <= raft.durableIndex) {
      const index = this.#ownAppends.shift()!;
      this.#emit('ReceiveAppendEntriesResponse', { msg: this.#toSelf(raft, 'MsgAppResp', index) });
    }
  }

  #recorded(record: WalRecord, raft: RaftState): void {
    const state = this.#state!;
    switch (record.kind) {
      case 'hard-state':
        this.#hardState(record.hardState.term, record.hardState.votedFor, raft);
        break;
      case 'entry':
        this.#appended(record.bytes, raft);
        break;
      case 'truncate':
        state.log = record.from - 1;
        break;
      default:
        break;
    }
  }

  #hardState(term: number, votedFor: Member | null, raft: RaftState): void {
    const state = this.#state!;
    const isNewTerm = term > state.term;
    state.term = term;
    state.vote = voteOf(votedFor);
    if (!isNewTerm) return;
    if (votedFor === null || !sameMember(votedFor, raft.config.self)) {
      this.#become('BecomeFollower', 'StateFollower');
      return;
    }
    this.#become('BecomeCandidate', 'StateCandidate');
    this.#ownVote = term;
    this.#emit('SendRequestVoteResponse', { msg: this.#toSelf(raft, 'MsgVoteResp', 0) });
  }

  #appended(entry: Uint8Array, raft: RaftState): void {
    const state = this.#state!;
    if (state.role === 'StateCandidate' && raft.role === 'leader') {
      this.#become('BecomeLeader', 'StateLeader');
    }
    state.log++;
    const before = state.configuration;
    const configuration = configurationOf(entry);
    if (configuration !== null) state.configuration = configuration;
    // The bootstrapping node writes entry 1 before there is a leader. Others receive it normally.
    const isBootstrap = state.log === 1 && raft.role === 'candidate';
    if (state.role !== 'StateLeader' && !isBootstrap) return;
    if (configuration === null) this.#emit('Replicate');
    else this.#emit('ChangeConf', { prop: { cc: changeBetween(before, configuration) } });
    if (isBootstrap) return;
    this.#ownAppends.push(state.log);
    const msg = this.#toSelf(raft, 'MsgAppResp', state.log);
    this.#emit('SendAppendEntriesResponse', { msg });
  }

  /** Traces changes without a record: stepping down within a term, a log reset by a snapshot. */
  #settled(raft: RaftState): void {
    const now = tracedStateOf(raft);
    const { commit, role } = this.#state!;
    this.#state = { ...now, commit, role };
    if (role !== now.role) this.#become(`Become${now.role.slice(5)}` as TraceName, now.role);
  }

  #become(name: TraceName, role: TracedState['role']): void {
    this.#state!.role = role;
    if (role !== 'StateLeader') {
      this.#ownAppends = [];
      this.#snapshots.clear();
    }
    this.#emit(name);
  }

  /** Only a leader's commit is an event; a follower's comes with the append that brought it. */
  #committed(raft: RaftState, commit: number): void {
    const state = this.#state!;
    const before = state.commit;
    if (commit <= before) return;
    state.commit = commit;
    if (state.role === 'StateLeader') this.#emit('Commit');
    for (const { index, configuration } of raft.configurations) {
      if (index <= before || index > state.commit) continue;
      const newconf = configuration.voters.map(({ id }) => `${id}`);
      this.#emit('ApplyConfChange', { prop: { cc: { changes: [], newconf } } });
    }
  }

  #sent(message: Message): void {
    const traced = tracedMessage(message);
    if (traced !== null) this.#emit(traced.sent, traced.detail);
  }

  /** Raft requests the snapshot again with each heartbeat. The trace shows one send. */
  #snapshotSent(raft: RaftState, member: Member): void {
    const { snapshotIndex: entries, currentTerm: term, config } = raft;
    const target = `${member.id}`;
    if (this.#snapshots.get(target) === entries) return;
    this.#snapshots.set(target, entries);
    const msg = newMessage('MsgSnap', { from: config.self, to: member, term }, { entries });
    this.#emit('SendSnapshot', { msg });
  }

  #toSelf({ config }: RaftState, type: 'MsgVoteResp' | 'MsgAppResp', index: number) {
    const { self } = config;
    return newMessage(type, { from: self, to: self, term: this.#state!.term }, { index });
  }
}

/**
 * The commit index that the step reached before its records. It is unchanged if the new index is
 * past the old log, or if the step began another leader's term: that leader decided it. If the
 * leader left a joint configuration, it stops at the joint entry, because the new voters decided
 * the rest.
 */
function decidedBefore(raft: RaftState, { log, commit, term }: TracedState): number {
  const { commitIndex, configurations, currentTerm } = raft;
  if (commitIndex > log || currentTerm > term) return commit;
  const at = configurations.findIndex(({ index }) => index > log);
  const joint = configurations[at - 1];
  return joint === undefined ? commitIndex : Math.min(commitIndex, joint.index);
}
