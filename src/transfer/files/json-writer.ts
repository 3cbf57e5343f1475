/** Writes a key of any type as lines of JSON. docs/migrate/files.md has the format. */
import { isUtf8 } from 'node:buffer';
import { printableJson } from '../../terminal/quoting.ts';
import { hasExpiringFields, type Part, type StreamPart } from '../parts.ts';
import { bufferOf, type KeyRecord, TEXT_BYTES_MAX, timeText } from './records.ts';

export function jsonLine({ db, key, part, expiresAt, end }: KeyRecord): string {
  const object = {
    db,
    key: textOf(key),
    type: part.type,
    ...(end === 'gone' ? {} : contentOf(part)),
    ...(expiresAt === null ? {} : { expiresAt: timeText(expiresAt) }),
    ...(end === 'last' ? {} : { [end]: true }),
  };
  return `${printableJson(object)}\n`;
}

/** A line of a holding, such as the declaration of a search index. */
export const wordsLine = (field: string, words: readonly Uint8Array[]): string =>
  `${printableJson({ [field]: words.map(textOf) })}\n`;

/** A line of `kv standby go-back` that holds no key to import. */
export function lostLine(lost: string, fields: Record<string, Uint8Array | number>): string {
  const texts = Object.entries(fields).map(([name, value]) => [
    name,
    typeof value === 'number' ? value : textOf(value),
  ]);
  return `${printableJson({ lost, ...Object.fromEntries(texts) })}\n`;
}

/** Escapes could make a long text six times as long, which no line can hold. */
function textOf(bytes: Uint8Array): string | { base64: string } {
  return bytes.length <= TEXT_BYTES_MAX && isUtf8(bytes)
    ? bufferOf(bytes).toString()
    : { base64: bufferOf(bytes).toString('base64') };
}

function pairsOf(words: readonly Uint8Array[], second: (word: Uint8Array) => unknown = textOf) {
  return Array.from({ length: words.length / 2 }, (_, at) => [
    textOf(words[2 * at]!),
    second(words[2 * at + 1]!),
  ]);
}

function scoreOf(word: Uint8Array): number | string {
  const text = bufferOf(word).toString();
  return text.endsWith('inf') ? text : Number(text);
}

function contentOf(part: Part): object {
  if ('value' in part) return { value: textOf(part.value) };
  if ('offset' in part)
    return { stringLength: part.length, offset: part.offset, value: textOf(part.bytes) };
  if ('chunk' in part) return { value: { base64: bufferOf(part.chunk).toString('base64') } };
  if (part.type === 'stream') return streamOf(part);
  const { type, elements } = part;
  if (type === 'list' || type === 'set') return { value: elements.map(textOf) };
  const pairs = pairsOf(elements, type === 'zset' ? scoreOf : textOf);
  for (const [at, ms] of hasExpiringFields(part) ? part.expiresAt.entries() : []) {
    if (ms !== null) pairs[at]!.push(timeText(ms));
  }
  return { value: pairs };
}

/** A counter beyond 2^53 is text. */
const countOf = (text: string | null): number | string | null =>
  text !== null && Number.isSafeInteger(Number(text)) ? Number(text) : text;

function streamOf({ head, entries, pending }: StreamPart): object {
  return {
    value: entries.map(({ id, fields }) => ({ id, fields: pairsOf(fields) })),
    ...(head && {
      lastId: head.lastId,
      entriesAdded: countOf(head.entriesAdded),
      maxDeletedId: head.maxDeletedId,
      idempotence: head.idempotence && {
        seconds: head.idempotence.seconds,
        size: head.idempotence.size,
        added: countOf(`${head.idempotence.added}`),
        duplicates: countOf(`${head.idempotence.duplicates}`),
      },
      groups: head.groups.map(({ name, lastId, entriesRead, consumers }) => ({
        name: textOf(name),
        lastId,
        entriesRead: countOf(entriesRead),
        consumers: consumers.map(textOf),
      })),
    }),
    pending: pending.map(({ id, group, consumer, deliveredAt, deliveries, release }) => ({
      id,
      group: textOf(group),
      consumer: textOf(consumer),
      deliveredAt: timeText(deliveredAt),
      deliveries: countOf(deliveries),
      ...(release === undefined ? {} : { released: true }),
    })),
  };
}
