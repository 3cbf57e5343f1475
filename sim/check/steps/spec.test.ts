import { expect, test } from 'vitest';
import type { LogIndex, Millis, Term } from '../../../src/base/units.ts';
import type { RaftEvent } from '../../../src/core/raft/event.ts';
import { compactLog, lastIndex } from '../../../src/core/raft/log.ts';
import type { Message } from '../../../src/core/raft/message.ts';
import { RaftOut } from '../../../src/core/raft/out.ts';
import type { RaftState } from '../../../src/core/raft/state.ts';
import { raft as machine } from '../../../src/core/raft/step.ts';
import { DEFAULTS, madeEntry, memberOf } from '../../../src/core/raft/testing/fixture.ts';
import { StepSpec } from './spec.ts';
import { TimeoutDraws } from './timers.ts';

const VOTERS = [1, 2, 3].map((id) => memberOf(id));
const [SELF, OTHER] = [VOTERS[0]!, VOTERS[1]!];

/** Node 1 of three in term 2, with entries 2 and 3 after its base, and its checker. */
function setup(mutate: (raft: RaftState, out: RaftOut) => void = () => {}) {
  const raft = machine.init({
    ...DEFAULTS,
    self: SELF,
    seed: [1, 2, 3, 4],
    hardState: { term: 2 as Term, votedFor: null },
    snapshotIndex: 1 as LogIndex,
    snapshotTerm: 1 as Term,
    snapshotStamp: 0,
    configuration: { voters: VOTERS, outgoing: [], learners: [] },
    entries: [madeEntry(2, 1), madeEntry(3, 2)],
  });
  let now = 1_000;
  const spec = new StepSpec(new TimeoutDraws(), () => now);
  spec.began(raft);
  const out = new RaftOut();
  const step = (event: RaftEvent, spanMs = 0): RaftOut => {
    now += spanMs;
    out.clear();
    machine.step(raft, event, now as Millis, out);
    mutate(raft, out);
    spec.stepped(raft, event, out);
    return out;
  };
  step({ kind: 'tick', wall: 0 });
  return { raft, step };
}

const heard = (message: Partial<Message>): RaftEvent => ({
  kind: 'message',
  message: { from: OTHER, to: SELF, ...message } as Message,
  wall: 0,
});

const append = (previousIndex: number, entries: Uint8Array[], commitIndex = 0): RaftEvent =>
  heard({
    ...{ type: 'append', term: 3 as Term, round: 0, clock: 0, isPromiseWaived: false, entries },
    previousIndex: previousIndex as LogIndex,
    previousTerm: (previousIndex === 2 ? 1 : 2) as Term,
    commitIndex: commitIndex as LogIndex,
  } as Partial<Message>);

const vote = (lastIndex: number): RaftEvent =>
  heard({
    ...{ type: 'vote', term: 3 as Term, lastTerm: 2 as Term, isTransfer: false },
    lastIndex: lastIndex as LogIndex,
  } as Partial<Message>);

test('accepts steps that follow the thesis', () => {
  const { raft, step } = setup();
  step(append(3, [madeEntry(4, 3)], 3));
  step(append(3, [madeEntry(4, 3)], 4));
  step({ kind: 'synced', ticket: raft.lastTicket, index: 4 as LogIndex, term: 3 as Term });
  expect(raft.appliedIndex).toBe(4);
  step({ kind: 'tick', wall: 0 }, 500);
  expect(raft.role).toBe('pre-candidate');
});

test('detects a vote that is recorded but denied', () => {
  const { step } = setup((_, out) => {
    const reply = out.sendAfter[0]?.message;
    if (reply?.type === 'vote-reply') Object.assign(reply, { granted: false });
  });
  expect(() => step(vote(3))).toThrow('votes in term 3 without granting a request');
});

test('detects a vote for a log that is behind', () => {
  const { step } = setup((_, out) => {
    const reply = out.sendAfter[0]?.message;
    if (reply?.type === 'vote-reply') Object.assign(reply, { granted: true });
  });
  expect(() => step(vote(2))).toThrow('wrongly granted');
});

test('granting a vote resets the election timer', () => {
  let deadline = 0;
  const { raft, step } = setup((state) => {
    if (state.votedFor === null) deadline = state.electionDeadline;
    else state.electionDeadline = deadline as Millis;
  });
  expect(() => step(vote(3), 1_000)).toThrow('votes without resetting');
  expect(raft.votedFor).toEqual(OTHER);
});

