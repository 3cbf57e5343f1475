/** Leases, written from docs/internals/protocol/commands.md. */
import type { Draft } from '../draft.ts';
import { firstDeadlineOf, NEVER, typeOf } from '../key-space.ts';
import { Lease } from '../lease.ts';
import {
  ErrorReply,
  fail,
  integer,
  modelAt,
  OK,
  type Rows,
  type Run,
  SYNTAX,
  upper,
} from './row.ts';

export const SKIPPED = 'NOLEASE Not run, because an earlier LEASE GUARD or ATTACH has failed.';

function deadlineIn(draft: Draft, word: string): number {
  const ms = integer(word);
  if (ms < 1n || ms > 2n ** 40n) fail("invalid expire time in 'lease' command");
  return draft.deadline(ms, false);
}

function held(draft: Draft, key: string, word: string): Lease {
  const token = integer(word);
  const lease = draft.find(key)?.value;
  if (lease instanceof Lease && BigInt(lease.token) === token) return lease;
  throw new ErrorReply('NOLEASE The lease has ended, or has another token.');
}

const grant: Run = (draft, key, ms, ...rest) => {
  const deadline = deadlineIn(draft, ms);
  if (rest.length > 4 || rest.length % 2 === 1) fail(SYNTAX);
  const options = new Map<string, string>();
  while (rest.length > 0) {
    const [name, word] = [upper(rest.shift()), rest.shift()!];
    if (name !== 'OWNER' && name !== 'VALUE') fail(SYNTAX);
    const isOwner = word.length >= 1 && word.length <= 256;
    if (name === 'OWNER' && !isOwner) fail('The owner has 1 to 256 bytes');
    if (word.length > 65_536) fail('The value has at most 64 KiB');
    options.set(name, word);
  }
  const old = modelAt<Lease>(draft, key, 'lease');
  if (old !== null && old.owner !== options.get('OWNER')) return null;
  const lease = old ?? new Lease(draft.revision, options.get('OWNER') ?? '', '', new Map());
  draft.continueLease(key, lease.with({ value: options.get('VALUE') ?? lease.value }), deadline);
  return lease.token;
};

const renew: Run = (draft, key, token, ms) => {
  const deadline = deadlineIn(draft, ms);
  draft.continueLease(key, held(draft, key, token), deadline);
  return OK;
};

const keysOf = (draft: Draft, lease: Lease): string[] =>
  lease.keysAmong((name) => draft.find(name));

const revoke: Run = (draft, key, token) => {
  const lease = held(draft, key, token);
  const keys = keysOf(draft, lease);
  draft.continueLease(key, lease.with({ attached: new Map() }), draft.find(key)!.deadline);
  for (const name of [key, ...keys]) draft.remove(name);
  return keys.length;
};

const guarding =
  (action: (draft: Draft, ...words: string[]) => void): Run =>
  (draft, ...words) => {
    try {
      action(draft, ...words);
      return OK;
    } catch (error) {
      draft.skipsRest ||= !draft.isInScript;
      throw error;
    }
  };

/** No workload reaches the limits on attached keys. */
function attach(draft: Draft, key: string, token: string, numkeys: string, ...names: string[]) {
  const lease = held(draft, key, token);
  if (numkeys !== `${names.length}`) fail('numkeys must be the number of keys that follow it');
  if (names.some((name) => typeOf(draft.find(name)?.value ?? '') === 'lease')) {
    fail('A lease cannot be attached to a lease');
  }
  const expires = (name: string) => firstDeadlineOf(draft.find(name)?.value ?? '') !== NEVER;
  // Time stands at 0 in a group that follows another server.
  if (draft.time !== 0 && names.some(expires)) {
    fail('A hash with expiring fields cannot be attached to a lease');
  }
  const attached = new Map(lease.attached);
  for (const name of names) {
    attached.set(name, draft.revision);
    const stored = draft.find(name);
    if (stored !== null) draft.touch(name);
  }
  draft.continueLease(key, lease.with({ attached }), draft.find(key)!.deadline);
}

const info: Run = (draft, key) => {
  const lease = modelAt<Lease>(draft, key, 'lease');
  if (lease === null) return null;
  const { token, owner, value } = lease;
  const ttl = draft.timeToLive(draft.find(key)!);
  return { pairs: Object.entries({ token, ttl, owner, value, keys: keysOf(draft, lease).length }) };
};

const names: Run = (draft, key, prefix) => {
  const lease = modelAt<Lease>(draft, key, 'lease');
  const all = lease === null ? [] : keysOf(draft, lease);
  return all.filter((name) => name.startsWith(prefix)).sort();
};

export const LEASE_ROWS: Rows = {
  'LEASE GRANT': [-4, 'write', grant],
  'LEASE RENEW': [5, 'free', renew],
  'LEASE REVOKE': [4, 'free', revoke],
  'LEASE GUARD': [4, 'read', guarding((draft, key, token) => held(draft, key!, token!))],
  'LEASE ATTACH': [-6, 'write', guarding(attach)],
  'LEASE INFO': [3, 'read', info],
  'LEASE KEYS': [4, 'read', names],
};
