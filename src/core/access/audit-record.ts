/**
 * The author of a command, and a record of the audit trail. See docs/internals/formats/catalog.md#the-audit-trail.
 */
import { latin1, latin1Bytes } from '../commands/arguments.ts';
import type { Action, Kind } from '../commands/audit.ts';

/** A group keeps this many records of each kind. So frequent flushes displace no change of users. */
export const RECORDS_MAX = 256;
export const AUTHOR_BYTES_MAX = 512;

export interface Author {
  /** The node that got the request. */
  readonly node: number;
  /** The parts of a request that runs in several groups share it. NO_ID: it runs in one. */
  readonly id: string;
  readonly address: string;
  readonly user: string;
}

export const NO_ID = '-';

export const encodeAuthor = ({ node, id, address, user }: Author): Uint8Array =>
  latin1Bytes(`${node} ${id} ${address} ${user}`.slice(0, AUTHOR_BYTES_MAX));

/** Any bytes give an author, so that no record is lost to a bad one. */
export function decodeAuthor(bytes: Uint8Array): Author {
  const [node = '', id = '', address = '', user = ''] = latin1(bytes).split(' ');
  return { node: /^\d{1,9}$/.test(node) ? Number(node) : 0, id, address, user };
}

export interface TrailRecord extends Action, Author {
  /** Unix time in milliseconds, by the cluster's clocks. */
  readonly time: number;
  /** The group's revision that the action has got. */
  readonly revision: number;
}

export function encodeRecord(record: TrailRecord): Uint8Array {
  const { kind, time, revision, node, id, address, user, database, words } = record;
  const fields = [kind, time, revision, node, id, address, user, database, words];
  return latin1Bytes(JSON.stringify(fields));
}

export function decodeRecord(bytes: Uint8Array): TrailRecord {
  const [kind, time, revision, node, id, address, user, database, words] = JSON.parse(
    latin1(bytes),
  );
  return { kind, time, revision, node, id, address, user, database, words };
}

/** The catalog's record that counts all actions of a kind. */
export const counterName = (kind: Kind): Uint8Array => latin1Bytes(`@${kind}`);

/** The catalog's record of a kind's action with this number. They count from 0. */
export const slotName = (kind: Kind, number: number): Uint8Array =>
  latin1Bytes(`@${kind} ${number % RECORDS_MAX}`);
