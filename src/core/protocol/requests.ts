/**
 * The machine's outbox: the requests of all connections, one row each, in typed arrays.
 *
 * 1. A row is a command (operation > 0, encoded as in core/command.ts at `at` in `commands`), a
 *    request that the node answers itself (operation 0, payload at `at`), or an error (`error` is
 *    set). Error rows stay among the others, so that replies keep their order.
 * 2. Rows, commands and peer frames are valid until `clear`. A buffer grown for large commands is
 *    freed after a much smaller turn. Without such turns, a warm node allocates nothing here.
 * 3. The caller answers the rows before it handles `closes`.
 */

import { getU64BE, putU32 } from '../../base/bytes.ts';
import { Copier } from '../../base/copier.ts';
import { copyBytes } from '../../base/copy.ts';
import type { ErrorCode } from '../../base/errors.ts';
import { clearList, grown } from '../../base/lists.ts';
import { WORK } from '../budget/budget.ts';
import {
  COMMAND_FLAG,
  commandSize,
  DATABASE_AT,
  FLAGS_AT,
  MAY_STREAM_AT,
  newCommandView,
  readCommand,
  writeCommandHead,
  writePlainCommandHead,
} from '../command.ts';
import type { Arguments } from '../commands/arguments.ts';
import { LoneWriter } from '../commands/payload.ts';
import type { Reply } from '../commands/replies.ts';
import { RespWriter } from '../commands/writer.ts';
import { EXPECT_ABSENT, type Frame, newFrame } from './frame.ts';
import type { CallEvent } from './grpc/call.ts';
import { Deadlines } from './http/deadlines.ts';
import { MESSAGE_BYTES_MAX } from './http/limits.ts';
import type { HttpState } from './http/state.ts';
import { AccessControl, type Login } from './logins.ts';
import { Activity } from './resp/activity/activity.ts';
import { COUNTED } from './resp/activity/counts.ts';
import type { Trace } from './resp/activity/slow-log.ts';
import { Cursors } from './resp/cursors.ts';
import { type Clients, NO_CLIENTS, NO_SERVER, type Server } from './resp/server.ts';
import { Call } from './resp/state.ts';
import { isCommandName } from './resp/table.ts';
import { commandRow, FIELD, FLAG, REQUEST } from './wire.ts';

const ROWS_FIRST = 256;
const COMMAND_BYTES_FIRST = 64 * 1024;
/** A command buffer up to this size is always reused. */
const COMMAND_BYTES_KEPT = 4 * 1024 * 1024;

/** A bit of a row's flags: it is a lone read with the trait `isPostponable`. The node sets it. */
export const POSTPONABLE = 256;
/** A bit of a row's flags: it is a lone pop or script that gets a ticket, and does not wait. */
export const MAY_HOLD = 512;

export class RequestLane {
  count = 0;
  readonly connection: number[] = [];
  seq = new Uint32Array(ROWS_FIRST);
  /** The request's command byte, which selects the reply format. */
  command = new Uint8Array(ROWS_FIRST);
  /** FLAG bits, including those negotiated by HELLO, POSTPONABLE and MAY_HOLD. */
  flags = new Uint16Array(ROWS_FIRST);
  operation = new Uint8Array(ROWS_FIRST);
  readonly error: (ErrorCode | null)[] = [];
  /** Only for a RESP request, or a CALL that the node answers or amends: how to write its reply. */
  readonly reply: (Reply | null)[] = [];
  /** Only for a RESP request: see resp/activity/activity.ts. */
  tag = new Uint16Array(ROWS_FIRST);
  /** Valid only if the request's tag has TRACED. */
  readonly trace: (Trace | null)[] = new Array(ROWS_FIRST).fill(null);
  /** The offset and length of the row's command or payload in `commands`. */
  at = new Uint32Array(ROWS_FIRST);
  bytes = new Uint32Array(ROWS_FIRST);
  /** With several groups: the one that owns the request's keys, if the node has noted it, or 0. */
  group = new Uint8Array(ROWS_FIRST);
  commands = new Uint8Array(COMMAND_BYTES_FIRST);
  commandBytes = 0;
  readonly lone = new LoneWriter();
  #commandsView = new DataView(this.commands.buffer);
  readonly #view = newCommandView();
  readonly #copier = new Copier();

