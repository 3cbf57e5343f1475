/**
 * The reader port. The reader answers a `ReadCommand` straight from the table, without a turn. It decides
 * nothing: the core says in advance for whom, and when, the table is the answer (ADR 0041).
 *
 * 1. A *loan* hands a connection to the reader. It answers reads until it meets anything else. From
 *    that byte on the input is the core's again, as `received` events, and the loan is over. A `send`
 *    or a `close` on the net port ends it too.
 * 2. The reader touches the tables only while the *gate* is open.
 * 3. A read runs under the *permit*, if that stands at a moment after the read has arrived.
 * 4. Otherwise it waits, with a number. If the gate is open, the reader asks for a *ticket*. The read
 *    runs once the ticket has reached its number, or under a later permit. Under a *mandate*, the
 *    reader asks other nodes' readers instead of its core (mandate.ts).
 * 5. Waiting reads return to the core when their loan ends, before any later byte of their connection.
 *    A loan ends when a read has waited for `Terms.waitMs`.
 * 6. Input that consists of whole requests with `Terms.readNames` waits like a read, unless more input
 *    follows. The loan ends when it could run.
 * 7. If a ticket or a round lets all input of a loan run, what the reader does not answer of it returns
 *    *confirmed*. The core then needs no round of its own.
 *
 * The reader may run on another thread, so also in the middle of a turn. Types only.
 */
import type { ReadTable } from '../base/key-lookup.ts';
import type { CommitWanted, MandatePort } from './mandate.ts';
import type { ConnectionId } from './net.ts';

export type { ReadTable };

/** The right to read one key, or all keys with a prefix. */
export interface ReadGrant {
  /** The key or prefix, with one character for each byte. */
  readonly name: string;
  readonly isPrefix: boolean;
  /** The database that the grant covers, or -1 for every database. */
  readonly database: number;
}

/** The terms of a loan. They are immutable, so changed terms are a new object. */
export interface Terms {
  readonly protocol: 'resp2' | 'resp3' | 'frames';
  /** The selected database of a RESP connection. A native frame names its own database. */
  readonly database: number;
  /** For frames: the FLAG bits that HELLO adds to each request, and the sender of replies. */
  readonly flags: number;
  readonly nodeId: number;
  /** The reader treats any other command as input for the core. */
  readonly commands: readonly ReadCommand[];
  /**
   * The RESP commands that wait for a confirmation although the core runs them: lower-case names,
   * each between spaces. It may be empty. No reply depends on it.
   */
  readonly readNames: string;
  /** All that the user may read. */
  readonly grants: readonly ReadGrant[];
  readonly waitMs: number;
}

/** What the core publishes. It reuses the object, so the port keeps no reference to it. */
export interface Permit {
  /** The permit ends at this time on the turns' monotonic clock. It is 0 if there is no permit. */
  end: number;
  /** The permit also needs the wall clock minus the monotonic clock to be within 5 ms of this. */
  wallOffset: number;
  /** Reads up to this number may run, with or without a permit. */
  ticket: number;
  /** The tables hold all entries through this index, and their users are in effect. */
  appliedIndex: number;
  /** The term of the open loans, and so of their tickets and rounds. */
  term: number;
  /** A read of a key whose deadline is before this log time goes to the core. */
  horizon: number;
  /** Whether this node leads. If it does not, a frame with FLAG.REDIRECT goes to the core. */
  isLeader: boolean;
  /** The table of each database, or null for an empty one. A replaced table is a new object. */
  readonly tables: (ReadTable | null)[];
}

export interface ReaderPort extends MandatePort {
  /**
   * Lends the connection, after all that was sent to it so far. `consumedBytes` is the sum of its
   * `received` events. The loan is void if the port has delivered more, or after the next `revoke`.
   * Lending a lent connection on the same terms changes nothing.
   */
  lend(connection: ConnectionId, consumedBytes: number, terms: Terms): void;
  /** Closes the gate and ends all loans. */
  revoke(): void;
  /** Returns once no read is under way. It also withdraws the permit. */
  closeGate(): void;
  /** Replaces the permit and opens the gate. The tables stay as they are until it closes. */
  publish(permit: Permit): void;
  /** No read that arrives from now on runs under the permit. The gate and the ticket stay. */
  withdraw(): void;
  /** Returns the counts of all replies since the last call, or null if there was no reply. */
  takeCounts(): ReadCounts | null;
  /** Sets whether the reader records the keys that it finds, except for EXISTS. At first it does not. */
  noteFoundKeys(isWanted: boolean): void;
  /**
   * Returns the keys found since the last call, each as the upper half of its hash and its
   * database, or null if there were none. If there were very many, only the latest are returned.
   */
  takeFoundKeys(): ArrayLike<number> | null;
}

/** Why the reader has left a read to the core. */
export type ReturnReason =
  /** The user may not read a key, a key has another type, or a frame has a flag for the core. */
  | 'unusual'
  /** A hash or a set is a tree, a hash has fields with deadlines, or EXISTS names a lease. */
  | 'collection'
  /** A key's deadline is before the horizon. */
  | 'expiring'
  /** The request, a value or the replies are too large. */
  | 'large'
  /** The client has not taken earlier replies. */
  | 'unread'
  /** The read has waited for too long. */
  | 'late'
  | 'revoked';

export type ReaderEvent =
  | CommitWanted
  /** `reads` more reads have begun to wait, up to `number`. A wake-up has at most one such event. */
  | { readonly kind: 'reads-waiting'; readonly number: number; readonly reads: number }
  /**
   * This event precedes the `received` event with the returned reads. It comes only if the loan
   * ends for a ReturnReason.
   */
  | {
      readonly kind: 'reads-returned';
      readonly connection: ConnectionId;
      readonly reason: ReturnReason;
      readonly waitedMs: number;
    }
  /**
   * The tables of this `Permit.term` had all that was committed when the bytes of the connection's next
   * `received` event arrived. That says nothing about any later byte.
   */
  | {
      readonly kind: 'reads-confirmed';
      readonly connection: ConnectionId;
      readonly term: number;
      /** The stamp of the round that has confirmed them, or 0 if a ticket has. */
      readonly stamp: number;
      readonly waitedMs: number;
    };

export type ReadCommand =
  'get' | 'mget' | 'exists' | 'hget' | 'hmget' | 'hgetall' | 'hexists' | 'sismember' | 'smembers';

export interface ReadCounts {
  /** Every answered read is in one row. `micros` is the row's mean, from arrival to reply. */
  readonly durations: readonly {
    readonly command: ReadCommand;
    readonly micros: number;
    readonly reads: number;
  }[];
  /** The number of reads that ran under a ticket, or after a round of the readers. */
  readonly ticketed: number;
  /** The numbers of keys that the reads found, and did not find. */
  readonly hits: number;
  readonly misses: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
  /** The counts of each connection. Closed connections may be missing. */
  readonly connections: readonly LoanCounts[];
}

export interface LoanCounts {
  readonly connection: ConnectionId;
  readonly reads: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
  /**
   * The fields from here on describe the connection's last read: the loan's `consumedBytes`, and
   * when it ran on the turns' clock.
   */
  readonly consumedBytes: number;
  readonly at: number;
  readonly command: ReadCommand;
  readonly database: number;
}
