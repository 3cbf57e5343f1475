/** What the comparison with the reference does not show (sim/check/reference/etcd/store.long.test.ts). */

import { expect, test } from 'vitest';
import { concatBytes } from '../../../base/bytes.ts';
import type { GroupId, LogIndex, Millis, Term } from '../../../base/units.ts';
import { fillOf } from '../../../node/storage/fill.ts';
import { checkWholeStore } from '../../apply/check.ts';
import { store } from '../../apply/step.ts';
import {
  bytesOf,
  type Command,
  commandsEntry,
  Replica,
  put as set,
} from '../../apply/testing/fixture.ts';
import { reply } from '../../apply/testing/fixture-words.ts';
import { encodeCommandList } from '../../commands/payload.ts';
import { ENTRY_KIND, encodeEntry } from '../../entry.ts';
import { errorOfResult } from '../../etcd/command.ts';
import { ETCD_ERROR } from '../../etcd/errors.ts';
import { ProtoReader } from '../../etcd/protobuf.ts';
import { KIND, parseRequest } from '../../etcd/requests.ts';
import { type Call, call, encode, put, range, remove, txn } from '../../etcd/testing/calls.ts';
import { OPERATION, type Settings, STATUS } from '../../types.ts';
import { hasHistoryWork } from './compaction.ts';
import { EtcdRead } from './read.ts';
import { etcdOf, etcdSpace } from './share.ts';

const CONFIG = { group: 0, expiredPerEntryMax: 256, regionBytes: 16 * 1024 * 1024 };
const ALL = ['\0', '\0'] as const;
const REVISION = 4;

const formed = (settings: Partial<Settings> = {}): Replica =>
  Replica.formed({ featureLevel: 5, ...settings }, CONFIG);

const commandOf = ({ kind, fields }: Call): Command => ({
  operation: OPERATION.ETCD,
  value: concatBytes([Uint8Array.of(kind), encode(fields)]),
});

/** The error of the last call, or null. */
function write(replica: Replica, ...calls: Call[]) {
  const { status, value } = replica.run(calls.map(commandOf)).at(-1)!;
  return errorOfResult(status, bytesOf(value));
}

const puts = (count: number, value = 'v', keys = count): Call[] =>
  Array.from({ length: count }, (_, at) =>
    put(`/registry/pods/a-long-namespace/${at % keys}`, value),
  );

const compact = (replica: Replica) =>
  write(replica, call(KIND.COMPACT, [1, etcdSpace(replica.state).revision]));

function settle(replica: Replica): void {
  while (hasHistoryWork(etcdSpace(replica.state))) replica.run([]);
}

const begin = (
  { state }: Replica,
  { kind, fields }: Call,
  isStream = false,
  firstPartBytes: number | null = null,
): EtcdRead =>
  new EtcdRead(state, parseRequest(kind, encode(fields))!, {
    stampNow: 0,
    isStream,
    bytesMax: 2 ** 30,
    firstPartBytes,
  });

/** One step within this much work. Returns whether it was the last. */
function slice({ state: { budget } }: Replica, read: EtcdRead, work: number): boolean {
  budget.limit = budget.spent + work;
  const isDone = read.step();
  expect(budget.spent).toBeLessThan(budget.limit + 50_000);
  budget.limit = Number.POSITIVE_INFINITY;
  return isDone;
}

/** The encoded fields, sorted by their tags. Those with one tag keep their order. */
function fieldsIn(parts: Uint8Array[]): string[] {
  const bytes = concatBytes(parts);
  const reader = new ProtoReader().begin(bytes);
  const fields: Uint8Array[] = [];
  for (let from = 0; from < bytes.length && !reader.isBad; from = reader.at) {
    reader.skip(reader.tag());
    fields.push(bytes.subarray(from, reader.at));
  }
  return fields.sort((left, right) => left[0]! - right[0]!).map((field) => field.join());
}

function keysIn(parts: Uint8Array[]): number {
  const reader = new ProtoReader().begin(concatBytes(parts));
  let keys = 0;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    keys += Number(tag >>> 3 === 2);
    reader.skip(tag);
  }
  expect(reader.isBad).toBe(false);
  return keys;
}

test('the command exists only at level 5, in group 0', () => {
  const others = [formed({ featureLevel: 4 }), Replica.formed({ featureLevel: 5 })];
  for (const replica of others)
    expect(replica.one(commandOf(put('a'))).status).toBe(STATUS.MALFORMED);
});

test('a read and a refused write leave the snapshot as it was', () => {
  const [used, unused] = [formed(), formed()];
  begin(used, range(...ALL)).step();
  for (const replica of [used, unused]) replica.run([set('a', '1')]);
  expect(used.snapshot()).toEqual(unused.snapshot());
  expect(write(used, put('a', '', [5, 1]))).toBe(ETCD_ERROR.KEY_NOT_FOUND);
  expect(used.state.pages.isUnused && etcdSpace(used.state).bytes).toBe(0);
});

