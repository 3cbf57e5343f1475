/**
 * Leases: keys with a fencing token, whose attached keys go with them (ADR 0039).
 *
 *   metadata     f64 token
 *   sequence 0   an attached key's name, and the f64 revision that the key got when it was attached
 *   sequence 1   two cells: the owner, and the value
 *
 * A key belongs to the lease while it has that revision. So no other write needs to know of leases.
 */
import { equalBytes } from '../../../base/bytes.ts';
import { WORK } from '../../budget/budget.ts';
import { SINCE } from '../../capabilities.ts';
import { type Arguments, latin1 } from '../../commands/arguments.ts';
import {
  CELL_OVERHEAD_BYTES,
  type Cells,
  type Collection,
  copyOf,
  EMPTY,
  type Span,
  spanOf,
  TYPE,
  viewOf,
} from '../../commands/collection.ts';
import { emits, NO_EVENTS } from '../../commands/events.ts';
import type { KeySpace, StringKey } from '../../commands/key-space.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import {
  commands,
  FREES,
  GROWS,
  type KeyWords,
  READS,
  type Run,
  SHALLOW,
} from '../../commands/row.ts';
import { HASH, LEASE } from '../../commands/value-types.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { startsWith } from '../ranges/public.ts';

export const LEASE_KEYS_MAX = 1024;
export const LEASE_NAME_BYTES_MAX = 256 * 1024;
const OWNER_BYTES_MAX = 256;
const LEASE_VALUE_BYTES_MAX = 64 * 1024;
export const LEASE_MS_MAX = 2 ** 40;
const REVISION_BYTES = 8;
const FIELD = { OWNER: 0, VALUE: 1 } as const;

const NO_LEASE = 'NOLEASE The lease has ended, or has another token.';
const BAD_TIME = "ERR invalid expire time in 'lease' command";
const TOO_MANY = `ERR A lease has at most ${LEASE_KEYS_MAX} keys, with 256 KiB of names`;

export const revisionIn = ({ source, at }: Span): number =>
  new DataView(source.buffer, source.byteOffset + at, REVISION_BYTES).getFloat64(0, true);

function revisionBytes(revision: number): Span {
  const bytes = new Uint8Array(REVISION_BYTES);
  new DataView(bytes.buffer).setFloat64(0, revision, true);
  return spanOf(bytes);
}

const tokenOf = ({ meta }: Collection): number => meta.getFloat64(0, true);

function fieldOf({ sequences }: Collection, field: number): Span {
  sequences[1]!.seek(field);
  return sequences[1]!.value;
}

/** What a tool needs to grant the same lease elsewhere. The two arrays are views of the store. */
export const grantOf = (lease: Collection) => ({
  owner: viewOf(fieldOf(lease, FIELD.OWNER)),
  value: viewOf(fieldOf(lease, FIELD.VALUE)),
  token: tokenOf(lease),
});

/** The milliseconds, or the text of an error. */
function readTime(args: Arguments, word: number): number | string {
  const ms = args.integer(word);
  if (ms === null) return NOT_AN_INTEGER_TEXT;
  return ms >= 1 && ms <= LEASE_MS_MAX ? ms : BAD_TIME;
}

/** The lease in word 2 if it has the token in word 3, or the text of an error. */
function heldLease(args: Arguments, keys: KeySpace): Collection | string {
  const token = args.integer(3);
  if (token === null) return NOT_AN_INTEGER_TEXT;
  const lease = keys.collection(args, 2, LEASE);
  return lease?.exists === true && tokenOf(lease) === token ? lease : NO_LEASE;
}

interface Listed {
  readonly name: Span;
  /** Null: it has left the lease. */
  readonly key: StringKey | null;
}

/** A key that this request has attached may still be missing. */
function listedIn(cells: Cells, keys: KeySpace): Listed[] {
  const listed: Listed[] = [];
  for (let has = cells.seek(0); has; has = cells.next()) {
    const name = copyOf(cells.key);
    const revision = revisionIn(cells.value);
    keys.charge(WORK.KEY + name.bytes);
    const key = keys.named(name.source);
    const belongs = key.exists ? key.revision === revision : revision === keys.revision;
    listed.push({ name, key: belongs && key.type !== TYPE.LEASE ? key : null });
  }
  return listed;
}

