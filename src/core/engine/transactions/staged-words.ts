/**
 * Puts the staged words of a request in place of their stand-ins (commands/pieces.ts).
 *
 * 1. No command runs unless every part has exactly the length that the request names.
 * 2. The words of the shared part are copied, together with the request's other words, into one buffer. The request
 *    removes that part, so the quota need not hold those bytes twice.
 * 3. A word that is only stored as a string stays in its blocks, and the key takes those over.
 */
import { getU32BE } from '../../../base/bytes.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { lengthOfBlocks, readBlocks, stepBytesOf } from '../../commands/cells/blocks.ts';
import { ASKS } from '../../commands/payload.ts';
import { IS_STRING, partName, SHARED_PART, STAGED_WORD, UPLOAD } from '../../commands/pieces.ts';
import { TX_FLAG } from '../../transaction.ts';
import type { TxReader } from '../../transaction-reader.ts';
import { CATALOG } from '../../types.ts';
import type { Draft } from './draft.ts';
import type { DraftKey } from './draft-key.ts';
import type { ListReader } from './payload-reader.ts';
import type { Staged } from './progress.ts';

export function findPart(draft: Draft, upload: Uint8Array, part: number): DraftKey {
  const name = partName(upload, part);
  return draft.find(name, 0, name.length, CATALOG);
}

export class StagedWords implements Staged {
  /** The words of all commands, back to back. A string that stays in its blocks has one byte here. */
  buffer: Uint8Array = new Uint8Array(0);
  /** What the shared part has counted towards the quota. */
  freedBytes = 0;
  /** The parts of rule 3, by the offset of that byte. */
  readonly #strings = new Map<number, DraftKey>();
  readonly #draft: Draft;
  /** The key of the condition STAGED. */
  readonly #key: Uint8Array;
  #gathering: Job<boolean> | null = null;
  #isGathered = false;
  /** The next command, the next staged word in `#key`, and the next offset in `buffer`. */
  #command = 0;
  #keyAt: number = UPLOAD.BYTES;
  #at = 0;

  constructor(draft: Draft, key: Uint8Array) {
    this.#draft = draft;
    this.#key = key;
  }

  /** The strings of a native transaction, whose reader stands at its start. Null: rule 1 refuses it. */
  static ofSteps(draft: Draft, step: TxReader): StagedWords | null {
    const staged = new StagedWords(draft, step.bytes);
    staged.buffer = step.bytes;
    while (step.next()) {
      if (step.flags !== TX_FLAG.STAGED) continue;
      const upload = step.bytes.subarray(step.valueAt);
      const length = getU32BE(upload, UPLOAD.BYTES) - IS_STRING;
      const part = staged.#part(upload[UPLOAD.LAST_PART]!, length, upload);
      if (part === null) return null;
      staged.#strings.set(step.valueAt, part);
    }
    return staged;
  }

  /** Call it until it has not paused. `list` stands before its first command. */
  gather(list: ListReader): 'done' | 'paused' | 'missing' {
    if (this.#isGathered) return 'done';
    this.#gathering ??= this.#gather(list.fork());
    const { done, value } = this.#gathering.next();
    if (done !== true) return 'paused';
    this.#isGathered = value;
    [this.#command, this.#keyAt, this.#at] = [0, UPLOAD.BYTES, 0];
    return value ? 'done' : 'missing';
  }

  /** Points the words of the next command at `buffer`. */
  replace(args: Arguments): void {
    const { at, bytes, count } = args;
    for (let word = 0; word < count; word++) {
      const length = this.#takeLength(word) ?? bytes[word]!;
      at[word] = this.#at;
      bytes[word] = length >= IS_STRING ? 1 : length;
      this.#at += bytes[word]!;
    }
    args.use(this.buffer);
    this.#command++;
  }

  /** The part that has the value of a step, or null if the value is in `source` itself. */
  stringAt(source: Uint8Array, at: number, bytes: number): DraftKey | null {
    return source === this.buffer && bytes > 0 ? (this.#strings.get(at) ?? null) : null;
  }

  /** Removes the strings that no key has taken over, because a condition of their command has failed. */
  removeRest(): void {
    for (const part of this.#strings.values()) if (part.exists) this.#draft.remove(part);
  }

  *#gather(list: ListReader): Job<boolean> {
    const [draft, key, { args }] = [this.#draft, this.#key, list];
    let sharedBytes = 0;
    for (let at: number = UPLOAD.BYTES; at < key.length; at += STAGED_WORD.BYTES) {
      const length = getU32BE(key, at + STAGED_WORD.LENGTH);
      if (length < IS_STRING) sharedBytes += length;
    }
    const shared = sharedBytes === 0 ? null : this.#part(SHARED_PART, sharedBytes);
    if (sharedBytes > 0 && shared === null) return false;
    this.buffer = new Uint8Array(list.bytesLeft + sharedBytes);
    for (let read = 0; this.#command < list.commands; this.#command++) {
      list.nextCommand(ASKS.ANY);
      for (let word = 0; word < args.count; word++) {
        const length = this.#takeLength(word);
        if (length === null) this.#append(args.view(word));
        else if (length >= IS_STRING) {
          const part = this.#part(this.#strings.size + 1, length - IS_STRING);
          if (part === null) return false;
          this.#strings.set(this.#at++, part);
        } else {
          for (const end = read + length; read < end;) {
            const to = Math.min(end, read + stepBytesOf(draft.collections.of(shared!)));
            this.#append(this.#read(shared!, read, to));
            read = to;
            if (draft.budget.isSpent) yield;
          }
        }
        if (draft.budget.isSpent) yield;
      }
    }
    this.freedBytes = shared?.logicalBytes ?? 0;
    if (shared !== null) draft.remove(shared);
    return this.#keyAt === key.length;
  }

  /** The copy is bounded by the request's own limit, so it does not count as data that the request writes. */
  #read(part: DraftKey, from: number, to: number): Uint8Array {
    const draft = this.#draft;
    const { workBytes } = draft;
    const bytes = readBlocks(draft.collections.of(part), from, to);
    draft.workBytes = workBytes;
    return bytes;
  }

  #append(bytes: Uint8Array): void {
    this.buffer.set(bytes, this.#at);
    this.#at += bytes.length;
    this.#draft.budget.spent += WORK.CELL + bytes.length;
  }

  /** Null: the part is missing, or has another length. */
  #part(number: number, length: number, upload = this.#key): DraftKey | null {
    const part = findPart(this.#draft, upload, number);
    return part.exists && lengthOfBlocks(this.#draft.collections.of(part)) === length ? part : null;
  }

  /** The length field of this word of the current command, or null if the word is not staged. */
  #takeLength(word: number): number | null {
    const [key, at] = [this.#key, this.#keyAt];
    const isOfCommand = at < key.length && getU32BE(key, at) === this.#command;
    if (!isOfCommand || getU32BE(key, at + STAGED_WORD.WORD) !== word) return null;
    this.#keyAt += STAGED_WORD.BYTES;
    return getU32BE(key, at + STAGED_WORD.LENGTH);
  }
}
