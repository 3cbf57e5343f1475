/**
 * A response under construction. A large one is a list of parts, so that it is never copied whole.
 *
 * The length of a nested response takes four bytes whatever its value, which protobuf allows. So it
 * can be filled in after its part is closed.
 */
import { copyBytes } from '../../../base/copy.ts';
import { clearList } from '../../../base/lists.ts';
import { type ProtoWriter, varintBytes } from '../../etcd/protobuf.ts';
import type { EtcdSpace } from './space.ts';
import type { Version } from './version.ts';

/** Four bytes hold a length below 2^28. This leaves room for the header. */
export const READ_REPLY_BYTES_MAX = 256 * 1024 * 1024 - 1024;
/** Every replica builds the reply of a write, and a leader may forward it. */
export const WRITE_REPLY_BYTES_MAX = 8 * 1024 * 1024;

const TAG_BYTES = 1;
const LENGTH_BYTES = 4;
const PART_BYTES = 256 * 1024;
/** Parts below this size share their memory. */
const SHARED_BYTES_MAX = 16 * 1024;
const HEADER = 1;
const HEADER_REVISION = 3;

/** The versions that a reply has measured instead of collecting them. */
export interface Unsent {
  readonly firstKey: Uint8Array;
  /** The address of the last version. */
  lastRevision: number;
  lastPosition: number;
  bytes: number;
}

export class Reply {
  readonly writer: ProtoWriter;
  readonly bytesMax: number;
  /** Whether the reply has exceeded `bytesMax`, and holds nothing of use. */
  isOver = false;
  parts: Uint8Array[] = [];
  /** From this size on, versions are only measured. */
  readonly #collectedBytesMax: number;
  unsent: Unsent | null = null;
  /** The bytes in `parts`. */
  #closedBytes = 0;
  readonly #space: EtcdSpace;

  constructor(space: EtcdSpace, bytesMax: number, collectedBytesMax = bytesMax + 1) {
    this.#collectedBytesMax = collectedBytesMax;
    this.#space = space;
    this.writer = space.replyWriter.clear();
    this.bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#closedBytes + this.writer.used;
  }

  addVersion(field: number, version: Version, isBare = false): void {
    if (this.isOver) return;
    if (this.bytes >= this.#collectedBytesMax && this.bytes <= this.bytesMax)
      this.#measure(version, isBare);
    else {
      version.write(this.writer, field, isBare);
      this.check();
    }
  }

  #measure(version: Version, isBare: boolean): void {
    const bytes = (isBare ? version.bareEnd : version.end) - version.at;
    this.unsent ??= {
      firstKey: new Uint8Array(version.key()),
      lastRevision: 0,
      lastPosition: 0,
      bytes: 0,
    };
    this.unsent.lastRevision = version.revision;
    this.unsent.lastPosition = version.position;
    this.unsent.bytes += TAG_BYTES + varintBytes(bytes) + bytes;
  }

  /** Enforces the limit, and closes a full part. Call it after adding an element of a list to `writer`. */
  check(): void {
    if (this.bytes > this.bytesMax) this.giveUp();
    else if (this.writer.used >= PART_BYTES) this.closePart();
  }

  giveUp(): void {
    this.isOver = true;
    this.writer.clear();
    clearList(this.parts);
  }

  /** The header of a nested response has only the revision. */
  addHeader(revision: number): void {
    const start = this.writer.begin(HEADER);
    this.writer.int(HEADER_REVISION, revision);
    this.writer.end(start);
  }

  /** Starts a nested message. Pass the result to `end`. */
  begin(field: number): number {
    this.writer.head(field, 0);
    this.writer.reserve(LENGTH_BYTES - 1);
    return this.bytes;
  }

  end(start: number): void {
    if (this.bytes > this.bytesMax) this.giveUp();
    if (this.isOver) return;
    const length = this.bytes - start;
    let bytes: Uint8Array = this.writer.bytes;
    let at = start - LENGTH_BYTES - this.#closedBytes;
    for (let part = this.parts.length - 1; at < 0; part--) {
      bytes = this.parts[part]!;
      at += bytes.length;
    }
    bytes[at] = length | 0x80;
    bytes[at + 1] = (length >>> 7) | 0x80;
    bytes[at + 2] = (length >>> 14) | 0x80;
    bytes[at + 3] = length >>> 21;
  }

  /** Empties `writer`, which all replies share. */
  closePart(): void {
    const { writer } = this;
    const { used } = writer;
    if (used === 0) return;
    this.parts.push(used < SHARED_BYTES_MAX ? this.#sharedCopy() : writer.copy());
    this.#closedBytes += used;
    this.#space.budget.spent += used;
    writer.clear();
  }

  /** Removes and returns the closed parts. No nested message may be open. */
  takeParts(): Uint8Array[] {
    const { parts } = this;
    this.parts = [];
    this.#closedBytes = 0;
    return parts;
  }

  #sharedCopy(): Uint8Array {
    const arena = this.#space.smallReplies;
    const { bytes, used } = this.writer;
    const at = arena.reserve(used);
    copyBytes(arena.bytes, at, bytes, 0, used);
    return arena.take();
  }
}