const attachedTo = ({ cells }: Collection, keys: KeySpace): StringKey[] =>
  listedIn(cells, keys).flatMap(({ key }) => (key?.exists === true ? [key] : []));

function readGrant(args: Arguments): { owner: Span; value: Span | null } | string {
  let owner = EMPTY;
  let value: Span | null = null;
  if (args.count > 8 || args.count % 2 === 1) return SYNTAX_ERROR_TEXT;
  for (let word = 4; word < args.count; word += 2) {
    const given = args.span(word + 1);
    if (args.is(word, 'OWNER')) {
      const isValid = given.bytes >= 1 && given.bytes <= OWNER_BYTES_MAX;
      if (!isValid) return `ERR The owner has 1 to ${OWNER_BYTES_MAX} bytes`;
      owner = given;
    } else if (args.is(word, 'VALUE')) {
      if (given.bytes > LEASE_VALUE_BYTES_MAX) return 'ERR The value has at most 64 KiB';
      value = given;
    } else return SYNTAX_ERROR_TEXT;
  }
  return { owner, value };
}

const grant: Run = (args, keys, out) => {
  const ms = readTime(args, 3);
  if (typeof ms === 'string') return out.error(ms);
  const wanted = readGrant(args);
  if (typeof wanted === 'string') return out.error(wanted);
  const { owner, value } = wanted;
  const lease = keys.collection(args, 2, LEASE);
  if (lease === null) return out.error(WRONG_TYPE_TEXT);
  const fields = lease.sequences[1]!;
  if (!lease.exists) {
    lease.touch();
    lease.meta.setFloat64(0, keys.revision, true);
    fields.insert(FIELD.OWNER, owner);
    fields.insert(FIELD.VALUE, value ?? EMPTY);
  } else if (owner.bytes === 0 || !equalBytes(viewOf(owner), viewOf(fieldOf(lease, FIELD.OWNER)))) {
    return out.null();
  } else if (value !== null) {
    fields.seek(FIELD.VALUE);
    fields.setValue(value);
  }
  keys.expireIn(keys.anyKey(args, 2), ms);
  out.integer(tokenOf(lease));
};

const renew: Run = (args, keys, out) => {
  const ms = readTime(args, 4);
  if (typeof ms === 'string') return out.error(ms);
  const lease = heldLease(args, keys);
  if (typeof lease === 'string') return out.error(lease);
  keys.expireIn(keys.anyKey(args, 2), ms);
  out.raw('+OK\r\n');
};

const revoke: Run = (args, keys, out) => {
  const lease = heldLease(args, keys);
  if (typeof lease === 'string') return out.error(lease);
  const attached = attachedTo(lease, keys);
  lease.cells.removeRange(0, lease.cells.count);
  keys.remove(keys.anyKey(args, 2));
  for (const key of attached) keys.remove(key);
  out.integer(attached.length);
};

/** `action` returns the text of an error, or null. After an error no later command runs. */
const guarding =
  (action: (lease: Collection, args: Arguments, keys: KeySpace) => string | null): Run =>
  (args, keys, out) => {
    const lease = heldLease(args, keys);
    const fault = typeof lease === 'string' ? lease : action(lease, args, keys);
    if (fault === null) return out.raw('+OK\r\n');
    keys.skipRest();
    out.error(fault);
  };

const FIRST_ATTACHED = 5;

function attach({ cells }: Collection, args: Arguments, keys: KeySpace): string | null {
  const count = args.count - FIRST_ATTACHED;
  if (args.integer(4) !== count) return 'ERR numkeys must be the number of keys that follow it';
  if (count > LEASE_KEYS_MAX) return TOO_MANY;
  const words = Array.from({ length: count }, (_, n) => FIRST_ATTACHED + n);
  const nameBytes = words.reduce((sum, word) => sum + args.bytes[word]!, 0);
  if (nameBytes > LEASE_NAME_BYTES_MAX) return TOO_MANY;
  keys.charge(WORK.KEY * count + nameBytes);
  if (words.some((word) => keys.typeOf(args, word) === TYPE.LEASE)) {
    return 'ERR A lease cannot be attached to a lease';
  }
  // The expiry of a field writes its key, which would then outlive the lease. But a standby must
  // copy a key whose fields got their deadlines after ATTACH, in the same transaction.
  const checksFields = keys.level >= SINCE.expiringFields && !keys.isFollowing;
  if (checksFields && words.some((word) => hasExpiringFields(args, word, keys))) {
    return 'ERR A hash with expiring fields cannot be attached to a lease';
  }
  const listedBytes = cells.bytes - cells.count * (CELL_OVERHEAD_BYTES + REVISION_BYTES);
  if (!fits(cells.count + count, listedBytes + nameBytes)) {
    const names = words.map((word) => args.text(word));
    if (!makeRoom(cells, keys, new Set(names))) return TOO_MANY;
  }
  const revision = revisionBytes(keys.revision);
  keys.noteAttached();
  for (const word of words) {
    cells.put(args.span(word), revision);
    keys.touch(keys.anyKey(args, word));
  }
  return null;
}