test('detects a term without a WAL record', () => {
  const { step } = setup((raft) => {
    if (raft.currentTerm === 3) raft.currentTerm = 4 as Term;
  });
  expect(() => step(append(3, []))).toThrow('term 4 is only in memory');
});

test('only conflicting entries may be truncated', () => {
  const honest = setup();
  honest.step(append(2, [madeEntry(3, 3)]));
  expect(honest.raft.log.entries).toHaveLength(2);
  const { step } = setup((raft, out) => {
    if (raft.currentTerm < 3) return;
    const { group } = raft.config;
    out.records.push({ kind: 'truncate', group, from: 3 as LogIndex, term: 3 as Term });
    raft.log.entries.length = 1;
    raft.durableIndex = 2 as LogIndex;
  });
  expect(() => step(append(2, []))).toThrow('a log ends at 2, not at 3');
});

test('detects a commit index that is too low or too high', () => {
  const late = setup((raft) => {
    raft.commitIndex = 1 as LogIndex;
    raft.appliedIndex = 1 as LogIndex;
  });
  expect(() => late.step(append(3, [], 3))).toThrow('ignores commit index 3');
  const early = setup((raft) => {
    if (raft.currentTerm === 3) raft.commitIndex = 3 as LogIndex;
  });
  expect(() => early.step(append(3, [], 2))).toThrow('commits 3, past 2');
});

test('a pre-vote request changes no state', () => {
  const asked = { type: 'pre-vote', term: 2, askedTerm: 3, lastIndex: 3, lastTerm: 2 };
  const { step } = setup((raft, out) => {
    if (out.sendNow[0]?.type === 'pre-vote-reply') raft.leader = OTHER.id;
  });
  expect(() => step(heard(asked as unknown as Partial<Message>))).toThrow('changes state');
});

test('detects a timeout that is out of range or constant', () => {
  const short = setup((raft) => {
    if (raft.currentTerm === 3) raft.electionDeadline = 1_050 as Millis;
  });
  expect(() => short.step(append(3, []))).toThrow('waits 50 ms');
  let at = 1_000;
  const alike = setup((raft) => {
    if (raft.currentTerm === 3) raft.electionDeadline = (at + 150) as Millis;
  });
  expect(() => {
    for (let n = 0; n < 9; n++) {
      at++;
      alike.step(append(3, []), 1);
    }
  }).toThrow('always waits 150 ms');
});

test('detects timeouts with too little spread, and accepts those of a correct node', () => {
  const { step } = setup();
  for (let n = 0; n < 200; n++) step(append(3, []), 1);
  let at = 1_000;
  const narrow = setup((raft) => {
    if (raft.currentTerm === 3) raft.electionDeadline = (at + 100 + (at % 40)) as Millis;
  });
  expect(() => {
    for (let n = 0; n < 140; n++) {
      at++;
      narrow.step(append(3, []), 1);
    }
  }).toThrow('draws timeouts only from 100 to 139 ms');
});

test('a rejection names the term of the entry up to which logs may agree', () => {
  setup().step(append(9, []));
  const { step } = setup((_, out) => {
    const reply = [...out.sendNow, ...out.sendAfter.map(({ message }) => message)][0];
    if (reply?.type === 'append-reply') Object.assign(reply, { hintTerm: 3 });
  });
  expect(() => step(append(9, []))).toThrow('entry 3 has term 2, but the hint is 3');
});

/** The same node, elected in term 3 with the vote of another one. */
function setupLeader(mutate: (raft: RaftState, out: RaftOut, event: RaftEvent) => void) {
  let heeded: RaftEvent | null = null;
  const machine = setup((raft, out) => {
    if (heeded !== null) mutate(raft, out, heeded);
  });
  const { raft, step } = machine;
  const synced = (): RaftEvent => ({
    ...{ kind: 'synced', ticket: raft.lastTicket },
    ...{ index: lastIndex(raft.log), term: raft.currentTerm },
  });
  step({ kind: 'tick', wall: 0 }, 500);
  step(heard({ type: 'pre-vote-reply', term: 2 as Term, askedTerm: 3 as Term, granted: true }));
  step(synced());
  step(heard({ type: 'vote-reply', term: 3 as Term, granted: true, wall: 0 }));
  step(synced());
  expect(raft.role).toBe('leader');
  const act = (event: RaftEvent, spanMs = 1): void => {
    heeded = event;
    step(event, spanMs);
  };
  return { raft, act };
}

