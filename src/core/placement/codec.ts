/**
 * Messages on the PLACEMENT channel (docs/internals/protocol/peers.md). Only a cluster of
 * several groups sends them. A body is a row of little-endian u64 words, then a tail.
 */
import { align8, concatBytes, getU64, isSafeU64 } from '../../base/bytes.ts';
import type { LogIndex, NodeId, Term } from '../../base/units.ts';
import { encodeFields } from '../body-fields.ts';
import { latin1, latin1Bytes } from '../commands/arguments.ts';
import { allMembers, decodeConfiguration, encodeConfiguration } from '../members.ts';
import { GROUPS_MAX } from '../settings.ts';
import { areSpreadPrefixes } from '../spread-prefixes.ts';
import { areTagPatterns } from '../tag-patterns.ts';
import { type Configuration, DATABASES } from '../types.ts';
import { HEAL_AFTER_MS_MIN, isZone, REPLICAS_MAX } from './record.ts';

export const PLACEMENT_TYPE = { ANNOUNCEMENT: 1, PRESENCE: 2 } as const;

/** What a group's leader tells every node. */
export interface Announcement {
  readonly term: Term;
  readonly commitIndex: LogIndex;
  /** `configuration` is committed and not joint, and the entry at `commitIndex` is of this term. */
  readonly isSettled: boolean;
  readonly groupCount: number;
  readonly tagPatterns: string;
  readonly spreadPrefixes: string;
  readonly keys: number;
  /** The group's bytes, as the quota counts them. */
  readonly bytes: number;
  /** For each database: its keys, and those of them that expire. */
  readonly databases: readonly number[];
  /** The requests that this leader has run since its process started. */
  readonly reads: number;
  readonly writes: number;
  /** The progress of the copy to a new replica. 0: no copy is running. */
  readonly bytesSent: number;
  readonly bytesTotal: number;
  readonly configuration: Configuration;
  /** The voters that respond and have caught up, the leader among them. */
  readonly able: readonly NodeId[];
}

/** What each node tells the others about itself. */
export interface Presence {
  /** The node's zone, or an empty text if it has none. */
  readonly zone: string;
  /** The bytes that the node can hold, or 0 if it knows no limit. */
  readonly capacityBytes: number;
  /** It hears the catalog's leader. A node that can only send is of no use. */
  readonly isConnected: boolean;
  /** It is connected and not stopping, and its disk is well. */
  readonly mayLead: boolean;
  /** Its flags. Those of the lowest id start the record. */
  readonly replicas: number;
  readonly healAfterMs: number;
  /** By group, the last entry that its state has. 0: it has no replica, or that has no state. */
  readonly applied: readonly number[];
}

const ANNOUNCEMENT_WORDS = 11 + 2 * DATABASES;
const PRESENCE_WORDS = 6;
/** A word has a bit for each of the first voters. Only the catalog's group can have more. */
const ABLE_BITS = 30;
/** The length of the tag patterns shares a word with `isSettled`. Below level 5 it is 0. */
const PATTERN_BYTES_UNIT = 256;
/**
 * So does the length of the spread prefixes, which is 0 below level 7. An earlier version takes it for
 * patterns that are too long. So it drops the announcement, and never routes by a wrong ring.
 */
const PREFIX_BYTES_UNIT = 65_536;

function padded(text: string): Uint8Array {
  const bytes = new Uint8Array(align8(text.length));
  bytes.set(latin1Bytes(text));
  return bytes;
}

function decodeWords(body: Uint8Array, count: number): number[] | null {
  if (body.length < 8 * count) return null;
  const places = Array.from({ length: count }, (_, word) => 8 * word);
  return places.every((at) => isSafeU64(body, at)) ? places.map((at) => getU64(body, at)) : null;
}