  clear(): void {
    const { commandBytes, commands } = this;
    if (this.count + commandBytes === 0) return;
    this.count = 0;
    this.commandBytes = 0;
    this.#copier.release();
    this.lone.release();
    const isTooLarge = commands.length > Math.max(COMMAND_BYTES_KEPT, 4 * commandBytes);
    if (isTooLarge && commandBytes > 0) this.#use(new Uint8Array(COMMAND_BYTES_FIRST));
  }

  #use(commands: Uint8Array<ArrayBuffer>): void {
    this.commands = commands;
    this.#commandsView = new DataView(commands.buffer);
  }

  /** Adds a row for a complete, valid frame. The value of a plain command may lie in other bytes than its key. */
  push(connection: number, frame: Frame, valueSource = frame.source): void {
    const row = commandRow(frame.command)!;
    const index = this.#newRow(connection, frame);
    this.operation[index] = row.operation;
    if (row.operation === 0) this.#appendPayload(index, frame);
    else if ((row.fields & FIELD.EXPECTED) !== 0 || (frame.flags & FLAG.SESSION) !== 0) {
      this.#appendCommand(index, frame);
    } else this.#appendPlain(index, frame, valueSource);
  }

  /** Adds a row for a CALL or READ_CALL of these words, as `lone` encodes them. It may have an author. */
  pushWords(connection: number, frame: Frame, args: Arguments, author: Uint8Array | null): void {
    const index = this.#newRow(connection, frame);
    const { operation } = commandRow(frame.command)!;
    const valueBytes = this.lone.sizeOf(args);
    const keyBytes = author === null ? 0 : author.length;
    const size = commandSize(0, keyBytes, valueBytes);
    const at = this.#reserve(size);
    const to = writePlainCommandHead(this.#commandsView, at, operation, keyBytes, valueBytes);
    if (keyBytes > 0) {
      this.commands[at + FLAGS_AT] = COMMAND_FLAG.AUTHOR;
      this.commands.set(author!, to);
    }
    this.lone.write(this.commands, this.#commandsView, to + keyBytes, args);
    this.operation[index] = operation;
    this.bytes[index] = size;
  }

  /** Lets the last row's read be streamed, unless it was refused. */
  mayStreamLast(): void {
    const row = this.count - 1;
    if (this.operation[row] !== 0) this.commands[this.at[row]! + MAY_STREAM_AT] = 1;
  }

  /** Gives the last row's command an author. */
  signLast(author: Uint8Array): void {
    const row = this.count - 1;
    const at = this.at[row]!;
    const view = this.#view;
    readCommand(this.commands, at, this.commandBytes, view);
    const { keyAt, valueAt, valueBytes } = view;
    view.flags |= COMMAND_FLAG.AUTHOR;
    view.keyBytes = author.length;
    this.#reserve(commandSize(view.flags, author.length, valueBytes) - view.size);
    this.commands.copyWithin(keyAt + author.length, valueAt, valueAt + valueBytes);
    writeCommandHead(this.commands, at, view);
    this.commands.set(author, keyAt);
    this.bytes[row] = view.size;
  }

  /** Adds an error row. Uses only the frame's header. */
  pushError(connection: number, frame: Frame, error: ErrorCode): void {
    this.error[this.#newRow(connection, frame)] = error;
  }

  /** Adds a row for a CALL that the node answers. */
  pushLocal(connection: number, frame: Frame, reply: Reply): void {
    const index = this.#newRow(connection, frame);
    this.reply[index] = reply;
    this.#appendPayload(index, frame);
  }

  /** Sets the reply of the last row. */
  setReply(reply: Reply): void {
    this.reply[this.count - 1] = reply;
  }

  /** Returns the row's reply and forgets it, because it may keep much memory alive. */
  takeReply(row: number): Reply | null {
    const reply = this.reply[row]!;
    this.reply[row] = null;
    return reply;
  }

  takeTrace(row: number): Trace | null {
    const trace = this.trace[row]!;
    this.trace[row] = null;
    return trace;
  }

  #newRow(connection: number, frame: Frame): number {
    if (this.count === this.seq.length) this.#growRows();
    const index = this.count++;
    this.connection[index] = connection;
    this.seq[index] = frame.seq;
    this.command[index] = frame.command;
    this.flags[index] = frame.flags;
    this.operation[index] = 0;
    this.error[index] = null;
    this.reply[index] = null;
    this.at[index] = this.commandBytes;
    this.bytes[index] = 0;
    this.group[index] = 0;
    return index;
  }

  #appendPayload(index: number, frame: Frame): void {
    const at = this.#reserve(frame.valueBytes);
    copyBytes(this.commands, at, frame.source, frame.valueAt, frame.valueBytes);
    this.bytes[index] = frame.valueBytes;
  }

  /** The fast path of #appendCommand, for a command with only a key and a value. */
  #appendPlain(index: number, frame: Frame, valueSource: Uint8Array): void {
    const { source, keyAt, keyBytes, valueAt, valueBytes } = frame;
    const size = commandSize(0, keyBytes, valueBytes);
    const at = this.#reserve(size);
    const { commands } = this;
    const operation = this.operation[index]!;
    const to = writePlainCommandHead(this.#commandsView, at, operation, keyBytes, valueBytes);
    commands[at + DATABASE_AT] = frame.database;
    this.#copier.copy(commands, to, source, keyAt, keyBytes);
    if (valueBytes > 0)
      this.#copier.copy(commands, to + keyBytes, valueSource, valueAt, valueBytes);
    this.bytes[index] = size;
  }

  #appendCommand(index: number, frame: Frame): void {
    const view = this.#view;
    const swap = (commandRow(frame.command)!.fields & FIELD.EXPECTED) !== 0;
    const session = (frame.flags & FLAG.SESSION) !== 0;
    view.operation = this.operation[index]!;
    view.flags = session ? COMMAND_FLAG.SESSION : 0;
    view.database = frame.database;
    if (session) {
      view.session = getU64BE(frame.source, frame.sessionAt);
      view.sequence = getU64BE(frame.source, frame.sessionAt + 8);
      view.lowestUnacknowledged = getU64BE(frame.source, frame.sessionAt + 16);
    }
    view.keyBytes = frame.keyBytes;
    view.valueBytes = frame.valueBytes + (swap ? expectedPartBytes(frame) : 0);
    const size = commandSize(view.flags, view.keyBytes, view.valueBytes);
    const at = this.#reserve(size);
    writeCommandHead(this.commands, at, view);
    copyBytes(this.commands, view.keyAt, frame.source, frame.keyAt, frame.keyBytes);
    const valueAt = swap ? this.#appendExpected(view.valueAt, frame) : view.valueAt;
    copyBytes(this.commands, valueAt, frame.source, frame.valueAt, frame.valueBytes);
    this.bytes[index] = size;
  }

  /** Writes a swap's expected value (core/command.ts). Returns the offset for the new value. */
  #appendExpected(at: number, frame: Frame): number {
    // As a u32, -1 becomes ABSENT.
    putU32(this.commands, at, frame.expectedBytes);
    if (frame.expectedBytes === EXPECT_ABSENT) return at + 4;
    copyBytes(this.commands, at + 4, frame.source, frame.expectedAt, frame.expectedBytes);
    return at + 4 + frame.expectedBytes;
  }

  #reserve(bytes: number): number {
    const at = this.commandBytes;
    this.commandBytes += bytes;
    if (this.commandBytes > this.commands.length) {
      const commands = new Uint8Array(Math.max(this.commandBytes, this.commands.length * 2));
      commands.set(this.commands.subarray(0, at));
      this.#use(commands);
    }
    return at;
  }

  #growRows(): void {
    const size = this.seq.length * 2;
    this.seq = grown(this.seq, new Uint32Array(size));
    this.command = grown(this.command, new Uint8Array(size));
    this.flags = grown(this.flags, new Uint16Array(size));
    this.operation = grown(this.operation, new Uint8Array(size));
    this.tag = grown(this.tag, new Uint16Array(size));
    while (this.trace.length < size) this.trace.push(null);
    this.at = grown(this.at, new Uint32Array(size));
    this.bytes = grown(this.bytes, new Uint32Array(size));
    this.group = grown(this.group, new Uint8Array(size));
  }
}

