/** The protocol of our libraries (docs/internals/protocol/wire.md). */
import { getU32BE, getU64BE } from '../../base/bytes.ts';
import { storeCommand } from '../../core/apply/table.ts';
import { LIST_HEAD_BYTES } from '../../core/commands/payload.ts';
import { ListReader } from '../../core/engine/transactions/payload-reader.ts';
import { FrameWriter } from '../../core/protocol/frame-writer.ts';
import {
  commandRow,
  DATABASE_SHIFT,
  FIELD,
  FLAG,
  FRAME_HEADER_BYTES,
  FRAME_MAGIC,
  isCall,
  LONG_PAYLOAD_BYTES_MAX,
  REPLY,
  REQUEST,
  SESSION_PREFIX_BYTES,
} from '../../core/protocol/wire.ts';
import { RESULT_BYTES, writeFailure } from '../../core/protocol/writer.ts';
import {
  CONDITION,
  EXPIRY,
  isWriting,
  TX,
  TX_COMMAND_BYTES,
  TX_HEAD_BYTES,
} from '../../core/transaction.ts';
import { decodeRows } from '../../core/transaction-objects.ts';
import { isRead, STATUS } from '../../core/types.ts';
import { listText, wordText } from '../story.ts';
import { type Command, type Dialect, NO_BYTES, opaque, type Request } from './dialect.ts';
import {
  commandText,
  controlReply,
  controlWords,
  describeReplies,
  isWrite,
  lockKey,
} from './resp.ts';

/** The byte of HELLO's payload that names the connection's group. */
const HOME_AT = 6;
/** The bytes of a transaction's step before its strings. */
const STEP_HEAD_BYTES = TX_COMMAND_BYTES - 12;

type Summary = Omit<Command, 'refuse'>;

export class FrameDialect implements Dialect {
  readonly isMultiplexed = false;
  home = 0;
  #isBroken = false;
  #lastCommand = 0;

