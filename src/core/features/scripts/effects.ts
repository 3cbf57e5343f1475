/**
 * The effects of an entry's scripts, as bytes. A replica that has them need not run Lua (ADR 0029).
 *
 * The effects of one script are the commands that it must repeat, and its reply. Those of an entry lie
 * back to back, in the order of the scripts. Integers are little-endian.
 *
 *    0  u32 bytes of this script's effects       a command:
 *    4  u32 offset of its words in the entry       u16 words × 2, plus 1 if it replies in RESP3
 *    8  u32 fuel that it has used                  u16 bytes of each word
 *   12  u32 bytes of its reply                     the words
 *   16  commands, then the reply
 */
import { getU16, getU32, putU16, putU32 } from '../../../base/bytes.ts';
import { copyBytes, equalRanges } from '../../../base/copy.ts';
import { WORK } from '../../budget/budget.ts';
import { Arguments } from '../../commands/arguments.ts';
import type { RespWriter } from '../../commands/writer.ts';

const FIELD = { BYTES: 0, PLACE: 4, FUEL: 8, REPLY_BYTES: 12 } as const;
const HEAD_BYTES = 16;
/** So every count and length in a command fits its 16 bits. */
const SCRIPT_BYTES_MAX = 0xffff;
export const ENTRY_EFFECTS_BYTES_MAX = 256 * 1024;
/** Sending a byte costs about this much work. A script that did less for each byte is cheaper to run. */
const WORK_PER_SENT_BYTE = 16;
/** `copyBytes` allocates nothing for a piece of this size. */
const PIECE_BYTES = 64;
const NONE: Uint8Array = new Uint8Array(0);

export class EffectsWriter {
  /** The first `used` bytes are the effects of the scripts that have ended. */
  bytes = NONE;
  used = 0;
  /** Where the running script's next command goes, and how far its effects may reach. */
  #at = 0;
  #limit = 0;

  begin(): void {
    if (this.bytes === NONE) this.bytes = new Uint8Array(ENTRY_EFFECTS_BYTES_MAX);
    this.#at = this.used + HEAD_BYTES;
    this.#limit = Math.min(this.used + SCRIPT_BYTES_MAX, ENTRY_EFFECTS_BYTES_MAX);
  }

  /** The running script gets no effects. */
  cancel(): void {
    this.#limit = 0;
  }

  /**
   * Adds the head of a command whose words have `size` bytes. Returns the offset in `bytes` at which the
   * caller must put the words, or -1 if the script gets no effects. They stay there until the next script.
   */
  addCommand({ count, bytes: lengths }: Arguments, size: number, isResp3: boolean): number {
    const { bytes } = this;
    const at = this.#at;
    const wordsAt = at + 2 + 2 * count;
    if (wordsAt + size > this.#limit) {
      this.cancel();
      return -1;
    }
    putU16(bytes, at, 2 * count + Number(isResp3));
    for (let word = 0; word < count; word++) putU16(bytes, at + 2 + 2 * word, lengths[word]!);
    this.#at = wordsAt + size;
    return wordsAt;
  }

