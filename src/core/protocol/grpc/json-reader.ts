/**
 * Translates a client's JSON to protobuf.
 *
 * Names may have underscores or be in camel case, and unknown ones are skipped. An integer may be a
 * string or a bare number of 64 bits. A value of an enumeration may be its name or its number.
 */
import { fieldsIn } from '../../../base/json.ts';
import { decodeUtf8, I64_MAX, I64_MIN } from '../../../base/text.ts';
import { decodeBase64 } from './base64.ts';
import { DEPTH_MAX, type Field, layoutOf } from './layouts.ts';
import type { MessageName } from './messages.ts';
import { encodeMessage, type Values } from './objects.ts';

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
/** `JSON.parse` rounds a longer integer. */
const EXACT_DIGITS = 15;
const U64_MAX = 2n * I64_MAX + 1n;

const NO_JSON = 'the body is not a JSON object';

/** One message for each object of the body, or an empty one if it has none. A string is an error. */
export function messagesOfJson(
  name: MessageName,
  body: Uint8Array,
  itemsMax: number,
): Uint8Array[] | string {
  const texts = splitObjects(body, itemsMax);
  if (typeof texts === 'string') return texts;
  const messages: Uint8Array[] = [];
  for (const text of texts.length === 0 ? ['{}'] : texts) {
    const json = fieldsIn(text);
    const values = json === null ? NO_JSON : valuesOf(name, json);
    if (typeof values === 'string') return values;
    messages.push(encodeMessage(name, values));
  }
  return messages;
}

const isDigit = (byte: number): boolean => byte >= 0x30 && byte <= 0x39;
const isInNumber = (byte: number): boolean =>
  isDigit(byte) || '+-.eE'.includes(String.fromCharCode(byte));

/** Finds the objects, bounds their size and depth, and puts long numbers in quotes. */
function splitObjects(body: Uint8Array, itemsMax: number): string[] | string {
  const texts: string[] = [];
  let [text, from, depth, items] = ['', 0, 0, 0];
  for (let at = 0; at < body.length; at++) {
    const byte = body[at]!;
    if (byte <= 0x20) continue;
    if (depth === 0 && byte !== 0x7b) return NO_JSON;
    if (byte === QUOTE) {
      for (at++; at < body.length && body[at] !== QUOTE; at++) if (body[at] === BACKSLASH) at++;
    } else if (byte === 0x2d || isDigit(byte)) {
      const start = at;
      while (at + 1 < body.length && isInNumber(body[at + 1]!)) at++;
      if (at - start < EXACT_DIGITS) continue;
      text += `${decodeUtf8(body, from, start)}"${decodeUtf8(body, start, at + 1)}"`;
      from = at + 1;
    } else if (byte === 0x7b || byte === 0x5b || byte === 0x2c) {
      if (++items > itemsMax) return `the body has more than ${itemsMax} values`;
      if (byte !== 0x2c && ++depth > DEPTH_MAX) return 'the body is nested too deeply';
    } else if ((byte === 0x7d || byte === 0x5d) && --depth === 0) {
      texts.push(text + decodeUtf8(body, from, at + 1));
      [text, from] = ['', at + 1];
    }
  }
  return depth === 0 ? texts : NO_JSON;
}

const isObject = (value: unknown): value is Values =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** A string is an error. It never quotes a value, which may be a password. */
function valuesOf(name: MessageName, json: Readonly<Values>): Values | string {
  const values: Values = {};
  let choices = 0;
  for (const field of layoutOf(name).fields) {
    const given = json[field.jsonName] ?? json[field.camelName] ?? null;
    if (given === null) continue;
    if (field.isChoice && ++choices > 1)
      return `${field.jsonName} excludes another field of ${name}`;
    const invalid = `invalid value for ${field.jsonName} of ${name}`;
    if (field.isRepeated !== Array.isArray(given)) return invalid;
    const list: unknown[] = [];
    for (const item of Array.isArray(given) ? given : [given]) {
      const inner = field.message !== null && isObject(item) ? valuesOf(field.message, item) : null;
      if (typeof inner === 'string') return inner;
      const value = inner ?? scalarOf(field, item);
      if (value === null) return invalid;
      list.push(value);
    }
    values[field.name] = field.isRepeated ? list : list[0];
  }
  return values;
}

/** Null: it does not fit the field. */
function scalarOf({ kind, valueNames }: Field, given: unknown): unknown {
  switch (kind) {
    case 'bool':
      return typeof given === 'boolean' ? given : null;
    case 'string':
      return typeof given === 'string' ? given : null;
    case 'bytes':
      return typeof given === 'string' ? decodeBase64(given) : null;
    case 'enumeration':
      if (typeof given !== 'string') return integerOf(given, 0n, 0x7fff_ffffn);
      return valueNames.includes(given) ? valueNames.indexOf(given) : null;
    case 'uint32':
      return integerOf(given, 0n, 0xffff_ffffn);
    case 'int':
    case 'id':
      return integerOf(given, I64_MIN, I64_MAX);
    case 'uid':
      return integerOf(given, 0n, U64_MAX);
    case 'message':
      return null;
  }
}

function integerOf(given: unknown, least: bigint, most: bigint): bigint | null {
  const isInteger =
    typeof given === 'string' ? /^-?\d{1,20}$/.test(given) : Number.isSafeInteger(given);
  const value = isInteger ? BigInt(given as string | number) : null;
  return value !== null && value >= least && value <= most ? value : null;
}
