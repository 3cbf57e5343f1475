/**
 * Formats replies and maps them to exit statuses.
 *
 * 1. As text, a reply is one line, or one line for each item of a list. On a terminal, control
 *    characters are escaped and items are numbered. Elsewhere values are written unchanged.
 * 2. The raw format is the value alone, without a newline. Only items of a list end with one.
 */
import { ApexError, type Metrics } from '../../../clients/js/apex_kv.mjs';
import { errorRow, isErrorCode } from '../../base/errors.ts';
import { EXIT, type ExitStatus } from '../../base/exit.ts';
import { decodeUtf8, isUtf8 } from '../../base/text.ts';
import { jsonField } from '../../client/json-field.ts';
import { indentedTokens, isJson, jsonWords } from '../../terminal/json-outline.ts';
import { escapeControls, printable } from '../../terminal/quoting.ts';
import { hanging, leavesOf, nestedJson, nestedLines } from './nested.ts';
import {
  ABSENT_TEXT,
  EMPTY_TEXT,
  type Keys,
  type Label,
  type List,
  linesOfText,
  type Mistake,
  type Refused,
  type Reply,
  refusalOf,
  replyOfCall,
} from './reply.ts';

type Single = Exclude<Reply, List | Keys | { kind: 'nested' | 'text' | 'message' }>;

const LINE_END = Uint8Array.of(0x0a);
const TAB = Uint8Array.of(0x09);
/** Redis' words for a refusal that exits with 7. */
const DENIALS: readonly string[] = ['NOAUTH', 'WRONGPASS', 'NOPERM', 'DENIED'];
const NOTHING = new Uint8Array(0);

export const isError = (reply: Reply): reply is Refused | Mistake =>
  reply.kind === 'refused' || reply.kind === 'mistake';

/** The lines for a terminal. */
export function shownLines(reply: Reply): string[] {
  if (reply.kind === 'keys') {
    const keys = reply.keys.map(printable);
    return reply.cursor === null ? keys : [`next cursor: ${reply.cursor}`, ...keys];
  }
  if (reply.kind === 'nested') return nestedLines(reply.raw);
  if (reply.kind === 'text') return nestedLines(reply.text);
  if (reply.kind === 'message') return [`${printable(reply.channel)}\t${printable(reply.value)}`];
  if (reply.kind === 'result' && reply.isJson && reply.value !== null)
    return jsonLines(reply.value) ?? [lineOf(reply)];
  if (reply.kind !== 'list') return [lineOf(reply)];
  if (reply.items.length === 0) return [EMPTY_TEXT];
  return reply.items.flatMap((item, at) => hanging(`${at + 1}) `, shownLines(item.reply)));
}

/** Indenting makes a text up to 60 times as long, and a node does it for the dashboard's console. */
const INDENTED_BYTES_MAX = 256 * 1024;

/** Null: the text is long, or the options of JSON.GET have put other characters than blanks into it. */
function jsonLines(value: Uint8Array): string[] | null {
  if (value.length > INDENTED_BYTES_MAX) return null;
  const json = Buffer.from(value).toString();
  if (!isJson(json)) return null;
  const tokens = indentedTokens(jsonWords(json));
  return linesOfText(tokens.map(({ text }) => text).join('')).map(escapeControls);
}

/** The text or raw form for a pipe or a file. */
export function pipedBytes(reply: Reply, form: 'text' | 'raw'): Uint8Array {
  const isOneValue = form === 'raw' && !['list', 'keys', 'nested', 'message'].includes(reply.kind);
  const lines = pipedLines(reply, form);
  return Buffer.concat(isOneValue ? lines : lines.flatMap((line) => [line, LINE_END]));
}

function pipedLines(reply: Reply, form: 'text' | 'raw'): readonly Uint8Array[] {
  switch (reply.kind) {
    case 'list':
      return reply.items.flatMap((item) => pipedLines(item.reply, form));
    case 'keys':
      return reply.cursor === null ? reply.keys : [Buffer.from(`${reply.cursor}`), ...reply.keys];
    case 'nested':
      return leavesOf(reply.raw).flatMap((leaf) => pipedLines(replyOfCall(leaf), form));
    case 'message':
      if (form === 'raw') return [reply.value];
      return [Buffer.concat([reply.channel, TAB, reply.value])];
    case 'text':
      return [Buffer.from(form === 'raw' ? reply.text : linesOfText(reply.text).join('\n'))];
    default: {
      if (reply.kind === 'result' && reply.line === null && reply.value !== null) {
        return [reply.value];
      }
      return [form === 'text' || isRawLine(reply) ? Buffer.from(lineOf(reply)) : NOTHING];
    }
  }
}

const isRawLine = (reply: Single): boolean =>
  reply.kind === 'metrics' || (reply.kind === 'word' && reply.word === 'PONG');

function lineOf(reply: Single): string {
  switch (reply.kind) {
    case 'result':
      if (reply.line !== null) return reply.line;
      if (reply.value !== null) return printable(reply.value);
      return reply.status === 'NOT_FOUND' ? ABSENT_TEXT : 'OK';
    case 'refused':
    case 'mistake':
      return errorLine(reply);
    case 'word':
      return reply.word;
    case 'help':
      return reply.text;
    case 'metrics': {
      const { opsGet, opsPut, p99GetMicros, p99PutMicros } = metricsOf(reply.metrics);
      const counts = `ops_get=${opsGet} ops_put=${opsPut}`;
      return `${counts} p99_get=${p99GetMicros}µs p99_put=${p99PutMicros}µs`;
    }
  }
}