  /** The script's reply is what `out` has from `mark` on. Keeps its effects if they fit and pay. */
  end(place: number, fuel: number, { arena }: RespWriter, mark: number): void {
    const { bytes, used } = this;
    const replyBytes = arena.pendingBytes - mark;
    const end = this.#at + replyBytes;
    if (end > this.#limit || WORK_PER_SENT_BYTE * (end - used) > WORK.FUEL * fuel) return;
    putU32(bytes, used + FIELD.BYTES, end - used);
    putU32(bytes, used + FIELD.PLACE, place);
    putU32(bytes, used + FIELD.FUEL, fuel);
    putU32(bytes, used + FIELD.REPLY_BYTES, replyBytes);
    for (let done = 0; done < replyBytes; done += PIECE_BYTES) {
      const length = Math.min(PIECE_BYTES, replyBytes - done);
      copyBytes(bytes, this.#at + done, arena.bytes, arena.start + mark + done, length);
    }
    this.used = end;
  }
}

export class EffectsReader {
  /** Of the command that `nextCommand` has read. */
  isResp3 = false;
  #bytes = NONE;
  /** The current script's effects, its next command, and its reply. */
  #start = 0;
  #at = 0;
  #replyAt = 0;

  /** The bytes must be well-formed, and must not change while their entry runs. */
  open(bytes: Uint8Array): void {
    this.#bytes = bytes;
    this.#start = 0;
  }

  close(): void {
    this.open(NONE);
  }

  /** Moves on to the script whose words lie at this offset of the entry. False: it has no effects here. */
  seek(place: number): boolean {
    const bytes = this.#bytes;
    for (let start = this.#start; start < bytes.length; start += getU32(bytes, start)) {
      const found = getU32(bytes, start + FIELD.PLACE);
      if (found < place) continue;
      this.#start = start;
      this.#at = start + HEAD_BYTES;
      this.#replyAt = start + getU32(bytes, start) - getU32(bytes, start + FIELD.REPLY_BYTES);
      return found === place;
    }
    return false;
  }

  get fuel(): number {
    return getU32(this.#bytes, this.#start + FIELD.FUEL);
  }

  /** Points `args` at the script's next command. False: it has no more. */
  nextCommand(args: Arguments): boolean {
    const bytes = this.#bytes;
    const at = this.#at;
    if (at === this.#replyAt) return false;
    const head = getU16(bytes, at);
    const count = head >>> 1;
    this.isResp3 = (head & 1) === 1;
    args.begin(bytes, count);
    let wordAt = at + 2 + 2 * count;
    for (let word = 0; word < count; word++) {
      const length = getU16(bytes, at + 2 + 2 * word);
      args.push(wordAt, length);
      wordAt += length;
    }
    this.#at = wordAt;
    return true;
  }

  writeReply(out: RespWriter): void {
    out.copy(this.#bytes, this.#replyAt, getU32(this.#bytes, this.#start + FIELD.REPLY_BYTES));
  }

  /** Whether the writer holds exactly the current script's effects. */
  equals({ bytes, used }: EffectsWriter): boolean {
    const start = this.#start;
    return used === getU32(this.#bytes, start) && equalRanges(bytes, 0, this.#bytes, start, used);
  }
}

/** Shows each command of an entry's effects, which must be well-formed. */
export function forEachEffect(bytes: Uint8Array, visit: (args: Arguments) => void): void {
  const [reader, args] = [new EffectsReader(), new Arguments()];
  reader.open(bytes);
  for (let start = 0; start < bytes.length; start += getU32(bytes, start)) {
    const isFound = reader.seek(getU32(bytes, start + FIELD.PLACE));
    while (isFound && reader.nextCommand(args)) visit(args);
  }
}

/** Whether every length in these effects of an entry ends where the next part begins. */
export function areWellFormed(bytes: Uint8Array): boolean {
  for (let start = 0; start < bytes.length; start += getU32(bytes, start)) {
    if (start + HEAD_BYTES > bytes.length) return false;
    const end = start + getU32(bytes, start);
    const replyAt = end - getU32(bytes, start + FIELD.REPLY_BYTES);
    if (end > bytes.length || !areCommands(bytes, start + HEAD_BYTES, replyAt)) return false;
  }
  return true;
}

function areCommands(bytes: Uint8Array, from: number, to: number): boolean {
  let at = from;
  while (at + 2 <= to) {
    const count = getU16(bytes, at) >>> 1;
    const wordsAt = at + 2 + 2 * count;
    if (count === 0 || wordsAt > to) return false;
    let size = 0;
    for (at += 2; at < wordsAt; at += 2) size += getU16(bytes, at);
    at += size;
  }
  return at === to;
}