function expectedPartBytes(frame: Frame): number {
  return 4 + Math.max(0, frame.expectedBytes);
}

export interface PeerFrame {
  readonly connection: number;
  /** A whole frame, not yet verified: see `readPeerFrame`. */
  readonly bytes: Uint8Array;
}

export interface Close {
  readonly connection: number;
  readonly reason: ErrorCode;
  /** The client has sent QUIT. */
  readonly isAsked: boolean;
}

export type Estimate = (requests: RequestLane, row: number, call: Call) => number;

export class ProtocolOut {
  readonly requests = new RequestLane();
  readonly peerFrames: PeerFrame[] = [];
  readonly closes: Close[] = [];
  /** What has happened to calls of etcd's API. `clear` leaves them: their reader removes them. */
  readonly calls: CallEvent[] = [];
  callBytesSent = 0;
  messageBytesMax = MESSAGE_BYTES_MAX;
  /** HTTP connections that have something to send. `clear` leaves them too. */
  readonly ready: HttpState[] = [];
  readonly deadlines = new Deadlines();
  /** Scratch space for the frame or RESP command being parsed. Private to the machine. */
  readonly frame = newFrame();
  readonly call: Call;
  /** Scratch space for resp/receivers.ts. */
  readonly rewritten = new RespWriter();
  /** Work that the connection may still ask for (core/budget/budget.ts), and what a request costs. */
  credit = Number.POSITIVE_INFINITY;
  estimate: Estimate = () => 0;
  #chargedRows = 0;