const TERM_4 = heard({ type: 'vote-reply', term: 4 as Term, granted: false, wall: 0 });
const READ: RaftEvent = { kind: 'read', id: 1, minIndex: 0 as LogIndex };

test('a stale rejection does not move the probe', () => {
  const stale = heard({
    ...{ type: 'append-reply', term: 3 as Term, accepted: false, round: 0, durability: 'durable' },
    ...{ matchIndex: 0, rejectedIndex: 2, hintIndex: 1, hintTerm: 1, wall: 0 },
  } as Partial<Message>);
  setupLeader(() => {}).act(stale);
  const { act } = setupLeader((raft) => {
    raft.leading!.progress[1]!.nextIndex = 2 as LogIndex;
  });
  expect(() => act(stale)).toThrow('moves the probe');
});

test('a leader steps down only for a valid reason', () => {
  const { raft, act } = setupLeader(() => {});
  act(READ);
  act(TERM_4);
  expect(raft.role).toBe('follower');
  const tired = setupLeader((state) => {
    state.role = 'follower';
    state.leading = null;
  });
  expect(() => tired.act({ kind: 'durability', durability: 'strict', kept: 'strict' })).toThrow(
    'steps down without a reason',
  );
});

test('a former leader waits before it campaigns', () => {
  let kept = 0 as Millis;
  const { raft, act } = setupLeader((state) => {
    state.electionDeadline = kept;
  });
  kept = raft.electionDeadline;
  expect(() => act(TERM_4, 200)).toThrow('campaigns again at once');
});

test('a read neither postpones heartbeats nor counts as follower contact', () => {
  const busy = setupLeader((raft) => {
    raft.heartbeatDeadline = (raft.heartbeatDeadline + 1) as Millis;
  });
  expect(() => busy.act(READ)).toThrow('postpones its heartbeat');
  const deaf = setupLeader((raft) => {
    for (const progress of raft.leading!.progress) progress.lastContact = 9_000 as Millis;
  });
  expect(() => deaf.act(READ)).toThrow('counts as heard without a message');
});

test('compaction keeps exactly the trailing entries', () => {
  const keptMax = { entries: 0, bytes: 0 };
  const taken: RaftEvent = { kind: 'snapshot-taken', index: 3 as LogIndex, keptMax };
  const honest = setup();
  honest.step(append(3, [], 3));
  honest.step(taken);
  const greedy = setup((raft) => {
    Object.assign(raft.config, { trailingEntries: 10, trailingBytesMax: 1_000_000 });
    if (raft.snapshotIndex === 3) compactLog(raft.log, 3 as LogIndex, 0);
  });
  greedy.step(append(3, [], 3));
  expect(() => greedy.step(taken)).toThrow('only 0 entries are kept below snapshot 3');
  const hoarder = setup((raft) => {
    Object.assign(raft.config, { trailingEntries: raft.snapshotIndex === 3 ? 0 : 10 });
  });
  hoarder.step(append(3, [], 3));
  expect(() => hoarder.step(taken)).toThrow('the log is kept from 1 on');
});

test('a leader sends without delay, only when due, and with its current commit index', () => {
  setupLeader(() => {}).act(READ);
  const slow = setupLeader((raft, out) => {
    out.sendAfter.push({ ticket: raft.lastTicket + 1, message: out.sendNow.pop()! });
  });
  expect(() => slow.act(READ)).toThrow('append waits for an unrelated write');
  const silent = setupLeader((_, out) => {
    for (const message of out.sendNow) Object.assign(message, { commitIndex: 0 });
  });
  expect(() => silent.act(READ)).toThrow('1 is committed, but 0 is sent');
  let messages: Message | null = null;
  const busy = setupLeader((_, out, { kind }) => {
    if (kind === 'read') messages = out.sendNow[0]!;
    else out.sendNow.push(messages!);
  });
  busy.act(READ);
  expect(() => busy.act({ kind: 'end-reads' })).toThrow('sends a heartbeat that is not due');
});

test('a read waits only for committed entries and the writes of its requester', () => {
  const { act } = setupLeader((raft) => {
    for (const read of raft.leading!.reads) Object.assign(read, { index: 5 });
  });
  expect(() => act(READ)).toThrow('a read waits for 5, and not 4');
});

test('detects a message that changes in the codec', () => {
  const { act } = setupLeader((_, out) => {
    for (const message of out.sendNow) Object.assign(message, { type: 'timeout-now', round: 7 });
  });
  expect(() => act(READ)).toThrow('timeout-now has previousIndex 3, but decodes to undefined');
});
