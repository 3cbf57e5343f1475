/**
 * Sends the long words of one request to its group while they arrive (ADR 0132).
 *
 * 1. Each piece is a row of its connection, like a pipelined write whose reply nobody gets. So pieces keep their
 *    order, survive a change of the leader as such writes do, and use up the connection's credit.
 * 2. The request does not wait for its pieces. Apply runs it only if it finds them all.
 * 3. After a piece has failed, the others are not sent. The request then fails too, with that cause.
 * 4. What is left of the pieces is removed once the request has ended, or its connection.
 */
import { concatBytes, putU32BE } from '../../base/bytes.ts';
import { type ErrorCode, errorRow, isErrorCode } from '../../base/errors.ts';
import { asciiBytes } from '../../base/text.ts';
import { Arguments } from '../commands/arguments.ts';
import { isRetriedByClients } from '../commands/failures.ts';
import {
  CONDITION_KIND,
  type CommandList,
  encodeCommandList,
  type ListCondition,
} from '../commands/payload.ts';
import {
  IS_STRING,
  LAST_PART_MAX,
  PIECE_BYTES_MAX,
  SHARED_PART,
  STAGED_WORD,
  UPLOAD,
} from '../commands/pieces.ts';
import type { Reply } from '../commands/replies.ts';
import type { Command } from '../commands/row.ts';
import { appendGather, emptyGather, gatherUpTo, largeBytes, newGather } from './gather.ts';

/** With a low `piece-threshold`, a word still has no more pieces than this, unless each is full. */
const PIECES_PER_WORD = 8;

export interface StringPlace {
  readonly database: number;
  readonly key: Uint8Array;
}

/** What uploads need of their node. */
export interface Stager {
  /** An upload with a new ticket and its idle time, as in commands/pieces.ts. */
  newUpload(): Uint8Array;
  /** The group that runs the command. Null: it has no keys, so the other commands of its transaction decide. */
  groupOf(command: Command<unknown>, args: Arguments, isAlone: boolean): number | null;
  /**
   * Names the limit that a word alone exceeds, if staging it would evict the whole cache in vain. Otherwise null.
   * `string` is null unless the word becomes a key's string.
   */
  exceededLimit(group: number, bytes: number, string: StringPlace | null): string | null;
  /** Sends a payload of commands behind the connection's earlier requests. Nobody gets its result. */
  sendErrand(connection: number, group: number, payload: Uint8Array): void;
}

/** The protocol's outbox, as far as uploads use it. */
export interface PieceOut {
  pushPiece(connection: number, args: Arguments, reply: Reply, flags: number): void;
}

export interface StagedWord {
  /** The word's place in the request. */
  readonly command: number;
  readonly word: number;
  readonly bytes: number;
  /** Its command only stores it as a string. */
  readonly isString: boolean;
  /** Its command is a removal, which a full store must take too. */
  readonly isOfRemoval?: boolean;
}

export class Upload {
  readonly group: number;
  /** The reply of its pieces' rows. It only tells those rows from others. */
  readonly pieceReply: Reply = () => {};
  /** The code with which a piece has failed first. */
  failure: ErrorCode | null = null;
  /** The FLAG bits of its pieces' rows. */
  flags = 0;
  /** The bytes of the words that are no strings. */
  sharedBytes = 0;
  readonly #connection: number;
  readonly #upload: Uint8Array;
  /** The key of the condition STAGED. */
  readonly #key = newGather();
  /** The words of the next PIECES ADD, and their places. */
  readonly #piece = newGather();
  readonly #args = new Arguments();
  #pieceAt = 0;
  #pieceBytes = 0;
  /** Where the next byte belongs. */
  #part = SHARED_PART;
  #offset = 0;
  #subcommand = 'ADD';

