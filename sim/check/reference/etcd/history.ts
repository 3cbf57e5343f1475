/**
 * Every version that etcd's keys have had. It forgets nothing, so a client's reply can be checked
 * at any later time. Sweeping only marks versions, to tell what the quota counts.
 */
import type { Message } from '../../../../src/core/protocol/grpc/messages.ts';
import { encodeMessage } from '../../../../src/core/protocol/grpc/objects.ts';
import { textIn } from '../commands.ts';

export type KeyValue = Message<'KeyValue'>;

export interface Range {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

export interface Change {
  /** That of a delete has the version 0. */
  readonly kv: KeyValue;
  readonly previous: Change | null;
  readonly bytes: number;
  isSwept: boolean;
}

/** A record's overhead; a version's key and head; a head's tag and address. */
const VERSION_BYTES = 64 + 13 + 13;
const HEAD_BYTES = 64 + 1 + 12;

export const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

export const text = (bytes: Uint8Array): string => textIn(bytes, 0, bytes.length);

export function isIn(key: string, range: Range): boolean {
  const [low, high] = [text(range.key), text(range.rangeEnd)];
  return high === '' ? key === low : key >= low && (high === '\0' || key < high);
}

export class EtcdHistory {
  /** What its versions and heads count towards the quota. */
  bytes = 0;
  /** The changes of each revision. */
  readonly revisions: Change[][] = [[], []];
  readonly #newest = new Map<string, Change>();

  get revision(): number {
    return this.revisions.length - 1;
  }

  /** What would be left after everything is swept. */
  get presentBytes(): number {
    let bytes = 0;
    for (const [key, it] of this.#newest)
      if (it.kv.version > 0) bytes += it.bytes + HEAD_BYTES + key.length;
    return bytes;
  }

  /** In the order of keys. */
  at(revision: number, range: Range): KeyValue[] {
    const keys = [...this.#newest.keys()].filter((key) => isIn(key, range)).sort();
    return keys.flatMap((key) => {
      let change = this.#newest.get(key) ?? null;
      while (change !== null && change.kv.modRevision > revision) change = change.previous;
      return change !== null && change.kv.version > 0 ? [change.kv] : [];
    });
  }

  add(kv: KeyValue): void {
    const previous = this.#newest.get(text(kv.key)) ?? null;
    const bytes = VERSION_BYTES + encodeMessage('KeyValue', kv).length;
    const change = { kv, previous, bytes, isSwept: false };
    this.bytes += bytes + (previous?.isSwept === false ? 0 : HEAD_BYTES + kv.key.length);
    this.#newest.set(text(kv.key), change);
    this.revisions[kv.modRevision] ??= [];
    this.revisions[kv.modRevision]!.push(change);
  }

  /** Forgets all versions but the present ones, and jumps to a higher revision. */
  compactTo(revision: number): void {
    const present = this.at(this.revision, ALL);
    this.#newest.clear();
    this.bytes = 0;
    while (this.revision < revision) this.revisions.push([]);
    for (const kv of present) this.replace(kv);
  }

  /** Sets a key without history. The version 0 removes it. */
  replace(kv: KeyValue): void {
    const key = text(kv.key);
    const bytes = VERSION_BYTES + encodeMessage('KeyValue', kv).length;
    if (kv.version === 0) this.#newest.delete(key);
    else this.#newest.set(key, { kv, previous: null, bytes, isSwept: false });
    this.bytes = this.presentBytes;
  }

  sweep(change: Change): void {
    const { kv, previous } = change;
    for (const freed of [previous, kv.version === 0 ? change : null]) {
      if (freed === null || freed.isSwept) continue;
      freed.isSwept = true;
      this.bytes -= freed.bytes;
      if (this.#newest.get(text(kv.key)) === freed) this.bytes -= HEAD_BYTES + kv.key.length;
    }
  }
}
