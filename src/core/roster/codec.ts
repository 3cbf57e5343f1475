/**
 * Messages on the MEMBERS channel (docs/internals/protocol/peers.md). A body is a little-endian
 * u32 length and that much ASCII text.
 */
import { getU32, putU32 } from '../../base/bytes.ts';
import { latin1, latin1Bytes } from '../commands/arguments.ts';
import type { Member } from '../types.ts';
import {
  isStoreId,
  type MemberRecord,
  type Role,
  readAddress,
  readId,
  readRecord,
  writeRecord,
} from './record.ts';

export const MEMBERS_TYPE = { RECORD: 1, RECEIPT: 2, JOIN: 3, CERTIFIED_JOIN: 4 } as const;

const TEXT_BYTES_MAX = 64 * 1024;

export interface Revised {
  /** 0: it is no record of the catalog, but what the sender's flags say. */
  readonly revision: number;
  readonly record: MemberRecord;
}

export interface Join extends Member {
  readonly role: Role;
  readonly address: string;
}

export function encodeText(text: string): Uint8Array {
  const bytes = new Uint8Array(4 + text.length);
  putU32(bytes, 0, text.length);
  bytes.set(latin1Bytes(text), 4);
  return bytes;
}

/** Empty if it is malformed. */
export function decodeText(body: Uint8Array): string {
  const length = body.length < 4 ? 0 : getU32(body, 0);
  const fits = length <= Math.min(TEXT_BYTES_MAX, body.length - 4);
  return fits ? latin1(body.subarray(4, 4 + length)) : '';
}

export const readRevision = (text: string): number | null =>
  /^\d{1,16}$/.test(text) ? Number(text) : null;

export const writeRevised = ({ revision, record }: Revised): string =>
  `${revision}\n${writeRecord(record)}`;

export function readRevised(text: string): Revised | null {
  const end = text.indexOf('\n');
  const revision = readRevision(text.slice(0, end));
  const record = readRecord(text.slice(end + 1));
  return revision === null || record === null ? null : { revision, record };
}

export const writeJoin = ({ id, store, role, address }: Join): string =>
  `${id} ${store} ${role} ${address}`;

export function readJoin(text: string): Join | null {
  const [word, store = '', role, address = ''] = text.split(' ');
  const id = readId(word);
  if (id === null || !isStoreId(store) || readAddress(address) === null) return null;
  return role === 'voter' || role === 'learner' ? { id, store, role, address } : null;
}
