/**
 * Validates flags, operands and settings, following docs/internals/formats/entry.md. It does not
 * call the real store's validation, because a shared bug would go unnoticed.
 */

import { encodeUtf8 } from '../../../src/base/text.ts';
import { SINCE } from '../../../src/core/capabilities.ts';
import { COMMAND_FLAG } from '../../../src/core/command.ts';
import {
  changeNamed,
  decodeNamedChanges,
  NAMED_FIELD_MIN,
  NAMED_SETTINGS,
} from '../../../src/core/named-settings.ts';
import { plainText } from '../../../src/core/setting-kinds.ts';
import { OPERATION, type Settings } from '../../../src/core/types.ts';
import { bytesOf, type TextCommand, textIn } from './commands.ts';
import { DATABASES } from './key-space.ts';

const KEY_BYTES_MAX = 65_536;

interface Rule {
  readonly hasKey: boolean;
  readonly hasValue: boolean;
  readonly hasDatabase: boolean;
  readonly mayHaveSession: boolean;
  readonly level: number;
}

const NONE: Rule = {
  hasKey: false,
  hasValue: false,
  hasDatabase: false,
  mayHaveSession: true,
  level: 0,
};
const VALUE: Rule = { ...NONE, hasValue: true };
const BOTH: Rule = { ...VALUE, hasKey: true, hasDatabase: true };

const RULES = new Map<number, Rule>([
  [OPERATION.PUT, BOTH],
  [OPERATION.DELETE, { ...BOTH, hasValue: false }],
  [OPERATION.COMPARE_AND_SWAP, BOTH],
  [OPERATION.INCREMENT, BOTH],
  [OPERATION.APPEND, BOTH],
  [OPERATION.TRANSACTION, { ...VALUE, hasDatabase: true, level: SINCE.transactions }],
  [OPERATION.COMMANDS, { ...VALUE, level: SINCE.commandWords }],
  [OPERATION.ETCD, { ...VALUE, mayHaveSession: false, level: SINCE.etcdKeys }],
  [OPERATION.EVICT, { ...VALUE, mayHaveSession: false, level: SINCE.eviction }],
  [OPERATION.LOSE, { ...VALUE, mayHaveSession: false, level: SINCE.valueRepair }],
  [OPERATION.OPEN_SESSION, { ...NONE, mayHaveSession: false }],
  [OPERATION.CLOSE_SESSION, NONE],
  [OPERATION.SETTINGS, VALUE],
  [OPERATION.CLOCK, { ...VALUE, mayHaveSession: false, level: SINCE.clockOffset }],
]);

const WITH_AUTHOR: readonly number[] = [
  OPERATION.TRANSACTION,
  OPERATION.COMMANDS,
  OPERATION.SETTINGS,
];

/** The part of the command's key that has a ticket, or null. */
export function ticketKeyOf({ operation, flags, key }: TextCommand): string | null {
  if (operation === OPERATION.COMMANDS && (flags & COMMAND_FLAG.TICKET) !== 0)
    return key.slice(-24);
  const mayHave = operation === OPERATION.COMMANDS && (flags & COMMAND_FLAG.AUTHOR) === 0;
  return mayHave && (key.length === 24 || key.length === 32) ? key : null;
}

export function isValidCommand(command: TextCommand, settings: Settings): boolean {
  const { operation, flags, key, value } = command;
  const rule = RULES.get(operation);
  if (rule === undefined || settings.featureLevel < rule.level) return false;
  if ((flags & COMMAND_FLAG.TICKET) !== 0) {
    const mayHave =
      operation === OPERATION.COMMANDS && settings.featureLevel >= SINCE.defaultRedelivery;
    const rest = { ...command, flags: flags & ~COMMAND_FLAG.TICKET, key: key.slice(0, -24) };
    return mayHave && (flags & COMMAND_FLAG.AUTHOR) !== 0 && isValidCommand(rest, settings);
  }
  if ((flags & COMMAND_FLAG.AUTHOR) !== 0) {
    const mayHave = WITH_AUTHOR.includes(operation) && settings.featureLevel >= SINCE.auditTrail;
    const rest = { ...command, flags: flags & ~COMMAND_FLAG.AUTHOR, key: '' };
    return mayHave && key.length > 0 && key.length <= 512 && isValidCommand(rest, settings);
  }
  const isLabel =
    (operation === OPERATION.COMMANDS || operation === OPERATION.ETCD) && key.length === 16;
  const isTicket = ticketKeyOf(command) !== null && settings.featureLevel >= SINCE.redelivery;
  if (!isLabel && !isTicket && key.length > (rule.hasKey ? KEY_BYTES_MAX : 0)) return false;
  const isId = operation === OPERATION.OPEN_SESSION && value.length === 8;
  if ((!rule.hasValue && value !== '' && !isId) || databaseOf(command, settings) >= DATABASES)
    return false;
  const afterPop = settings.featureLevel >= SINCE.marginAfterPop ? COMMAND_FLAG.AFTER_POP : 0;
  const records = settings.featureLevel >= SINCE.popsNeedRoom ? COMMAND_FLAG.RECORDS_JOB : 0;
  const memory = settings.featureLevel >= SINCE.memoryLimits ? COMMAND_FLAG.FOR_MEMORY : 0;
  const rest =
    operation === OPERATION.COMMANDS
      ? flags & ~(COMMAND_FLAG.NO_GROWTH | afterPop | records | memory)
      : flags & ~memory;
  return rest === 0 || (rest === COMMAND_FLAG.SESSION && rule.mayHaveSession);
}

