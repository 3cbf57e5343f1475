/**
 * Writes etcd's snapshot file from a listing, part by part (ADR 0066).
 *
 * 1. The file has its versions in the order of their mod revisions. Each part names the versions that
 *    the next one needs, so the writer never holds more values than those of one part.
 * 2. The file names no storage version and no cluster version, so every etcd from 3.4 on opens it.
 * 3. Its last version has the listing's revision, because etcd's tools take the revision from there.
 * 4. The file of a secured cluster has logins turned on, and one user with the role `root`.
 */
import { putU32BE, putU64BE } from '../../../base/bytes.ts';
import { ROOT } from '../../access/etcd-rules.ts';
import { latin1Bytes } from '../../commands/arguments.ts';
import { ProtoWriter } from '../protobuf.ts';
import { BoltLayout, type Entries, entriesOf, PAGE_BYTES, type TreeNode } from './bolt-layout.ts';
import {
  AUTH_ENABLED_KEY,
  AUTH_FIELD,
  AUTH_REVISION_KEY,
  COMPACTION_KEYS,
  LEASE_FIELD,
  REVISION,
  SEPARATOR,
  TOMBSTONE,
  wordsOf,
} from './format.ts';
import { cellOf, LEASE_ROW, type Listing, type Rows, sortedBy, VERSION_ROW } from './listing.ts';

const PART_PAGES = 256;
const FIRST_REVISION = 1;
/** etcd's restore expects some of these buckets to exist. */
const EMPTY_BUCKETS = ['alarm', 'cluster', 'members', 'members_removed'];

/** The user of rule 4. */
export interface FileUser {
  readonly name: string;
  /** The password's bcrypt hash. It is empty for a user who logs in by a certificate. */
  readonly hash: string;
}

/** A running SHA-256. */
export interface Digest {
  update(bytes: Uint8Array): unknown;
  digest(): Uint8Array;
}

export interface FilePart {
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** The bytes of the database that follow. As in etcd, its digest does not count. */
  readonly remainingBytes: number;
  /** The revision and the position of each version that the next part needs. Null: the file ends. */
  readonly wanted: readonly number[] | null;
}

/** Pass the KeyValues that a part has wanted to the next step, back to back. */
export type FileWriter = Generator<FilePart, FilePart, Uint8Array>;

export function* writeEtcdFile(
  listing: Listing,
  digest: Digest,
  user: FileUser | null = null,
): FileWriter {
  const { revision } = listing;
  const versions = new VersionEntries(listing);
  const marks = revision > FIRST_REVISION ? COMPACTION_KEYS : [];
  const layout = new BoltLayout({
    ...Object.fromEntries(EMPTY_BUCKETS.map((name) => [name, entriesOf([])])),
    ...authBuckets(user),
    key: versions,
    lease: leaseEntries(listing.leases),
    meta: entriesOf(marks.map((name) => [name, versionName(revision, 0, false)])),
  });
  let bytes = layout.head();
  digest.update(bytes);
  for (const nodes of inParts(layout.nodes)) {
    const [first, last] = [nodes[0]!.page, nodes.at(-1)!];
    const wanted = nodes.flatMap((node) => versions.addressesIn(node));
    versions.values = yield { bytes, remainingBytes: (layout.pages - first) * PAGE_BYTES, wanted };
    bytes = new Uint8Array((last.page + last.pages - first) * PAGE_BYTES);
    for (const node of nodes) layout.write(node, bytes.subarray((node.page - first) * PAGE_BYTES));
    digest.update(bytes);
  }
  yield { bytes, remainingBytes: 0, wanted: [] };
  return { bytes: new Uint8Array(digest.digest()), remainingBytes: 0, wanted: null };
}

/** Rule 4. */
function authBuckets(user: FileUser | null): Record<string, Entries> {
  const none = entriesOf([]);
  if (user === null) return { auth: none, authRoles: none, authUsers: none };
  const writer = new ProtoWriter();
  writer.span(AUTH_FIELD.NAME, latin1Bytes(ROOT));
  const role = writer.copy();
  writer.clear().span(AUTH_FIELD.NAME, latin1Bytes(user.name));
  writer.span(AUTH_FIELD.PASSWORD, latin1Bytes(user.hash));
  writer.span(AUTH_FIELD.ROLES, latin1Bytes(ROOT));
  const revision = new Uint8Array(8);
  putU64BE(revision, 0, FIRST_REVISION);
  return {
    auth: entriesOf([
      [AUTH_ENABLED_KEY, Uint8Array.of(1)],
      [AUTH_REVISION_KEY, revision],
    ]),
    authRoles: entriesOf([[ROOT, role]]),
    authUsers: entriesOf([[user.name, writer.copy()]]),
  };
}

