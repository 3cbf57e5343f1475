/**
 * The JavaScript binding of native/net (native/addon/net.cc): a poller and its four tables.
 *
 *   records, inBytes   input; filled by `open`'s callback, `exchange` and `release`
 *   orders, outBytes   output; executed by `exchange`
 *
 * The poller runs on the event loop or on its own thread (native/net/net_thread.h). Only the timing
 * of records differs. A record or an order is four numbers: kind, id, a, b. An error is a negative
 * errno.
 */

import { PEER_FRAME_BYTES_MAX, PEER_VERSION } from '../../core/protocol/peer-frame.ts';
import { KEPT_FRAME_BYTES_MAX, LONG_PAYLOAD_BYTES_MAX } from '../../core/protocol/wire.ts';
import { KEEP_ALIVE_MS, SOCKETS_MAX } from '../net/listeners.ts';
import { HANDSHAKE_WITHIN_MS } from '../tls/node-tls.ts';
import type { NativeTlsSettings } from './tls.ts';

const KIB = 1024;
const MIB = 1024 * KIB;

/** native/net/batch.h has the same numbers. */
export const RECORD = {
  /** id; a, b: the address as text */
  CONNECTED: 1,
  /** id; a, b: bytes */
  RECEIVED: 2,
  CLOSED: 3,
  /** id; a: bytes that the kernel has not taken */
  UNSENT: 4,
  /** id; a: the node that calls; b: 1 for its express link */
  PEER_OPENED: 5,
  /** id; a, b: bytes */
  PEER_RECEIVED: 6,
  /** id; a, b: the address as text */
  LINK_UP: 7,
  /** a, b: bytes */
  GOSSIP: 8,
  /** a: errno */
  GOSSIP_FAILED: 9,
  /** id: a LISTENER; a: errno */
  LISTENER_FAILED: 10,
  HALF_CLOSED: 11,
  /** id; a, b: what the handshake has shown (tls.ts). The first record of a TLS connection. */
  SECURED: 12,
  /** id, perhaps a new one; a, b: the address, a space and the reason, as text */
  TLS_FAILED: 13,
  /** id; a, b: the address as text. With TLS on, before the first RECEIVED or PEER_OPENED. */
  SPOKE: 14,
  /** a: the number of the last read that waits; b: how many ask for a ticket */
  READS_WAITING: 15,
  /** id; a: the reason (reader.ts); b: milliseconds that they have waited. RECEIVED follows. */
  READS_RETURNED: 16,
  /**
   * id; a: the term in which the bytes of the following RECEIVED are confirmed; b: the stamp. It always
   * follows a READS_RETURNED, whose reason may then be 0.
   */
  READS_CONFIRMED: 17,
  /** a: the follower whose reads wait for a commit that it has not heard of */
  COMMIT_WANTED: 20,
  /** id; a: at most this many of the last sent bytes are not acknowledged by the other end */
  UNACKNOWLEDGED: 21,
} as const;

export const ORDER = {
  /** id; a, b: bytes */
  SEND: 1,
  PAUSE: 2,
  RESUME: 3,
  /** Sends what is queued, then ends. */
  CLOSE: 4,
  RESET: 5,
  /** id: a target; a, b: bytes */
  GOSSIP: 6,
  /** id: from DIALLED_IDS on; a, b: port (u16 BE) and address (text). LINK_UP or CLOSED follows. */
  DIAL: 7,
  /** Like DIAL. SECURED comes before LINK_UP. */
  DIAL_TLS: 8,
  /** id; a, b: the terms of its next loans, as bytes */
  TERMS: 9,
  /** id; a: the received bytes that are consumed; b: the epoch */
  LEND: 10,
  /** The reads that wait may run now, or must return. */
  RETRY: 11,
  /** a, b: the quorum of the next mandates, as bytes */
  QUORUM: 12,
  /** id: a link or a peer's connection, which the reader may use; a: the node at its other end */
  ENTRUST: 13,
  /** id. UNACKNOWLEDGED answers it. */
  ASK_UNACKNOWLEDGED: 14,
} as const;

/** The caller numbers dialled connections from here. The poller numbers accepted ones. */
export const DIALLED_IDS = 2 ** 40;

