/**
 * Tells a reset that shows an unread reply from one that is only a client's way to close (ADR 0033).
 *
 * A kernel resets a connection that is closed with unread bytes. But Jedis sets SO_LINGER to 0, so it resets
 * every connection, and the two look the same. A client counts as one that always resets in three cases:
 *
 * 1. It has named its library, and that is Jedis.
 * 2. It has named no library, as Jedis' simplest constructors do not. And such a client on its host has
 *    reset a connection right after a reply that was no held pop.
 * 3. Clients of its host and library have reset their connections after the same reply three times.
 *    Without this rule, they would run one job for ever.
 */
import type { Millis } from '../../base/units.ts';
import type { Connection } from './connection.ts';
import { hostOf } from './worker-hosts.ts';

const JEDIS = /^jedis|^valkey-java/i;
/** A worker that froze and is killed later has unread replies too, but they are older than this. */
const PROMPT_MS = 100;
const SAME_REPLIES_MAX = 3;
/** Each of the two maps forgets its oldest entry beyond this size. */
const ENTRIES_MAX = 4096;
const LIBRARY_CHARACTERS_MAX = 64;

const libraryOf = ({ protocol }: Connection): string => protocol.resp!.libraryName;

const clientOf = (connection: Connection): string =>
  `${hostOf(connection)} ${libraryOf(connection).slice(0, LIBRARY_CHARACTERS_MAX)}`;

/** A socket that always resets sends no FIN. With TLS, the alert that precedes its reset looks like one. */
const hasSentFin = ({ isHalfClosed, protocol }: Connection): boolean =>
  isHalfClosed && !protocol.login.isEncrypted;

function remember<Value>(map: Map<string, Value>, key: string, value: Value): void {
  if (map.set(key, value).size > ENTRIES_MAX) map.delete(map.keys().next().value!);
}

export class ResettingClients {
  /** The clients of rules 2 and 3, by host and library. */
  readonly #known = new Map<string, true>();
  /** By host, library and the checksum of a reply: how many resets have followed that reply. */
  readonly #resets = new Map<string, number>();

  /** Whether a reset by this Redis client would say nothing about its last reply. */
  has(connection: Connection): boolean {
    if (JEDIS.test(libraryOf(connection))) return true;
    return this.#known.size > 0 && this.#known.has(clientOf(connection));
  }

  /** Rule 2, for a connection that has ended without a held pop at stake. */
  noteEnd(connection: Connection, now: Millis): void {
    const { id, protocol, slots, isHalfClosed, unsent, activeAt, bytesOut } = connection;
    const { resp } = protocol;
    if (id < 0 || isHalfClosed || resp === null || resp.libraryName !== '') return;
    const isAnswered = bytesOut > 0 && slots.pending === 0 && unsent === 0;
    const getsPushes = resp.subscriptions !== null || resp.tracking !== null;
    if (isAnswered && !getsPushes && now - activeAt <= PROMPT_MS) {
      remember(this.#known, clientOf(connection), true);
    }
  }

  /** Takes a reset that has followed the reply to a held pop. Returns whether the reply counts as unread. */
  showsUnread(connection: Connection, replyChecksum: number): boolean {
    if (hasSentFin(connection)) return true;
    if (this.has(connection)) return false;
    const reply = `${clientOf(connection)} ${replyChecksum}`;
    const resets = (this.#resets.get(reply) ?? 0) + 1;
    remember(this.#resets, reply, resets);
    if (resets >= SAME_REPLIES_MAX) remember(this.#known, clientOf(connection), true);
    return resets < SAME_REPLIES_MAX;
  }
}
