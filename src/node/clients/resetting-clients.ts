/**
 * Tells a reset that shows an unread reply from one that is only a client's way to close (ADR 0033).
 *
 * A kernel resets a connection that is closed with unread bytes. But Jedis sets SO_LINGER to 0, so it resets
 * every connection, and the two look the same. A reset counts as the client's way to close in four cases:
 *
 * 1. The client has named its library, and that is Jedis.
 * 2. It has named no library, as `new Jedis(host, port)` does not, and its pop did not wait for an element.
 *    Such a client was running a moment before the reply came.
 * 3. It has named no library, and such a client on its host has reset a connection under rule 2, or right
 *    after another reply.
 * 4. Clients of its host and library have reset their connections after the same reply three times.
 *    Without this rule, they could pass one job between them for ever.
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

/** Every version of Jedis that speaks RESP3 also names itself. */
const isUnnamed = ({ protocol: { resp } }: Connection): boolean =>
  resp!.libraryName === '' && !resp!.isResp3;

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
  readonly checksum: number;
}

export class ResettingClients {
  /** The clients of rules 3 and 4, by host and library. */
  readonly #known = new Map<string, true>();
  /** By host, library and the checksum of a reply: how many resets have followed that reply. */
  readonly #resets = new Map<string, number>();

  /** Whether a reset by this Redis client would count as its way to close. */
  excuses(connection: Connection, { hasWaited }: PopReply): boolean {
    if (JEDIS.test(libraryOf(connection)) || (isUnnamed(connection) && !hasWaited)) return true;
    return this.#known.size > 0 && this.#known.has(clientOf(connection));
  }

  /** Applies rule 3 to a connection that has ended without a held pop at stake. */
  noteEnd(connection: Connection, now: Millis): void {
    const { id, protocol, slots, isHalfClosed, unsent, activeAt, bytesOut } = connection;
    const { resp } = protocol;
    if (id < 0 || isHalfClosed || resp === null || !isUnnamed(connection)) return;
    const isAnswered = bytesOut > 0 && slots.pending === 0 && unsent === 0;
    if (isAnswered && resp.subscriptions === null && now - activeAt <= PROMPT_MS) {
      remember(this.#known, clientOf(connection), true);
    }
  }

  /** Takes a reset that has followed the reply to a held pop. Returns whether the reply counts as unread. */
  showsUnread(connection: Connection, reply: PopReply): boolean {
    if (hasSentFin(connection)) return true;
    const client = clientOf(connection);
    if (!this.excuses(connection, reply)) {
      const name = `${client} ${connection.lastCommand} ${reply.checksum}`;
      const resets = (this.#resets.get(name) ?? 0) + 1;
      remember(this.#resets, name, resets);
      if (resets < SAME_REPLIES_MAX) return true;
    }
    remember(this.#known, client, true);
    return false;
  }
}
