/**
 * Tells a reset that shows an unread reply from one that is only a client's way to close (ADR 0033).
 *
 * A kernel resets a connection that is closed with unread bytes. But some libraries reset every connection
 * (`PROGRAMS.resetsOnClose`), and the two look the same. A client is *unnamed* if it could be such a library:
 * it names none, speaks RESP2, and spells its pops in capitals.
 *
 * A reset counts as the client's way to close in three cases:
 *
 * 1. The client has named such a library.
 * 2. It is unnamed, and its pop did not wait for an element, so it was running a moment before the reply came.
 *    This does not hold on the keys of `redeliver-prefixes`, whose user prefers a repeated job to a lost one.
 * 3. The clients of its host and library have reset after the same job three times, or twice if rule 2 fits
 *    the second time. They could pass that job between them for ever. From then on all their resets count,
 *    until one of them closes in order, or an hour passes without a reset.
 */

import type { Millis } from '../../base/units.ts';
import { PROGRAMS } from '../../core/programs.ts';
import type { Connection } from './connection.ts';
import { hostOf } from './worker-hosts.ts';

const { library: RESETTING, unnamed: UNNAMED } = PROGRAMS.resetsOnClose;
const RESETS_MAX = 3;
const KNOWN_MS = 3_600_000;
const KNOWN_MAX = 4096;
const LIBRARY_CHARACTERS_MAX = 64;

/** The name of the client's library. It is empty for an unnamed client. */
const libraryOf = ({ protocol: { resp }, popsInLowerCase }: Connection): string =>
  resp!.libraryName ||
  (resp!.isResp3 === UNNAMED.isResp3 && popsInLowerCase === UNNAMED.popsInLowerCase ? '' : 'other');

export const isUnnamed = (connection: Connection): boolean => libraryOf(connection) === '';

export const clientOf = (connection: Connection): string =>
  `${hostOf(connection)} ${libraryOf(connection).slice(0, LIBRARY_CHARACTERS_MAX)}`;

/** A socket that always resets sends no FIN. With TLS, the alert that precedes its reset looks like one. */
export const hasSentFin = ({ isHalfClosed, protocol }: Connection): boolean =>
  isHalfClosed && !protocol.login.isEncrypted;

/** What is known about the last reply to a held pop. */
export interface PopReply {
  /** The pop has waited for an element. */
  readonly hasWaited: boolean;
  /** The pop names a key that has a prefix of `redeliver-prefixes`. */
  readonly hasPrefix: boolean;
}

export class ResettingClients {
  /** The clients that have reset again and again after one job, by `clientOf`, with the time of their last reset. */
  readonly #known = new Map<string, Millis>();

  /** Whether a reset by this Redis client would count as its way to close. */
  excuses(connection: Connection, { hasWaited, hasPrefix }: PopReply, now: Millis): boolean {
    if (RESETTING.test(libraryOf(connection))) return true;
    return (!hasWaited && !hasPrefix && isUnnamed(connection)) || this.#isKnown(connection, now);
  }

  /** Call it for any connection that the client has half closed. */
  noteFin(connection: Connection | null): void {
    if (this.#known.size === 0 || !connection?.protocol.resp) return;
    if (hasSentFin(connection)) this.#known.delete(clientOf(connection));
  }

  /**
   * Takes a reset without a FIN that has followed the reply to a held pop. `before` has the clients whose
   * resets have returned that job. Returns whether the reply counts as unread.
   */
  showsUnread(connection: Connection, reply: PopReply, before: readonly string[], now: Millis) {
    const [client, known] = [clientOf(connection), this.#known];
    const resets = before.filter((it) => it === client).length + 1;
    if (resets < RESETS_MAX && !this.excuses(connection, reply, now)) return true;
    if (resets > 1 || this.#isKnown(connection, now)) known.set(client, now);
    if (known.size > KNOWN_MAX) known.delete(known.keys().next().value!);
    return false;
  }

  #isKnown(connection: Connection, now: Millis): boolean {
    const resetAt = this.#known.size > 0 ? this.#known.get(clientOf(connection)) : undefined;
    return resetAt !== undefined && now - resetAt <= KNOWN_MS;
  }
}
