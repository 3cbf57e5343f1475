/**
 * The services Lock and Election. They use the keys of Go's package `concurrency`, so both can compete.
 *
 * Each contender puts the key NAME/LEASE with its lease. The key that was created first has won. Every
 * other contender waits for the delete of the key just before its own.
 */
import { concatBytes, equalBytes } from '../../base/bytes.ts';
import { asciiBytes } from '../../base/text.ts';
import { ETCD_ERROR } from '../../core/etcd/errors.ts';
import {
  COMPARE_TARGET,
  type KeyRange,
  SORT_ORDER,
  SORT_TARGET,
} from '../../core/etcd/requests.ts';
import type { Draft, Message } from '../../core/protocol/grpc/messages.ts';
import { decodeMessage, encodeMessage } from '../../core/protocol/grpc/objects.ts';
import { NO_LEADER_KEY, NOBODY_ELECTED, NOT_ELECTED, SESSION_EXPIRED } from './errors.ts';
import type { Decided, Recipe, Run, Steps } from './recipes.ts';

/** The TTL of the lease that a contender gets if it brings none. Nobody renews that lease. */
const TTL_SECONDS = 60;
const NONE = new Uint8Array(0);

const within = (name: Uint8Array, text: string): Uint8Array =>
  concatBytes([name, asciiBytes(text)]);
const contendersOf = (name: Uint8Array): KeyRange => ({
  key: within(name, '/'),
  end: within(name, '0'),
});

/** The condition that the key was created at this revision. Revision 0 means that it does not exist. */
const createdAt = (key: Uint8Array, createRevision: number): Draft<'Compare'>[] => [
  { key, target: COMPARE_TARGET.CREATE, createRevision },
];

function byCreation(name: Uint8Array, options: Draft<'RangeRequest'>): Draft<'RequestOp'>[] {
  const { key, end: rangeEnd } = contendersOf(name);
  return [
    { requestRange: { key, rangeEnd, sortTarget: SORT_TARGET.CREATE, limit: 1, ...options } },
  ];
}

const foundIn = ({ responses }: Decided): Message<'KeyValue'> | undefined =>
  responses[0]?.responseRange?.kvs[0];

/** Enters the contest and waits to win it. Returns null if the contender's key was deleted meanwhile. */
function* contend(
  run: Run,
  request: Message<'CampaignRequest'>,
): Steps<{ leader: Message<'LeaderKey'>; revision: number } | null> {
  const { name, value } = request;
  const lease = request.lease === 0n ? yield* run.grant(TTL_SECONDS) : request.lease;
  const key = within(name, `/${lease.toString(16)}`);
  const success = [{ requestPut: { key, value, lease } }];
  const entered = yield* run.txn({
    compare: createdAt(key, 0),
    success,
    failure: [{ requestRange: { key } }],
  });
  const earlier = foundIn(entered);
  const rev = earlier?.createRevision ?? entered.revision;
  const compare = createdAt(key, rev);
  const leave = { compare, success: [{ requestDeleteRange: { key } }] };
  // A holder that calls again must not lose its place to an error.
  if (entered.succeeded) run.undo = leave;
  if (earlier !== undefined && !equalBytes(earlier.value, value))
    yield* run.txn({ compare, success });
  const before = byCreation(name, {
    sortOrder: SORT_ORDER.DESCEND,
    maxCreateRevision: rev - 1,
    keysOnly: true,
  });
  for (;;) {
    const found = yield* run.txn({ compare, success: before });
    const { succeeded, revision } = found;
    const other = foundIn(found);
    if (other === undefined)
      return succeeded ? { leader: { name, key, rev, lease }, revision } : null;
    run.undo = leave;
    yield* run.change({ key: other.key, end: NONE }, revision, false);
  }
}

const lock: Recipe = function* (run, message) {
  const request = decodeMessage('LockRequest', message);
  if (request === null) return ETCD_ERROR.MALFORMED;
  const won = yield* contend(run, { ...request, value: NONE });
  if (won === null) return SESSION_EXPIRED;
  return {
    revision: won.revision,
    parts: [encodeMessage('LockResponse', { key: won.leader.key })],
  };
};

const unlock: Recipe = function* (run, message) {
  const request = decodeMessage('UnlockRequest', message);
  if (request === null) return ETCD_ERROR.MALFORMED;
  const { revision } = yield* run.txn({ success: [{ requestDeleteRange: request }] });
  return { revision, parts: [] };
};

const campaign: Recipe = function* (run, message) {
  const request = decodeMessage('CampaignRequest', message);
  if (request === null) return ETCD_ERROR.MALFORMED;
  const won = yield* contend(run, request);
  if (won === null) return NOT_ELECTED;
  return {
    revision: won.revision,
    parts: [encodeMessage('CampaignResponse', { leader: won.leader })],
  };
};

const proclaim: Recipe = function* (run, message) {
  const request = decodeMessage('ProclaimRequest', message);
  if (request === null) return ETCD_ERROR.MALFORMED;
  if (request.leader === null) return NO_LEADER_KEY;
  const { key, rev, lease } = request.leader;
  const success = [{ requestPut: { key, value: request.value, lease } }];
  const { succeeded, revision } = yield* run.txn({ compare: createdAt(key, rev), success });
  return succeeded ? { revision, parts: [] } : NOT_ELECTED;
};

const resign: Recipe = function* (run, message) {
  const request = decodeMessage('ResignRequest', message);
  if (request === null) return ETCD_ERROR.MALFORMED;
  if (request.leader === null) return NO_LEADER_KEY;
  const { key, rev } = request.leader;
  const success = [{ requestDeleteRange: { key } }];
  const { revision } = yield* run.txn({ compare: createdAt(key, rev), success });
  return { revision, parts: [] };
};

const leader: Recipe = function* (run, message) {
  const request = decodeMessage('LeaderRequest', message);
  if (request === null) return ETCD_ERROR.MALFORMED;
  const found = yield* run.txn({
    success: byCreation(request.name, { sortOrder: SORT_ORDER.ASCEND }),
  });
  const kv = foundIn(found);
  if (kv === undefined) return NOBODY_ELECTED;
  return { revision: found.revision, parts: [encodeMessage('LeaderResponse', { kv })] };
};

/** Observe reads at the revision of each change, so it leaves out no proclamation. */
const observe: Recipe = function* (run, message) {
  const request = decodeMessage('LeaderRequest', message);
  if (request === null) return ETCD_ERROR.MALFORMED;
  const { name } = request;
  let told: Message<'KeyValue'> | undefined;
  for (let at = 0; ;) {
    const found = yield* run.txn({
      success: byCreation(name, { sortOrder: SORT_ORDER.ASCEND, revision: at }),
    });
    const kv = foundIn(found);
    const revision = at === 0 ? found.revision : at;
    if (
      kv !== undefined &&
      (kv.modRevision !== told?.modRevision || !equalBytes(kv.key, told.key))
    ) {
      yield* run.tell({ revision, parts: [encodeMessage('LeaderResponse', { kv })] });
    }
    told = kv;
    at = yield* run.change(contendersOf(name), revision, true);
  }
};

export const RECIPES = {
  Lock: lock,
  Unlock: unlock,
  Campaign: campaign,
  Proclaim: proclaim,
  Resign: resign,
  Leader: leader,
  Observe: observe,
} as const;
