/**
 * Tells a reset that shows an unread reply from one that is only a client's way to close (ADR 0033).
 *
 * A kernel resets a connection that is closed with unread bytes. But Jedis sets SO_LINGER to 0, so it resets
 * every connection, and the two look the same. A client is *unnamed* if it could be `new Jedis(host, port)`:
 * it names no library, speaks RESP2, and spells its pops in capitals.
 *
 * A reset counts as the client's way to close in three cases:
 *
 * 1. The client has named its library, and that is Jedis.
 * 2. It is unnamed, and its pop did not wait for an element, so it was running a moment before the reply came.
 *    This does not hold on the keys of `redeliver-prefixes`, whose user prefers a repeated job to a lost one.
 * 3. The clients of its host and library are known to reset. They are known after three *signs* in a row,
 *    until one of them closes in order, or an hour passes without a reset.
 *
 * A sign is a reset under rule 2, or that of an unnamed client right after another reply. The connections
 * of one killed process give only one sign. A job that keeps coming back makes its clients known at once,
 * or they could pass it between them for ever.
 */
import type { Millis } from '../../base/units.ts';
import type { Connection } from './connection.ts';
import { hostOf } from './worker-hosts.ts';

const JEDIS = /^jedis|^valkey-java/i;
/** A worker that froze and is killed later has unread replies too, but they are older than this. */
const PROMPT_MS = 100;
const SIGNS_NEEDED = 3;
const SIGNS_MS = 3_600_000;
/** A job keeps coming back if so many resets have followed the same reply, or two and the second is a sign. */
const SAME_REPLIES_MAX = 3;
/** Each of the two maps forgets its oldest entry beyond this size. */
const ENTRIES_MAX = 4096;
const LIBRARY_CHARACTERS_MAX = 64;

/** It is empty for an unnamed client. Every version of Jedis that speaks RESP3 also names itself. */
const libraryOf = ({ protocol: { resp }, popsInLowerCase }: Connection): string =>
  resp!.libraryName || (resp!.isResp3 || popsInLowerCase ? 'other' : '');

export const isUnnamed = (connection: Connection): boolean => libraryOf(connection) === '';

const clientOf = (connection: Connection): string =>
  `${hostOf(connection)} ${libraryOf(connection).slice(0, LIBRARY_CHARACTERS_MAX)}`;

/** A socket that always resets sends no FIN. With TLS, the alert that precedes its reset looks like one. */
const hasSentFin = ({ isHalfClosed, protocol }: Connection): boolean =>
  isHalfClosed && !protocol.login.isEncrypted;

function remember<Value>(map: Map<string, Value>, key: string, value: Value): void {
  if (map.set(key, value).size > ENTRIES_MAX) map.delete(map.keys().next().value!);
}

/** What is known about the last reply to a held pop. */
export interface PopReply {
  /** The pop has waited for an element. */
  readonly hasWaited: boolean;
  /** The pop names a key that has a prefix of `redeliver-prefixes`. */
  readonly hasPrefix: boolean;
  readonly checksum: number;
}

const isSign = (connection: Connection, { hasWaited, hasPrefix }: PopReply): boolean =>
  !hasWaited && !hasPrefix && isUnnamed(connection);

export class ResettingClients {
  /** By host and library: the signs in a row, and the time of the last one. */
  readonly #signs = new Map<string, { readonly count: number; readonly at: Millis }>();
  /** By host, library and the checksum of a reply: how many resets have followed that reply. */
  readonly #resets = new Map<string, number>();

  /** Whether a reset by this Redis client would count as its way to close. */
  excuses(connection: Connection, reply: PopReply, now: Millis): boolean {
    if (JEDIS.test(libraryOf(connection)) || isSign(connection, reply)) return true;
    return this.#signs.size > 0 && this.#countOf(clientOf(connection), now) >= SIGNS_NEEDED;
  }

  /** Call it for any connection that the client has half closed. */
  noteFin(connection: Connection | null): void {
    if (this.#signs.size === 0 || !connection?.protocol.resp) return;
    if (hasSentFin(connection)) this.#signs.delete(clientOf(connection));
  }

  /** Call it for any connection that has ended without a held pop at stake. */
  noteEnd(connection: Connection, now: Millis): void {
    const { id, protocol, slots, isHalfClosed, unsent, activeAt, bytesOut } = connection;
    const { resp } = protocol;
    if (id < 0 || isHalfClosed || resp === null || !isUnnamed(connection)) return;
    const isAnswered = bytesOut > 0 && slots.pending === 0 && unsent === 0;
    if (isAnswered && resp.subscriptions === null && now - activeAt <= PROMPT_MS) {
      this.#addSign(connection, now);
    }
  }

  /** Takes a reset that has followed the reply to a held pop. Returns whether the reply counts as unread. */
  showsUnread(connection: Connection, reply: PopReply, now: Millis): boolean {
    if (hasSentFin(connection)) return true;
    const client = clientOf(connection);
    const name = `${client} ${reply.checksum}`;
    const resets = (this.#resets.get(name) ?? 0) + 1;
    if (!this.excuses(connection, reply, now) && resets < SAME_REPLIES_MAX) {
      remember(this.#resets, name, resets);
      return true;
    }
    // An entry shows that an earlier reset has returned this job.
    if (this.#resets.delete(name)) remember(this.#signs, client, { count: SIGNS_NEEDED, at: now });
    else this.#addSign(connection, now);
    return false;
  }

  #countOf(client: string, now: Millis): number {
    const signs = this.#signs.get(client);
    return signs === undefined || now - signs.at > SIGNS_MS ? 0 : signs.count;
  }

  #addSign(connection: Connection, now: Millis): void {
    const client = clientOf(connection);
    const count = this.#countOf(client, now);
    // A connection that was open at the last sign may belong to the same process.
    if (count > 0 && connection.openedAt < this.#signs.get(client)!.at) return;
    remember(this.#signs, client, { count: count + 1, at: now });
  }
}