/** `CODE message`, on one line whatever the server wrote. */
export function errorLine({ code, message }: Refused | Mistake): string {
  return escapeControls(`${code} ${message}`.replaceAll(/\s+/g, ' ').trimEnd());
}

/** The reply's own error, or those of its items. */
export function errorsOf(reply: Reply): (Refused | Mistake)[] {
  if (reply.kind === 'list') return reply.items.flatMap((item) => errorsOf(item.reply));
  if (reply.kind === 'nested') {
    return leavesOf(reply.raw).flatMap((leaf) =>
      leaf instanceof ApexError ? refusalOf(leaf) : [],
    );
  }
  return isError(reply) ? [reply] : [];
}

/** The advice for the first error; null if there is none. */
export function remedyOf(reply: Reply): string | null {
  const [error] = errorsOf(reply);
  if (error?.kind !== 'refused' || !isErrorCode(error.code)) return null;
  if (error.code === 'NOT_FOUND') return null;
  const hint = error.retryAfterMs > 0 ? ` The node suggests ${error.retryAfterMs} ms.` : '';
  return `${errorRow(error.code).remedy}${hint}`;
}

/** `isMissFailure`: whether a missing key counts as a failure. */
export function exitOf(reply: Reply, isMissFailure: boolean): ExitStatus {
  switch (reply.kind) {
    case 'result':
      return exitOfStatus(reply.status, isMissFailure);
    case 'list': {
      const exits = reply.items.map((item) => exitOf(item.reply, false));
      return exits.find((exit) => exit !== EXIT.OK) ?? exitOfStatus(reply.status, isMissFailure);
    }
    case 'nested':
      return errorsOf(reply).length > 0 ? EXIT.ERROR : EXIT.OK;
    case 'refused':
      if (reply.outcome === 'unknown') return EXIT.OUTCOME_UNKNOWN;
      if (DENIALS.includes(reply.code)) return EXIT.NOT_AUTHORISED;
      return isErrorCode(reply.code) ? errorRow(reply.code).exit : EXIT.ERROR;
    case 'mistake':
      return EXIT.USAGE;
    default:
      return EXIT.OK;
  }
}

function exitOfStatus(status: string, isMissFailure: boolean): ExitStatus {
  if (status === 'NOT_FOUND' && isMissFailure) return EXIT.NOT_FOUND;
  return status === 'CONDITION_FAILED' ? EXIT.PRECONDITION_FAILED : EXIT.OK;
}

/** What `-o json` prints of a command. Bytes that are not UTF-8 come as base64. */
export function replyObject({ name, key }: Label, reply: Reply): object {
  const head = { command: name, ...jsonField('key', key) };
  switch (reply.kind) {
    case 'result': {
      const { status, value, line, revision } = reply;
      const isExplained = status === 'CONDITION_FAILED' && value === null && line !== null;
      const fields = isExplained ? { message: line } : jsonField('value', value);
      return { ...head, status, ...fields, ...revisionOf(revision) };
    }
    case 'list': {
      const results = reply.items.map((item) => replyObject(item.label, item.reply));
      const { status, revision } = reply;
      return { command: name, status, results, ...revisionOf(revision) };
    }
    case 'keys':
      return { ...head, status: 'VALUE', ...keysOf(reply) };
    case 'refused': {
      const { code, message, outcome } = reply;
      return { ...head, error: { code, message, outcome, remedy: remedyOf(reply) } };
    }
    case 'message': {
      const { channel, pattern, value } = reply;
      const source = { ...jsonField('pattern', pattern), ...jsonField('channel', channel) };
      return { ...head, ...source, ...jsonField('message', value) };
    }
    case 'mistake':
      return { error: { code: reply.code, message: reply.message } };
    case 'word':
      return { ...head, status: reply.word };
    case 'nested':
      return { ...head, status: 'VALUE', values: nestedJson(reply.raw) };
    case 'text':
    case 'help':
      return { ...head, status: 'VALUE', value: reply.text };
    case 'metrics':
      return { ...head, status: 'OK', ...metricsOf(reply.metrics) };
  }
}

const revisionOf = (revision: number | null) => (revision === null ? {} : { revision });

const metricsOf = (metrics: Metrics) => ({
  opsGet: metrics.ops_get,
  opsPut: metrics.ops_put,
  p99GetMicros: metrics.p99_get_us,
  p99PutMicros: metrics.p99_put_us,
});

/** The cursor is text, because a JSON number would lose its low bits. */
function keysOf({ keys, cursor }: Keys): object {
  const binary = keys.filter((key) => !isUtf8(key));
  return {
    ...(cursor === null ? {} : { cursor: `${cursor}` }),
    keys: keys.filter((key) => isUtf8(key)).map((key) => decodeUtf8(key)),
    ...(binary.length === 0 ? {} : { keysBase64: binary.map((key) => key.toBase64()) }),
  };
}
