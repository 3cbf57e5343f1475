/**
 * Decodes and runs the payload of COMMANDS and READ_COMMANDS, following
 * docs/internals/protocol/commands.md.
 * It does not use the real reader, because a shared bug would go unnoticed.
 */

import { SINCE } from '../../../src/core/capabilities.ts';
import { STATUS } from '../../../src/core/types.ts';
import { type Answer, answer } from './answer.ts';
import { bytesOf } from './commands.ts';
import type { Draft } from './draft.ts';
import { DATABASES, firstDeadlineOf, type Place, VALUE_BYTES_MAX } from './key-space.ts';
import { NAMING_RIGHTS, RIGHTS } from './scripts/family.ts';
import { countedIn } from './subscribers.ts';
import { bigEndian } from './values.ts';
import { isStagedKey, takeWords } from './words/pieces.ts';
import { hold } from './words/redelivery.ts';
import { encode, replyTo, rowOf } from './words/table.ts';

const KEY_BYTES_MAX = 65_536;
const OBSERVED = 1;
const SUBSCRIBERS = 2;
const STAGED = 3;
/** Hits, misses and touched stand before the replies. */
export const REPLIES_AT = 12;

interface Condition extends Place {
  readonly kind: number;
  readonly revision: bigint;
}

interface Command {
  readonly database: number;
  readonly protocol: number;
  /** 1: the request asks which keys its scripts read. 2 may be added, and changes no result. */
  readonly asks: number;
  readonly words: readonly string[];
}

export interface TextCommandList {
  readonly rights: string;
  readonly conditions: readonly Condition[];
  readonly commands: readonly Command[];
}

/** Reads numbers and strings in turn. Past the end it returns zeros. */
class Reader {
  at = 0;
  readonly #text: string;
  readonly #bytes: Uint8Array;

  constructor(text: string) {
    this.#text = text;
    this.#bytes = bytesOf(text);
  }