  constructor(server: Server = NO_SERVER, clients: Clients = NO_CLIENTS) {
    const activity = new Activity(clients);
    const accessControl = new AccessControl({
      level: () => server.offeredLevel(),
      has: isCommandName,
    });
    this.call = new Call({
      server,
      activity,
      accessControl,
      ignoredSettings: new Map(),
      cursors: new Cursors(),
    });
  }

  takesClients(): boolean {
    return !this.call.server.status().isCutOff;
  }

  /** Adds and charges the row of a PIECES ADD (upload.ts). It counts as no command of its client. */
  pushPiece(connection: number, args: Arguments, reply: Reply, flags: number): void {
    const { frame, requests } = this;
    frame.command = REQUEST.CALL;
    frame.flags = flags;
    requests.pushWords(connection, frame, args, null);
    requests.setReply(reply);
    requests.tag[requests.count - 1] = COUNTED.NONE;
    this.charge();
  }

  /** Call it after each request, and after other input that was consumed. */
  charge(): void {
    const { requests } = this;
    const isRequest = requests.count > this.#chargedRows;
    this.credit -= isRequest ? this.estimate(requests, requests.count - 1, this.call) : WORK.KEY;
    this.call.lone = null;
    this.#chargedRows = requests.count;
  }

  clear(): void {
    this.#chargedRows = 0;
    this.requests.clear();
    clearList(this.peerFrames);
    clearList(this.closes);
  }
}

/** Gives the last row its author, unless it was refused. */
export function signLast({ requests, call }: ProtocolOut, login: Login): void {
  const isCommand = requests.operation[requests.count - 1] !== 0;
  if (!isCommand) return;
  const author = call.accessControl.authors.unique(login);
  if (author.length > 0) requests.signLast(author);
}