export function encodeAnnouncement(it: Announcement): Uint8Array {
  let able = 0;
  for (const [at, { id }] of it.configuration.voters.slice(0, ABLE_BITS).entries()) {
    if (it.able.includes(id)) able |= 1 << at;
  }
  const flags =
    Number(it.isSettled) +
    PATTERN_BYTES_UNIT * it.tagPatterns.length +
    PREFIX_BYTES_UNIT * it.spreadPrefixes.length;
  const state = [it.term, it.commitIndex, flags, it.groupCount, able];
  const figures = [it.keys, it.bytes, it.reads, it.writes, it.bytesSent, it.bytesTotal];
  return concatBytes([
    encodeFields([...state, ...figures, ...it.databases]),
    padded(it.tagPatterns + it.spreadPrefixes),
    encodeConfiguration(it.configuration),
  ]);
}

export function decodeAnnouncement(body: Uint8Array): Announcement | null {
  const words = decodeWords(body, ANNOUNCEMENT_WORDS);
  if (words === null) return null;
  const [term, commitIndex, flags = 0, groupCount = 0, able = 0] = words;
  const tail = body.subarray(8 * ANNOUNCEMENT_WORDS);
  const patternBytes = Math.floor((flags % PREFIX_BYTES_UNIT) / PATTERN_BYTES_UNIT);
  const textBytes = patternBytes + Math.floor(flags / PREFIX_BYTES_UNIT);
  if (textBytes > tail.length) return null;
  const tagPatterns = latin1(tail.subarray(0, patternBytes));
  const spreadPrefixes = latin1(tail.subarray(patternBytes, textBytes));
  if (!areTagPatterns(tagPatterns) || !areSpreadPrefixes(spreadPrefixes)) return null;
  const configuration = decodeConfiguration(tail, align8(textBytes), tail.length);
  if (configuration === null) return null;
  const [keys = 0, bytes = 0, reads = 0, writes = 0, bytesSent = 0, bytesTotal = 0] =
    words.slice(5);
  if (groupCount < 2 || groupCount > GROUPS_MAX) return null;
  const voters = configuration.voters.slice(0, ABLE_BITS);
  return {
    term: term as Term,
    commitIndex: commitIndex as LogIndex,
    isSettled: flags % PATTERN_BYTES_UNIT === 1,
    groupCount,
    tagPatterns,
    spreadPrefixes,
    keys,
    bytes,
    databases: words.slice(-2 * DATABASES),
    reads,
    writes,
    bytesSent,
    bytesTotal,
    configuration,
    able: voters.filter((_, at) => (able & (1 << at)) !== 0).map(({ id }) => id),
  };
}

/** The nodes that have a replica by this announcement, with or without a vote. */
export const holdersOf = ({ configuration }: Announcement): NodeId[] => [
  ...new Set(allMembers(configuration).map(({ id }) => id)),
];

export function encodePresence(it: Presence): Uint8Array {
  const flags = Number(it.isConnected) | (Number(it.mayLead) << 1);
  const words = [it.capacityBytes, flags, it.replicas, it.healAfterMs];
  const lengths = [it.applied.length, it.zone.length];
  return concatBytes([encodeFields([...words, ...lengths, ...it.applied]), padded(it.zone)]);
}

export function decodePresence(body: Uint8Array): Presence | null {
  const words = decodeWords(body, PRESENCE_WORDS);
  if (words === null) return null;
  const [capacityBytes = 0, flags = 0, replicas = 0, healAfterMs = 0] = words;
  const [groups = 0, zoneBytes = 0] = words.slice(4);
  const applied = decodeWords(body.subarray(8 * PRESENCE_WORDS), groups);
  const tail = body.subarray(8 * (PRESENCE_WORDS + groups));
  if (applied === null || groups > GROUPS_MAX) return null;
  if (zoneBytes > tail.length || tail.length - zoneBytes >= 8) return null;
  const zone = latin1(tail.subarray(0, zoneBytes));
  const isValid = replicas >= 1 && replicas <= REPLICAS_MAX && healAfterMs >= HEAL_AFTER_MS_MIN;
  if (!isValid || (zone !== '' && !isZone(zone))) return null;
  const [isConnected, mayLead] = [(flags & 1) !== 0, (flags & 2) !== 0];
  return { zone, capacityBytes, isConnected, mayLead, replicas, healAfterMs, applied };
}