  number(bytes: number): number {
    let value = 0;
    for (let left = bytes; left > 0; left--) value = value * 256 + (this.#bytes[this.at++] ?? 0);
    return value;
  }

  text(): string {
    const bytes = this.number(4);
    this.at += bytes;
    return this.#text.slice(this.at - bytes, this.at);
  }

  many<Item>(count: number, read: () => Item): Item[] {
    const items: Item[] = [];
    while (items.length < count && this.at <= this.#text.length) items.push(read());
    return items;
  }
}

/** The payload as its client sent it, without the counts of subscribers that a node may have added. */
export function withoutCounts(payload: string): string {
  const reader = new Reader(payload);
  const [conditions] = [reader.number(4), reader.number(4), reader.text()];
  for (let seen = 0; seen < conditions && reader.at < payload.length; seen++) {
    const from = reader.at;
    const [, kind] = [reader.number(1), reader.number(1), reader.number(10), reader.text()];
    if (kind !== SUBSCRIBERS) continue;
    const left = [24, 16, 8, 0].map((bits) => ((conditions - 1) >>> bits) & 255);
    return String.fromCharCode(...left) + payload.slice(4, from) + payload.slice(reader.at);
  }
  return payload;
}

/** Null: the payload is malformed at the feature level. */
export function commandListOf(payload: string, level: number): TextCommandList | null {
  const reader = new Reader(payload);
  const counts = [reader.number(4), reader.number(4)] as const;
  const rights = reader.text();
  let padding = 0;
  const head = (): readonly [number, number, number] => {
    const fields = [reader.number(1), reader.number(1), reader.number(1)] as const;
    padding += reader.number(1);
    return fields;
  };
  const conditions = reader.many(counts[0], () => {
    const [database, kind, zero] = head();
    padding += zero;
    const revision = (BigInt(reader.number(4)) << 32n) | BigInt(reader.number(4));
    return { database, kind, revision, key: reader.text() };
  });
  const commands = reader.many(counts[1], () => {
    const [database, protocol, asks] = head();
    return { database, protocol, asks, words: reader.many(reader.number(4), () => reader.text()) };
  });
  const isValid =
    reader.at === payload.length &&
    (rights === '' ||
      RIGHTS.has(rights) ||
      (rights === NAMING_RIGHTS && level >= SINCE.commandRights)) &&
    padding === 0 &&
    conditions.length + commands.length > 0 &&
    conditions.every(isValidCondition) &&
    (level >= SINCE.fullerScripts || conditions.every(({ kind }) => kind !== SUBSCRIBERS)) &&
    (level >= SINCE.largeValues || conditions.every(({ kind }) => kind !== STAGED)) &&
    commands.every((command) => isValidCommand(command, level));
  return isValid ? { rights, conditions, commands } : null;
}

const isValidCondition = ({ database, kind, revision, key }: Condition): boolean =>
  database < DATABASES &&
  (kind === STAGED ? isStagedKey(key) : key.length <= KEY_BYTES_MAX) &&
  (kind === OBSERVED || kind === SUBSCRIBERS || kind === STAGED
    ? revision === 0n
    : kind === 0 && revision < 2n ** 53n);

/** It does not know which words are keys. No workload sends one that is too long. */
const isValidCommand = ({ database, protocol, asks, words }: Command, level: number): boolean =>
  asks <= (level >= SINCE.clientControl ? 3 : 1) &&
  database < DATABASES &&
  (protocol === 2 || protocol === 3) &&
  words.every(({ length }) => length <= VALUE_BYTES_MAX) &&
  rowOf(words, level) !== null;

export const mayWrite = (words: readonly string[]): boolean =>
  (rowOf(words)?.access ?? 'read') !== 'read';

/**
 * The caller still has to check the size of the result and the quota. Hits and misses are 0, as they
 * are for COMMANDS. No client sees those of a read.
 */
export function runCommandList(
  draft: Draft,
  list: TextCommandList,
  ticketKey: string | null = null,
): Answer {
  const { commands, conditions } = list;
  const counts = conditions.find(({ kind }) => kind === SUBSCRIBERS);
  draft.request.subscribers.push(...countedIn(counts?.key ?? ''));
  const asksForKeys = commands.some(({ asks }) => asks % 2 === 1);
  const mayAsk =
    draft.level >= SINCE.moreInScripts &&
    commands.some(({ words }) => /^(EVAL|FCALL)/i.test(words[0]!));
  if (asksForKeys && !mayAsk) return answer(STATUS.MALFORMED);
  draft.request.rights = list.rights;
  const revisions = conditions.map(({ database, key }) => draft.find(key, database)?.revision ?? 0);
  const hasExpiredFields = ({ database, key }: Place): boolean =>
    firstDeadlineOf(draft.find(key, database)?.value ?? '') < draft.time;
  const failed = conditions.findIndex(
    (it) => it.kind === 0 && (!draft.hasRevision(it, it.revision) || hasExpiredFields(it)),
  );
  if (failed >= 0) {
    const revision = draft.reportedRevision(conditions[failed]!, conditions[failed]!.revision);
    return answer(STATUS.CONDITION_FAILED, revision, bigEndian(failed, 4));
  }
  const lines = commands.map(({ words }) => [...words]);
  const staged = conditions.findLast(({ kind }) => kind === STAGED);
  if (staged && !takeWords(draft, staged.key, lines)) return answer(STATUS.PIECES_MISSING);
  const replies = commands.map(({ database, protocol }, at) => {
    draft.database = database;
    const reply = replyTo(draft, lines[at]!, protocol);
    draft.skipsRest ||= draft.isStrict && reply.startsWith('-');
    return reply;
  });
  if (draft.isStrict && draft.skipsRest) draft.undo();
  if (asksForKeys) replies.push(encode(draft.readKeys, 2));
  draft.request.hasMargin ||= commands.every(({ words }) => rowOf(words)!.access !== 'write');
  const isTouched = conditions.some(
    (condition, at) =>
      condition.kind === OBSERVED && (revisions[at]! > 0 || draft.wasWritten(condition)),
  );
  const only = commands.length === 1 ? lines[0]! : null;
  const isHeld = ticketKey !== null && hold(draft, ticketKey, only, replies[0] ?? '');
  const value = bigEndian(Number(isTouched) + 2 * Number(isHeld), REPLIES_AT) + replies.join('');
  return answer(STATUS.VALUE, draft.isChanged ? draft.revision : 0, value);
}