test('FLUSHALL leaves the keys, and they take no revision of the group', () => {
  const replica = formed();
  write(replica, ...puts(100));
  expect(replica.one(set('a', '1')).revision).toBe(1);
  replica.one({
    operation: OPERATION.COMMANDS,
    value: encodeCommandList([{ words: ['FLUSHALL'] }]),
  });
  expect([replica.state.table.keys, etcdSpace(replica.state).keys]).toEqual([0, 100]);
  checkWholeStore(replica.state);
});

test.each([
  ['a list', range(...ALL)],
  ['a sorted list', range(...ALL, [6, 4])],
  ['an old count', range(...ALL, [REVISION, 1500], [9, 1])],
  ['an old value of a busy key', range('busy', '', [REVISION, 2])],
  [
    'a condition on a range',
    call(KIND.TXN, [
      1,
      [
        [1, 1],
        [3, '\0'],
        [64, '\0'],
      ],
    ]),
  ],
])('%s runs in slices', (_, request) => {
  const replica = formed();
  write(replica, put('busy'), ...puts(1500), ...Array.from({ length: 1400 }, () => put('busy')));
  const read = begin(replica, request);
  let slices = 1;
  while (!slice(replica, read, 100_000)) slices++;
  expect([read.error, slices > 5]).toEqual([null, true]);
});

test.each([
  ['deleting a range', remove(...ALL)],
  ['revoking a lease', call(KIND.LEASE_REVOKE, [1, 7])],
])('%s pauses, and shows its one revision only at the end', (_, request) => {
  const replica = formed();
  const { state, out } = replica;
  const leased = puts(1000).map(({ fields }) => call(KIND.PUT, ...fields, [3, 7]));
  write(replica, call(KIND.LEASE_GRANT, [2, 7]), ...leased);
  state.budget.limit = state.budget.spent + 100_000;
  replica.step({ kind: 'apply', entry: commandsEntry(3, 0, [commandOf(request)], 0), reads: null });
  while (state.paused !== null) {
    expect(state.budget.spent).toBeLessThan(state.budget.limit + 50_000);
    expect(etcdOf(state)!.revision).toBe(out.writes.count === 0 ? 1001 : 1002);
    state.budget.limit = state.budget.spent + 100_000;
    store.step(state, { kind: 'resume' }, 0 as Millis, out);
  }
  expect([etcdOf(state)!.revision, etcdOf(state)!.keys]).toEqual([1002, 0]);
});

test('a compaction restarts a read of the present, and ends a stream that has begun', () => {
  const replica = formed();
  write(replica, ...puts(500));
  const reads = [begin(replica, range(...ALL)), begin(replica, range(...ALL), true)];
  for (const read of reads) slice(replica, read, 50_000);
  expect(keysIn(reads[1]!.takeParts())).toBeGreaterThan(0);
  write(replica, put('new'));
  compact(replica);
  for (const read of reads) expect(read.step()).toBe(true);
  expect([reads[0]!.revision, keysIn(reads[0]!.takeParts())]).toEqual([502, 501]);
  expect(reads[1]!.error).toBe(ETCD_ERROR.COMPACTED);
});

test('the rest of a large range is that of its revision, whatever is written and compacted', () => {
  let copied = 0;
  for (let seed = 1; seed <= 24; seed++) {
    let random = seed;
    const below = (bound: number): number => {
      random = (random * 48_271) % 0x7fff_ffff;
      return random % bound;
    };
    const replica = formed();
    const space = etcdSpace(replica.state);
    const change = (): Call =>
      below(4) === 0 ? remove(`k${below(40)}`) : put(`k${below(40)}`, 'v'.repeat(below(200)));
    write(replica, ...Array.from({ length: 120 }, change));
    const [LIMIT, KEYS_ONLY, MOD_MIN] = [3, 8, 10];
    const request = range(
      ...ALL,
      [LIMIT, 20 * below(2)],
      [REVISION, 60 * below(2)],
      [KEYS_ONLY, below(2)],
      [MOD_MIN, 20 * below(2)],
    );
    const [whole, first] = [begin(replica, request), begin(replica, request, false, 1)];
    expect([whole.step(), first.step()]).toEqual([true, true]);
    const rest = first.takeRest({ rangePartBytes: 1 + below(300), rangeKeptBytesMax: 1e6 })!;
    const parts = first.takeParts();
    for (let isDone = false; !isDone; parts.push(...rest.takeParts())) {
      write(replica, ...Array.from({ length: 1 + below(8) }, change));
      if (below(6) === 0) compact(replica);
      copied += space.keptRangeBytes;
      replica.state.budget.limit = replica.state.budget.spent + 2_000 * below(3);
      isDone = rest.step();
      replica.state.budget.limit = Number.POSITIVE_INFINITY;
    }
    expect(fieldsIn(parts)).toEqual(fieldsIn(whole.takeParts()));
    expect([rest.error, rest.bytesLeft, space.keptRangeBytes]).toEqual([null, 0, 0]);
  }
  expect(copied).toBeGreaterThan(0);
});

