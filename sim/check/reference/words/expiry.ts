/** The commands that set or read an expiry, and the time arguments of all commands. */
import { SINCE } from '../../../../src/core/capabilities.ts';
import type { Draft } from '../draft.ts';
import { NEVER } from '../key-space.ts';
import { fail, integer, type Rows, type Run, upper } from './row.ts';

export const UNITS = ['EX', 'PX', 'EXAT', 'PXAT'];
/** Stands for the clock, to which Redis adds a duration before it checks for overflow. */
const CLOCK_MS = 2n ** 41n;

interface Time {
  readonly command: string;
  /** One of UNITS. */
  readonly unit: string;
  readonly word: string;
}

const msPer = (unit: string): number => (unit.startsWith('E') ? 1000 : 1);

/** Only the EXPIRE commands accept a time that is not positive. */
export function deadlineIn(draft: Draft, { command, unit, word }: Time): number {
  const ms = integer(word) * BigInt(msPer(unit));
  const isAbsolute = unit.endsWith('AT');
  const earliest = command.includes('expire') ? -(2n ** 63n) : 1n;
  if (ms < earliest || ms + (isAbsolute ? 0n : CLOCK_MS) >= 2n ** 63n) {
    fail(`invalid expire time in '${command}' command`);
  }
  return draft.deadline(ms, isAbsolute);
}

export function optionsIn(words: readonly string[]): Set<string> {
  const unknown = words.find((word) => !['NX', 'XX', 'GT', 'LT'].includes(upper(word)));
  if (unknown !== undefined) fail(`Unsupported option ${unknown.slice(0, 128).split('\0')[0]}`);
  const options = new Set(words.map((word) => upper(word)));
  if (options.has('NX') && options.size > 1) {
    fail('NX and XX, GT or LT options at the same time are not compatible');
  }
  if (options.has('GT') && options.has('LT')) {
    fail('GT and LT options at the same time are not compatible');
  }
  return options;
}

const expire =
  (command: string, unit: string): Run =>
  (draft, key, word, ...rest) => {
    const options = optionsIn(rest);
    const deadline = deadlineIn(draft, { command, unit, word });
    const stored = draft.find(key);
    if (stored === null || options.has(stored.deadline === NEVER ? 'XX' : 'NX')) return 0;
    const isInSeconds = unit === 'EX' && draft.level < SINCE.exactExpire;
    const before = draft.remaining(stored.deadline, isInSeconds);
    const after = draft.remaining(deadline, isInSeconds);
    if ((options.has('GT') && after <= before) || (options.has('LT') && after >= before)) return 0;
    return draft.expireAt(key, deadline);
  };

const time =
  (unit: string): Run =>
  (draft, key) => {
    const stored = draft.find(key);
    if (stored === null) return -2;
    const ms = unit.endsWith('AT') ? draft.expiryTime(stored) : draft.timeToLive(stored);
    return ms < 0 ? ms : Math.round(ms / msPer(unit));
  };

export function persist(draft: Draft, key: string): boolean {
  const stored = draft.find(key);
  return stored !== null && stored.deadline !== NEVER && draft.expireAt(key, NEVER);
}

export const EXPIRY_ROWS: Rows = {
  EXPIRE: [-3, 'free', expire('expire', 'EX')],
  PEXPIRE: [-3, 'free', expire('pexpire', 'PX')],
  EXPIREAT: [-3, 'free', expire('expireat', 'EXAT')],
  PEXPIREAT: [-3, 'free', expire('pexpireat', 'PXAT')],
  TTL: [2, 'read', time('EX')],
  PTTL: [2, 'read', time('PX')],
  EXPIRETIME: [2, 'read', time('EXAT')],
  PEXPIRETIME: [2, 'read', time('PXAT')],
  PERSIST: [2, 'write', persist],
};
