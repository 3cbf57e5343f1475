/**
 * The catalog's record of the wanted members (docs/internals/formats/catalog.md#members). Fields are
 * separated by spaces. First one line for each member, ordered by id, then the removed stores,
 * oldest first.
 *
 *   id · voter | learner | leaving · address · since · moved
 *   id · removed · address · store
 *
 * Without the record the members are those of entry 1, at the addresses in each node's flags.
 */
import { asciiBytes } from '../../base/text.ts';
import type { NodeId, StoreId } from '../../base/units.ts';
import { MEMBERS_MAX } from '../members.ts';

export const MEMBERS_RECORD = asciiBytes('members');
export const TOMBSTONES_MAX = 64;
export const NO_STORE = '-' as StoreId;

export type Role = 'voter' | 'learner';

export interface MemberLine {
  readonly id: NodeId;
  readonly role: Role | 'leaving';
  /** `HOST:PORT`, and `/PEERPORT` if peers have their own. */
  readonly address: string;
  /** The revision that set the role. Those that share it become voters together. */
  readonly since: number;
  /** The revision of the command that set the address. 0: it came from a node's flags. */
  readonly moved: number;
}

export interface Tombstone {
  readonly id: NodeId;
  readonly address: string;
  /** NO_STORE: the node had never called. */
  readonly store: StoreId;
}

export interface MemberRecord {
  readonly members: readonly MemberLine[];
  readonly removed: readonly Tombstone[];
}

const ADDRESS = /^(\[[0-9a-fA-F:.]+\]|[\w.-]+):([1-9]\d{0,4})(?:\/([1-9]\d{0,4}))?$/;
const ADDRESS_BYTES_MAX = 255;
/** The highest client port. A node's HTTP port is 2000 above its client port. */
const CLIENT_PORT_MAX = 63_535;

export interface MemberAddress {
  /** The host's name or address. An IPv6 address has no brackets here. */
  readonly host: string;
  readonly port: number;
  readonly peerPort: number;
}

export function readAddress(text: string): MemberAddress | null {
  const match = text.length > ADDRESS_BYTES_MAX ? null : ADDRESS.exec(text);
  if (match === null) return null;
  const host = match[1]!.replace(/^\[|\]$/g, '');
  const [port, peerPort] = [Number(match[2]), Number(match[3] ?? match[2])];
  const isValid = port <= CLIENT_PORT_MAX && peerPort <= 0xffff && !/^(0\.0\.0\.0|::)$/.test(host);
  return isValid ? { host, port, peerPort } : null;
}

export function writeAddress({ host, port, peerPort }: MemberAddress): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}${peerPort === port ? '' : `/${peerPort}`}`;
}

export const clientAddressOf = (address: string): string => address.replace(/\/\d+$/, '');

/** `address` has a port. It may be a socket's, so an IPv6 host need not have brackets. */
export const isLoopbackAddress = (address: string): boolean =>
  /^\[?((::ffff:)?127(\.\d+){3}|::1|localhost)\]?:[\d/]+$/.test(address);

export const readId = (word = ''): NodeId | null =>
  /^[1-9]\d{0,4}$/.test(word) && Number(word) <= 0xffff ? (Number(word) as NodeId) : null;

export const isStoreId = (word: string): word is StoreId => /^[0-9a-f]{32}$/.test(word);

export const lineOf = ({ members }: MemberRecord, id: number): MemberLine | null =>
  members.find((line) => line.id === id) ?? null;

export function writeRecord({ members, removed }: MemberRecord): string {
  return [
    ...members.map((it) => `${it.id} ${it.role} ${it.address} ${it.since} ${it.moved}`),
    ...removed.map((it) => `${it.id} removed ${it.address} ${it.store}`),
  ].join('\n');
}

const MEMBER_LINE = /^(\d+) (voter|learner|leaving) (\S+) (0|[1-9]\d{0,15}) (0|[1-9]\d{0,15})$/;
const TOMBSTONE_LINE = /^(\d+) removed (\S+) (-|[0-9a-f]{32})$/;

/** Null: the text is not what `writeRecord` makes of a valid record. */
export function readRecord(text: string): MemberRecord | null {
  const members: MemberLine[] = [];
  const removed: Tombstone[] = [];
  for (const line of text.split('\n', MEMBERS_MAX + TOMBSTONES_MAX + 1)) {
    const [, word, role, address = '', since, moved] = MEMBER_LINE.exec(line) ?? [];
    const [, removedWord, former = '', store] = TOMBSTONE_LINE.exec(line) ?? [];
    const id = readId(word ?? removedWord);
    if (id === null || readAddress(address || former) === null) return null;
    if (store !== undefined) removed.push({ id, address: former, store: store as StoreId });
    else if (removed.length > 0 || id <= (members.at(-1)?.id ?? 0)) return null;
    else {
      members.push({ id, role: role as Role, address, since: Number(since), moved: Number(moved) });
    }
  }
  const isSmall = members.length <= MEMBERS_MAX && removed.length <= TOMBSTONES_MAX;
  return isSmall && members.some(({ role }) => role === 'voter') ? { members, removed } : null;
}