test('a stream has parts of about 1 MiB, and a write with too long a response takes effect', () => {
  const replica = formed();
  write(replica, ...puts(90, 'v'.repeat(100_000)));
  const read = begin(replica, range(...ALL), true);
  const counts: number[] = [];
  for (let isDone = false; !isDone; counts.push(keysIn(read.takeParts()))) isDone = read.step();
  expect(counts).toEqual([11, 11, 11, 11, 11, 11, 11, 11, 2]);
  expect(write(replica, txn([remove(...ALL, [3, 1]), range('a')]))).toBe(ETCD_ERROR.RESULT_DROPPED);
  expect(etcdSpace(replica.state).keys).toBe(0);
});

test('time without a leader does not count against a lease', () => {
  const replica = formed();
  const { state } = replica;
  write(replica, call(KIND.LEASE_GRANT, [1, 3], [2, 7]), put('a', '', [3, 7]));
  const keysAt = (stamp: number): number => {
    const index = (state.appliedIndex + 1) as LogIndex;
    const head = { kind: ENTRY_KIND.COMMANDS, group: 0 as GroupId, term: 2 as Term, count: 0 };
    replica.apply(encodeEntry({ ...head, index, stamp }, new Uint8Array(0)));
    return etcdOf(state)!.keys;
  };
  expect([60_000, 60_001, 62_001, 63_001, 63_002].map(keysAt)).toEqual([1, 1, 1, 1, 0]);
});

test('history never fills the quota, neither for these keys nor for others', () => {
  const replica = formed({ quotaBytes: 200_000 });
  for (let round = 0; round < 100; round++) {
    expect(write(replica, ...puts(10, 'v'.repeat(500)))).toBe(null);
    settle(replica);
    expect(replica.one(set('a', 'v'.repeat(round % 2 === 0 ? 10_000 : 1))).status).toBe(STATUS.OK);
  }
  const { revision, compacted } = etcdSpace(replica.state);
  expect([compacted > 500, revision - compacted > 100]).toEqual([true, true]);
});

test('a full store takes writes again once its keys are deleted, even in one revision', () => {
  const replica = formed({ quotaBytes: 50_000 });
  expect(write(replica, ...puts(100, 'v'.repeat(500)))).toBe(ETCD_ERROR.NO_SPACE);
  expect(etcdSpace(replica.state).isFull).toBe(true);
  expect(write(replica, remove(...ALL), put('a', 'v'.repeat(49_000)))).toBe(null);
  checkWholeStore(replica.state);
});

test('with regular compaction, updates and short-lived keys leave memory level', () => {
  const replica = formed();
  const used = Array.from({ length: 8 }, (_, round) => {
    const passing = Array.from({ length: 300 }, (_, at) => put(`passing/${round % 10}/${at}`));
    write(
      replica,
      ...puts(1000, 'v', 200),
      ...passing,
      remove('passing/', 'passing0'),
      put('last'),
    );
    compact(replica);
    settle(replica);
    return replica.state.slab.usedUnits;
  });
  expect(Math.max(...used.slice(4))).toBeLessThan(1.1 * used[1]!);
  expect(etcdSpace(replica.state).records.table.keys).toBe(2 * 201 + 2);
});

test('history is pinned only below a limit that does not compact it', () => {
  const replica = formed();
  write(replica, ...puts(100, 'v'.repeat(100), 1));
  const { bytes, historyBytes } = etcdSpace(replica.state);
  expect(historyBytes).toBeGreaterThan(10_000);
  expect(fillOf(replica.state).pinnedBytes).toBe(bytes - historyBytes);
  reply(replica, 'EVICTION SET maxmemory 100000');
  expect(fillOf(replica.state)).toEqual({ pinnedBytes: bytes, limitBytes: 100_000 });
});

test('from level 6 on, a write whose response would be too long changes nothing', () => {
  const replica = formed({ featureLevel: 6 });
  const large = 'v'.repeat(1_000_000);
  write(replica, ...[...'abcdefghi'].map((key) => put(key, large)), put('0'));
  const nine = (request: Call) => Array<Call>(9).fill(request);
  const refused = [
    remove(...ALL, [3, 1]),
    txn([...'abcdefghi'].map((key) => put(key, '', [4, 1]))),
    txn([put('new'), range(...ALL)]),
    txn([put('new', large), ...nine(range('new'))]),
    // The delete moves a large key within the limit.
    txn([remove('0'), ...nine(range(...ALL, [3, 1]))]),
    txn([remove(...ALL), range(...ALL, [REVISION, 11])]),
    txn([range(...ALL)], [put('new')]),
  ];
  for (const request of refused)
    expect(write(replica, request)).toBe(ETCD_ERROR.WRITE_REPLY_TOO_LARGE);
  expect(etcdSpace(replica.state).revision).toBe(11);
  expect(write(replica, txn([put('new'), range(...ALL, [3, 2], [6, 3])]))).toBe(null);
  expect(write(replica, txn([remove('a'), remove(...ALL, [3, 1]), range(...ALL)]))).toBe(null);
  expect(etcdSpace(replica.state).keys).toBe(0);
});