  constructor(connection: number, group: number, upload: Uint8Array) {
    this.#connection = connection;
    this.group = group;
    this.#upload = upload;
    appendGather(this.#key, upload);
  }

  get heldBytes(): number {
    return largeBytes(this.#piece) + largeBytes(this.#key);
  }

  /** The bytes that the next piece still lacks. */
  get room(): number {
    return this.#pieceBytes - (this.#piece.used === 0 ? 0 : this.#piece.used - this.#pieceAt);
  }

  get takesString(): boolean {
    return this.#upload[UPLOAD.LAST_PART]! < LAST_PART_MAX;
  }

  /** `threshold` is the setting `piece-threshold`. All bytes of the word must follow before the next one begins. */
  beginWord(out: PieceOut, staged: StagedWord, threshold: number) {
    const { command, word, bytes, isString } = staged;
    this.#subcommand = staged.isOfRemoval === true ? 'EXCEED' : 'ADD';
    if (isString || this.#part !== SHARED_PART) this.#send(out);
    this.#part = isString ? ++this.#upload[UPLOAD.LAST_PART]! : SHARED_PART;
    this.#offset = isString ? 0 : this.sharedBytes;
    if (!isString) this.sharedBytes += bytes;
    const wanted = Math.max(threshold, Math.ceil(bytes / PIECES_PER_WORD));
    if (this.#piece.used === 0) this.#pieceBytes = Math.min(wanted, PIECE_BYTES_MAX);
    const entry = new Uint8Array(STAGED_WORD.BYTES);
    putU32BE(entry, STAGED_WORD.COMMAND, command);
    putU32BE(entry, STAGED_WORD.WORD, word);
    putU32BE(entry, STAGED_WORD.LENGTH, isString ? IS_STRING + bytes : bytes);
    appendGather(this.#key, entry);
  }

  /** Takes the word's next bytes, at most `room`. */
  add(out: PieceOut, bytes: Uint8Array): void {
    if (bytes.length === 0 || this.failure !== null) return;
    if (this.#piece.used === 0) this.#beginPiece();
    const full = this.#pieceAt + this.#pieceBytes;
    gatherUpTo(this.#piece, full, bytes, 0);
    this.#offset += bytes.length;
    if (this.#piece.used === full) this.#send(out);
  }

  /** Call it after each command. */
  flush(out: PieceOut): void {
    this.#send(out);
    emptyGather(this.#piece);
  }

  /** Makes the request in `list`, which has no commands yet, take the staged words. */
  addTo(list: CommandList): void {
    list.addCondition(this.condition);
  }

  get condition(): ListCondition {
    const key = this.#key.bytes.subarray(0, this.#key.used);
    return { database: 0, kind: CONDITION_KIND.STAGED, revision: 0, key };
  }

  /** The value of a step with the flag STAGED that takes the latest word. */
  stepValue(): Uint8Array {
    const { bytes, used } = this.#key;
    return concatBytes([this.#upload, bytes.subarray(used - 4, used)]);
  }

  drop(stager: Stager): void {
    const words = ['PIECES', 'DROP', `${this.group}`, this.#upload];
    stager.sendErrand(this.#connection, this.group, encodeCommandList([{ words }]));
  }

  #beginPiece(): void {
    const words = ['PIECES', this.#subcommand, this.group, this.#upload, this.#part, this.#offset];
    this.#args.count = 0;
    for (const word of words) {
      const bytes = word instanceof Uint8Array ? word : asciiBytes(`${word}`);
      this.#args.push(this.#piece.used, bytes.length);
      appendGather(this.#piece, bytes);
    }
    this.#pieceAt = this.#piece.used;
  }

  #send(out: PieceOut): void {
    const [piece, args] = [this.#piece, this.#args];
    if (piece.used > 0 && this.failure === null) {
      args.use(piece.bytes);
      args.push(this.#pieceAt, piece.used - this.#pieceAt);
      out.pushPiece(this.#connection, args, this.pieceReply, this.flags);
      args.use(new Uint8Array(0));
    }
    piece.used = 0;
  }
}

/** The uploads of one connection, until their requests are answered. */
export class Uploads {
  readonly #stager: Stager;
  readonly #connection: number;
  readonly #open = new Set<Upload>();
  /** The upload of each row that is a piece, or that ends a request, by the row's reply. */
  readonly #rows = new WeakMap<Reply, Upload>();

  constructor(stager: Stager, connection: number) {
    this.#stager = stager;
    this.#connection = connection;
  }

  begin(group: number, passesFence: boolean): Upload {
    const bytes = this.#stager.newUpload();
    bytes[UPLOAD.PASSES_FENCE] = Number(passesFence);
    const upload = new Upload(this.#connection, group, bytes);
    this.#open.add(upload);
    this.#rows.set(upload.pieceReply, upload);
    return upload;
  }

  /** Returns the reply for the row that ends the upload's request, whether that row runs it or refuses it. */
  end(upload: Upload, reply: Reply): Reply {
    const last: Reply = (out, rows) => reply(out, rows);
    this.#rows.set(last, upload);
    return last;
  }

  /**
   * Call it before a row's reply is written. `error` is its code, or the first word of an error reply. Returns 'piece'
   * if the row gets no reply, or the code that takes the place of its own (rule 3).
   */
  noteAnswer(reply: Reply, error: string | null): ErrorCode | 'piece' | null {
    const upload = this.#rows.get(reply);
    if (upload === undefined) return null;
    if (reply === upload.pieceReply) {
      if (error !== null) upload.failure ??= isErrorCode(error) ? error : 'UNAVAILABLE';
      return 'piece';
    }
    if (this.#open.delete(upload)) upload.drop(this.#stager);
    const cause = error === 'UNAVAILABLE' ? upload.failure : null;
    const isLasting = cause !== null && !isRetriedByClients(cause);
    return isLasting && errorRow(cause).outcome === 'not-applied' ? cause : null;
  }

  close(): void {
    for (const upload of this.#open) upload.drop(this.#stager);
    this.#open.clear();
  }
}