  cut(source: Uint8Array): Request | null {
    if (this.#isBroken) return opaque(source);
    if (source.length < FRAME_HEADER_BYTES) return null;
    const payloadBytes = getU32BE(source, 8);
    this.#isBroken = getU32BE(source, 0) !== FRAME_MAGIC || payloadBytes > LONG_PAYLOAD_BYTES_MAX;
    if (this.#isBroken) return opaque(source);
    if (source.length < FRAME_HEADER_BYTES + payloadBytes) return null;
    return this.#requestOf(source.subarray(0, FRAME_HEADER_BYTES + payloadBytes));
  }

  describe(output: Uint8Array): string {
    const payload = output.subarray(FRAME_HEADER_BYTES, FRAME_HEADER_BYTES + getU32BE(output, 8));
    switch (output[4]) {
      case REPLY.RESULT:
        return this.#resultText(payload);
      case REPLY.FAILURE:
        return `error ${wordText(stringsOf(payload, 8, 1)[0]!)}`;
      case REPLY.ERROR:
        return `error ${wordText(payload.subarray(4))}`;
      case REPLY.VALUE:
        return wordText(payload.subarray(4));
      default:
        return nameIn(REPLY, output[4]!);
    }
  }

  #requestOf(bytes: Uint8Array): Request {
    const head = { command: bytes[4]!, flags: bytes[5]!, seq: getU32BE(bytes, 12) };
    const prefixBytes = (head.flags & FLAG.SESSION) === 0 ? 0 : SESSION_PREFIX_BYTES;
    const payload = bytes.subarray(FRAME_HEADER_BYTES + prefixBytes);
    this.#lastCommand = head.command;
    if (head.command === REQUEST.HELLO) this.home = payload[HOME_AT] ?? 0;
    const words = isCall(head.command) ? controlIn(payload) : null;
    if (words !== null) {
      const reply = (result: Parameters<typeof controlReply>[0]): Uint8Array =>
        resultFrame(head.seq, controlReply(result));
      return { bytes, command: null, control: { words, reply } };
    }
    const summary = summaryOf(head.command, payload, head.flags >> DATABASE_SHIFT);
    const refuse = () => {
      const writer = new FrameWriter(0);
      writeFailure(writer, head, { code: 'OVERLOADED', detail: null });
      return { toClient: writer.take(), toNode: NO_BYTES };
    };
    return { bytes, command: summary && { ...summary, refuse }, control: null };
  }

  #resultText(payload: Uint8Array): string {
    const result = { status: payload[0]!, value: payload.subarray(RESULT_BYTES) };
    const revision = getU64BE(payload, 8);
    const suffix = revision === 0 ? '' : ` (revision ${revision})`;
    if (result.status !== STATUS.VALUE) return nameIn(STATUS, result.status) + suffix;
    if (isCall(this.#lastCommand)) return describeReplies(result.value) + suffix;
    const hasRows = (commandRow(this.#lastCommand)!.fields & FIELD.TRANSACTION) !== 0;
    return listText(hasRows ? decodeRows(result.value) : [result], rowText, '; ') + suffix;
  }
}

const rowText = ({ status, value }: { status: number; value: Uint8Array }): string =>
  status === STATUS.VALUE ? wordText(value) : nameIn(STATUS, status);

const nameIn = (table: Readonly<Record<string, number>>, number: number): string =>
  Object.keys(table).find((name) => table[name] === number) ?? `${number}`;

/** Strings that reach beyond the bytes are cut short. A missing one is empty. */
function stringsOf(bytes: Uint8Array, from: number, count: number): Uint8Array[] {
  let at = from;
  return Array.from({ length: count }, () => {
    const length = at + 4 > bytes.length ? 0 : getU32BE(bytes, at) | 0;
    const start = at + 4;
    // A swap's expected value has the length -1 for "absent".
    at = start + Math.max(0, length);
    return bytes.subarray(start, at);
  });
}

function summaryOf(command: number, payload: Uint8Array, database: number): Summary | null {
  const row = commandRow(command);
  if (row === null || row.operation === 0 || row.fields === 0) return null;
  if (isCall(command)) return callSummary(payload);
  if ((row.fields & FIELD.TRANSACTION) !== 0) return transactionSummary(payload, database);
  const fields = [FIELD.KEY, FIELD.EXPECTED, FIELD.VALUE].filter((it) => (row.fields & it) !== 0);
  const text = `${row.name} ${listText(stringsOf(payload, 0, fields.length), wordText)}`;
  return { text, isWrite: !isRead(row.operation), lock: null };
}

/** Yields the reader at each command. */
function* commandsOf(payload: Uint8Array): Generator<ListReader> {
  if (payload.length < LIST_HEAD_BYTES) return;
  const reader = new ListReader(storeCommand);
  reader.begin(payload, 0, payload.length);
  for (let left = reader.conditions; left > 0; left--) if (!reader.nextCondition()) return;
  for (let left = reader.commands; left > 0 && reader.nextCommand(); left--) {
    if (reader.args.count > 0) yield reader;
  }
}

function controlIn(payload: Uint8Array): string[] | null {
  for (const { commands, args } of commandsOf(payload)) {
    return commands === 1 ? controlWords(args) : null;
  }
  return null;
}

function callSummary(payload: Uint8Array): Summary | null {
  const texts: string[] = [];
  let writes = false;
  let lock: Summary['lock'] = null;
  for (const { args, database } of commandsOf(payload)) {
    if (storeCommand(args) === null) return null;
    const key = lockKey(args);
    texts.push(commandText(args));
    writes ||= isWrite(args);
    lock ??= key && { key, database };
  }
  return texts.length === 0 ? null : { text: listText(texts, String, '; '), isWrite: writes, lock };
}

function transactionSummary(payload: Uint8Array, database: number): Summary {
  const texts: string[] = [];
  let writes = false;
  let lock: Summary['lock'] = null;
  for (let at = TX_HEAD_BYTES; at + TX_COMMAND_BYTES <= payload.length;) {
    const [operation = 0, condition = 0, expiry] = payload.subarray(at, at + 3);
    const strings = stringsOf(payload, at + STEP_HEAD_BYTES, 3);
    const [key = NO_BYTES, value = NO_BYTES, expected = NO_BYTES] = strings;
    const words = (...all: Uint8Array[]) => all.filter(({ length }) => length > 0).map(wordText);
    const when = condition === 0 ? [] : ['IF', nameIn(CONDITION, condition), ...words(expected)];
    const ttl = expiry === EXPIRY.AFTER ? ['PX', getU64BE(payload, at + 4)] : [];
    texts.push([nameIn(TX, operation), ...words(key, value), ...when, ...ttl].join(' '));
    writes ||= isWriting(operation);
    if (operation === TX.SET && condition === CONDITION.ABSENT) {
      lock ??= { key: key.slice(), database };
    }
    at += TX_COMMAND_BYTES + key.length + value.length + expected.length;
  }
  return { text: `TRANSACTION ${listText(texts, String, '; ')}`, isWrite: writes, lock };
}

function resultFrame(seq: number, value: Uint8Array): Uint8Array {
  const writer = new FrameWriter(0);
  const at = writer.frame(REPLY.RESULT, FLAG.TYPED, seq, RESULT_BYTES + value.length);
  writer.bytes.fill(0, at, at + RESULT_BYTES)[at] = STATUS.VALUE;
  writer.string(at + RESULT_BYTES - 4, value, 0, value.length);
  return writer.take();
}