function hasExpiringFields(args: Arguments, word: number, keys: KeySpace): boolean {
  if (keys.typeOf(args, word) !== TYPE.HASH) return false;
  const { expiring } = keys.collection(args, word, HASH)!;
  return expiring !== null && !expiring.isUnused;
}

const fits = (count: number, nameBytes: number): boolean =>
  count <= LEASE_KEYS_MAX && nameBytes <= LEASE_NAME_BYTES_MAX;

/** Forgets the keys that have left, if `names` then fit. */
function makeRoom(cells: Cells, keys: KeySpace, names: Set<string>): boolean {
  const listed = listedIn(cells, keys);
  for (const { name, key } of listed) if (key !== null) names.add(latin1(name.source));
  let nameBytes = 0;
  for (const { length } of names) nameBytes += length;
  if (!fits(names.size, nameBytes)) return false;
  for (const { name, key } of listed) if (key === null && cells.find(name)) cells.remove();
  return true;
}

function writeInfo(lease: Collection, ttlMs: number, keys: KeySpace, out: RespWriter): void {
  out.map(5);
  out.string('token');
  out.integer(tokenOf(lease));
  out.string('ttl');
  out.integer(ttlMs);
  out.string('owner');
  out.span(fieldOf(lease, FIELD.OWNER));
  out.string('value');
  out.span(fieldOf(lease, FIELD.VALUE));
  out.string('keys');
  out.integer(attachedTo(lease, keys).length);
}

const info: Run = (args, keys, out) => {
  const lease = keys.collection(args, 2, LEASE);
  if (lease === null) out.error(WRONG_TYPE_TEXT);
  else if (!lease.exists) out.null();
  else writeInfo(lease, keys.timeToLive(keys.named(args.view(2))), keys, out);
};

const names: Run = (args, keys, out) => {
  const lease = keys.collection(args, 2, LEASE);
  if (lease === null) return out.error(WRONG_TYPE_TEXT);
  const listed = lease.exists ? listedIn(lease.cells, keys) : [];
  const prefix = args.view(3);
  const found = listed.filter(({ name, key }) => key?.exists === true && startsWith(name, prefix));
  out.array(found.length);
  for (const { name } of found) out.span(name);
};

const KEY: KeyWords = [2, 2, 1];

// biome-ignore format: a table
export const LEASE_COMMANDS = commands('lease', SINCE.leases, [
  ['LEASE|GRANT key milliseconds [OWNER id] [VALUE value]', -4, GROWS | SHALLOW, KEY, grant,
    'Takes a lease or lock, unless another owner has it, and returns its token', { events: emits('g', 'expire') }],
  ['LEASE|RENEW key token milliseconds', 5, FREES | SHALLOW, KEY, renew,
    'Gives a lease a new time to live', { events: emits('g', 'expire') }],
  ['LEASE|REVOKE key token', 4, FREES | SHALLOW, KEY, revoke,
    'Ends a lease, and deletes its keys', { events: NO_EVENTS }],
  ['LEASE|GUARD key token', 4, READS | SHALLOW, KEY, guarding(() => null),
    'Lets the rest of the transaction run only while the lease has this token'],
  ['LEASE|ATTACH key token numkeys key [key ...]', -6, GROWS | SHALLOW, [2, 2, 1, 4],
    guarding(attach), 'Attaches keys to a lease, so that they are deleted with it, and acts as LEASE GUARD', { events: NO_EVENTS }],
  ['LEASE|INFO key', 3, READS | SHALLOW, KEY, info,
    "Returns a lease's token, time to live, owner and value"],
  ['LEASE|KEYS key prefix', 4, READS | SHALLOW, KEY, names,
    "Returns the names of a lease's keys that have a prefix", { scope: 'prefix' }],
]);