function* inParts(nodes: readonly TreeNode[]): Generator<TreeNode[]> {
  let from = 0;
  for (const [to, { page, pages }] of nodes.entries()) {
    if (to === from || page + pages - nodes[from]!.page <= PART_PAGES) continue;
    yield nodes.slice(from, to);
    from = to;
  }
  yield nodes.slice(from);
}

export function versionName(main: number, sub: number, isDelete: boolean): Uint8Array {
  const name = new Uint8Array(REVISION.BYTES + Number(isDelete));
  putU64BE(name, REVISION.MAIN, main);
  name[REVISION.SEPARATOR] = SEPARATOR;
  putU64BE(name, REVISION.SUB, sub);
  if (isDelete) name[REVISION.BYTES] = TOMBSTONE;
  return name;
}

class VersionEntries implements Entries {
  /** For rule 3 there may be one more entry than rows. It deletes the empty key, which never exists. */
  readonly count: number;
  /** The KeyValues that have arrived and are not yet written. */
  values: Uint8Array = new Uint8Array(0);
  readonly #listing: Listing;
  readonly #order: Uint32Array;

  constructor(listing: Listing) {
    const { versions, revision } = listing;
    this.#listing = listing;
    this.#order = sortedBy(versions, [VERSION_ROW.MOD, VERSION_ROW.POSITION]);
    const newest = this.#cell(versions.count - 1, VERSION_ROW.MOD) ?? FIRST_REVISION;
    this.count = versions.count + Number(newest < revision);
  }

  /** etcd needs sub-revisions only to be distinct and in order, so the index serves as one. */
  keyAt(index: number): Uint8Array {
    const mod = this.#cell(index, VERSION_ROW.MOD) ?? this.#listing.revision;
    return versionName(mod, index, this.#cell(index, VERSION_ROW.IS_DELETE) !== 0);
  }

  valueBytesAt(index: number): number {
    return this.#cell(index, VERSION_ROW.BYTES) ?? 0;
  }

  valueAt(index: number): Uint8Array {
    const value = this.values.subarray(0, this.valueBytesAt(index));
    this.values = this.values.subarray(value.length);
    return value;
  }

  addressesIn({ entries, from, to, children }: TreeNode): number[] {
    const { versions } = this.#listing;
    const addresses: number[] = [];
    if (entries !== this || children.length > 0) return addresses;
    for (const row of this.#order.subarray(from, to)) {
      addresses.push(cellOf(versions, row, VERSION_ROW.REVISION));
      addresses.push(cellOf(versions, row, VERSION_ROW.POSITION));
    }
    return addresses;
  }

  #cell(index: number, column: number): number | null {
    const row = this.#order[index];
    return row === undefined ? null : cellOf(this.#listing.versions, row, column);
  }
}

/** Entries omit the remaining TTL, which an etcd without checkpoints would use for every renewal. */
function leaseEntries(leases: Rows): Entries {
  const { HIGH, LOW, TTL_SECONDS } = LEASE_ROW;
  const order = sortedBy(leases, [HIGH, LOW, TTL_SECONDS]).filter((row, index, rows) => {
    const next = rows[index + 1];
    if (next === undefined) return true;
    return [HIGH, LOW].some((half) => cellOf(leases, row, half) !== cellOf(leases, next, half));
  });
  const writer = new ProtoWriter();
  const keyAt = (index: number): Uint8Array => {
    const key = new Uint8Array(8);
    putU32BE(key, 0, cellOf(leases, order[index]!, HIGH));
    putU32BE(key, 4, cellOf(leases, order[index]!, LOW));
    return key;
  };
  const valueAt = (index: number): Uint8Array => {
    writer.clear().bigint(LEASE_FIELD.ID, wordsOf(keyAt(index)).getBigInt64(0));
    writer.int(LEASE_FIELD.TTL, cellOf(leases, order[index]!, TTL_SECONDS));
    return writer.copy();
  };
  return { count: order.length, keyAt, valueAt, valueBytesAt: (index) => valueAt(index).length };
}