/** The field is ignored below level 4, and by operations that have no database. */
export const databaseOf = ({ operation, database }: TextCommand, settings: Settings): number =>
  settings.featureLevel >= SINCE.databases && RULES.get(operation)!.hasDatabase ? database : 0;

const DURABILITIES = ['unsafe', 'durable', 'strict'] as const;
const LARGEST = Number.MAX_SAFE_INTEGER;

/** Indexed by field number. Ranges are inclusive. */
const FIELDS = [
  null,
  { name: 'durability', low: 0, high: 2 },
  { name: 'quotaBytes', low: 1, high: LARGEST },
  { name: 'sessionsMax', low: 1, high: 1_048_576 },
  { name: 'sessionIdleMs', low: 1, high: LARGEST },
  { name: 'sessionResultBytesMax', low: 4_096, high: LARGEST },
  { name: 'featureLevel', low: 0, high: 65_535 },
  { name: 'scriptBudget', low: 10_000, high: 1_000_000_000 },
  { name: 'readLeases', low: 0, high: 1 },
] as const;
const ROW_BYTES = 16;

/** The settings after a SETTINGS command with this value, or null if it is invalid. `words` gets each name and value. */
export function settingsAfter(
  before: Settings,
  value: string,
  words: string[] = [],
): Settings | null {
  const { buffer, byteLength } = bytesOf(value);
  const view = new DataView(buffer);
  if (byteLength === 0) return null;
  let after = before;
  let last = 0;
  for (let at = 0; at < byteLength; at += ROW_BYTES) {
    if (byteLength - at < ROW_BYTES) return null;
    if (view.getUint16(at, true) >= NAMED_FIELD_MIN) {
      const changes = decodeNamedChanges(new Uint8Array(buffer), at, byteLength);
      if (changes === null || before.featureLevel < SINCE.namedSettings) return null;
      if (changes.some(({ name }) => NAMED_SETTINGS[name].isFixed)) return null;
      if (changes.some(({ name }) => NAMED_SETTINGS[name].level > before.featureLevel)) return null;
      for (const { name, value: set } of changes) {
        const text = encodeUtf8(plainText(set));
        words.push(NAMED_SETTINGS[name].name, textIn(text, 0, text.length));
      }
      return { ...after, named: changeNamed(after.named, changes) };
    }
    // Read the field number and its six zero padding bytes as one number.
    const number = Number(view.getBigUint64(at, true));
    const field = FIELDS[number] ?? null;
    const amount = Number(view.getBigUint64(at + 8, true));
    if (field === null || number <= last || amount < field.low || amount > field.high) return null;
    if (field.name === 'featureLevel' && amount < before.featureLevel) return null;
    const mayBeBudget = amount % 1_000 === 0 && before.featureLevel >= SINCE.scripts;
    if (field.name === 'scriptBudget' && !mayBeBudget) return null;
    const setting = field.name === 'durability' ? DURABILITIES[amount] : amount;
    if (field.name === 'readLeases' && before.featureLevel < SINCE.fastReads) return null;
    after = { ...after, [field.name]: field.name === 'readLeases' ? amount === 1 : setting };
    const level = SINCE.loadingAfterRaise;
    if (field.name === 'featureLevel' && before.featureLevel < level && amount >= level)
      after = { ...after, named: { ...after.named, outageReply: 'loading' } };
    const name = field.name.replace('quotaBytes', 'quota').replace(/[A-Z]/g, '-$&');
    words.push(name.toLowerCase(), `${after[field.name]}`);
    last = number;
  }
  return after;
}