export const ROW_NUMBERS = 4;

export const LISTENER = { CLIENTS: 0, PEERS: 1 } as const;
export type Listener = (typeof LISTENER)[keyof typeof LISTENER];

/** What `stats` writes, in this order. */
export const STAT = {
  CONNECTIONS: 0,
  ACCEPTED: 1,
  REFUSED: 2,
  ACCEPT_PAUSES: 3,
  QUEUES_OVERFLOWED: 4,
  DATAGRAMS_SENT: 5,
  DATAGRAMS_DROPPED: 6,
} as const;
export const STAT_COUNT = 7;

export const RECORDS_MAX = 8192;
export const ORDERS_MAX = 4096;
/** Read in one wake-up, at most. */
export const IN_BYTES = 2 * MIB;
/** Sent in one exchange, at most; a turn may take several. */
export const OUT_BYTES = MIB;

const LINK_KEEP_ALIVE_SECONDS = 10;
/** Fits the replies to a full pipeline of medium requests. The node's own limit is lower. */
const QUEUE_BYTES_MAX = 1024 * MIB;

/** The poller's configuration. native/net/net.h describes each field. */
export const pollerConfig = (silentMs: number, lingerMs: number): Float64Array =>
  Float64Array.of(
    silentMs,
    lingerMs,
    100, // accept pause
    SOCKETS_MAX,
    64, // accepts per wake-up
    128 * KIB, // bytes read per connection and wake-up
    QUEUE_BYTES_MAX,
    Math.min(64 * KIB, KEPT_FRAME_BYTES_MAX), // client frames that are held back until whole
    LONG_PAYLOAD_BYTES_MAX,
    256 * KIB, // the same for peer frames
    PEER_FRAME_BYTES_MAX,
    PEER_VERSION,
    KEEP_ALIVE_MS / 1000,
    LINK_KEEP_ALIVE_SECONDS,
    512, // TLS handshakes under way
    HANDSHAKE_WITHIN_MS,
    4, // milliseconds of handshakes per wake-up
  );

/** A poller's handle, valid until `close`. */
export type PollerHandle = { readonly brand: 'poller' };

export interface NetBinding {
  open(
    config: Float64Array,
    records: Float64Array,
    inBytes: Uint8Array,
    orders: Float64Array,
    outBytes: Uint8Array,
    onBatch: (records: number) => void,
    isThreaded: boolean,
  ): PollerHandle | number;
  close(poller: PollerHandle): void;
  /** Accepts from now on. */
  start(poller: PollerHandle): void;
  /** Returns the port. */
  openListener(
    poller: PollerHandle,
    listener: Listener,
    ip: string,
    port: number,
    mayBePeer: boolean,
  ): number;
  closeListener(poller: PollerHandle, listener: Listener): void;
  isListenerOpen(poller: PollerHandle, listener: Listener): boolean;
  /** Returns the port. */
  openGossip(poller: PollerHandle, ip: string, port: number): number;
  closeGossip(poller: PollerHandle): void;
  isGossipOpen(poller: PollerHandle): boolean;
  setTarget(poller: PollerHandle, target: number, ip: string, port: number): number;
  /** New connections may use TLS, with these settings. Returns why they are unusable, or ''. */
  setTls(poller: PollerHandle, settings: NativeTlsSettings): string;
  /** Connections can be lent from now on. reader.ts describes `shared`. Call it at most once. */
  openReader(poller: PollerHandle, shared: Float64Array): void;
  /** Returns once the reader has left the gate, which must be closed. */
  awaitReader(poller: PollerHandle): void;
  takeReadCounts(poller: PollerHandle): ArrayBuffer;
  /** False: the thread has died, and all I/O has stopped. */
  isUp(poller: PollerHandle): boolean;
  /** Executes the first `orders` rows. Returns the number of records. */
  exchange(poller: PollerHandle, orders: number): number;
  /** Frees the records and their bytes. Returns the number of new records. */
  release(poller: PollerHandle): number;
  /** Closes listeners, gossip and connections. `flush` sends queued bytes first. */
  shutDown(poller: PollerHandle, flush: boolean): void;
  stats(poller: PollerHandle, into: Float64Array): void;
}
