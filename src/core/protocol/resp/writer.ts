/**
 * Encodes RESP values. All connections use one writer in turn.
 *
 * Strings have one character for each byte. RESP3 differs only in nulls, maps, sets and text.
 */
import { copyBytes } from '../../../base/copy.ts';
import { Arena } from '../arena.ts';

const CR = 13;
const LF = 10;

/** What the node knows about itself, for INFO, HELLO, TIME and WAIT. */
export interface ServerStatus {
  /** The product's name and version. */
  readonly server: string;
  readonly nodeId: number;
  /** 0: unknown. */
  readonly leaderId: number;
  /** The followers that have synced a write before it is acknowledged. */
  readonly syncedReplicas: number;
  /** The node is starting or stopping, and refuses commands. */
  readonly isLoading: boolean;
  /** The node has no leader, and not just because of an election. */
  readonly isCutOff: boolean;
  readonly wallMs: number;
  readonly uptimeMs: number;
  readonly connections: number;
  readonly connectionsMax: number;
  readonly connectionsRefused: number;
  readonly commands: number;
  /** The next four describe this node's replica, which may lag behind. */
  readonly keys: number;
  readonly expiringKeys: number;
  readonly storeBytes: number;
  readonly quotaBytes: number;
}

export class RespWriter {
  readonly arena = new Arena();
  /** The version of the reply that is being written. */
  isResp3 = false;
  readonly status: () => ServerStatus;

  constructor(status: () => ServerStatus) {
    this.status = status;
  }

  /** Writes `text` as it is. */
  raw(text: string): void {
    const at = this.arena.reserve(text.length);
    const { bytes } = this.arena;
    for (let n = 0; n < text.length; n++) bytes[at + n] = text.charCodeAt(n);
  }

  /** `text` starts with the error's word, such as ERR. */
  error(text: string): void {
    this.raw(`-${text.replace(/[\r\n]/g, ' ')}\r\n`);
  }

  integer(value: number): void {
    if (value >= 0 && value <= 0x7fff_ffff) this.#header(0x3a, value, 0);
    else this.raw(`:${value}\r\n`);
  }

  /** An integer that is already in decimal. */
  digits(source: Uint8Array, from: number, length: number): void {
    const at = this.arena.reserve(length + 3);
    this.arena.bytes[at] = 0x3a;
    this.#line(at + 1, source, from, length);
  }

  bulk(source: Uint8Array, from: number, length: number): void {
    this.#line(this.#header(0x24, length, length + 2), source, from, length);
  }

  /** A bulk string. */
  string(text: string): void {
    this.raw(`$${text.length}\r\n${text}\r\n`);
  }

  /** Text for people, which a RESP3 client shows without escapes. */
  verbatim(text: string): void {
    if (this.isResp3) this.raw(`=${text.length + 4}\r\ntxt:${text}\r\n`);
    else this.string(text);
  }

  null(): void {
    this.raw(this.isResp3 ? '_\r\n' : '$-1\r\n');
  }

  nullArray(): void {
    this.raw(this.isResp3 ? '_\r\n' : '*-1\r\n');
  }

  /** The caller writes the elements after each of these three. */
  array(count: number): void {
    this.#header(0x2a, count, 0);
  }

  set(count: number): void {
    this.#header(this.isResp3 ? 0x7e : 0x2a, count, 0);
  }

  map(pairs: number): void {
    if (this.isResp3) this.#header(0x25, pairs, 0);
    else this.array(2 * pairs);
  }

  /** Writes a line with a natural number, and reserves `more` bytes. Returns their offset. */
  #header(kind: number, number: number, more: number): number {
    let digits = 1;
    for (let rest = number; rest >= 10; rest = (rest / 10) | 0) digits++;
    const at = this.arena.reserve(digits + 3 + more);
    const { bytes } = this.arena;
    bytes[at] = kind;
    for (let place = digits, rest = number; place > 0; place--, rest = (rest / 10) | 0) {
      bytes[at + place] = 0x30 + (rest % 10);
    }
    bytes[at + digits + 1] = CR;
    bytes[at + digits + 2] = LF;
    return at + digits + 3;
  }

  #line(at: number, source: Uint8Array, from: number, length: number): void {
    const { bytes } = this.arena;
    copyBytes(bytes, at, source, from, length);
    bytes[at + length] = CR;
    bytes[at + length + 1] = LF;
  }
}
