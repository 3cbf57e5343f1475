/** Checks a native transaction against rights. Each step counts as the command that does the same. */

import { allowsListing, type Denied, shownName } from '../access/check.ts';
import { ACCESS, EVERY_DATABASE, type Rights } from '../access/rights.ts';
import { storeCommandNamed as named } from '../apply/table.ts';
import { latin1 } from '../commands/arguments.ts';
import type { Command } from '../commands/row.ts';
import {
  ALL_DATABASES,
  CONDITION,
  hasTarget,
  isWriting,
  PATTERN_BYTES_MAX,
  TX,
  usesKey,
} from '../transaction.ts';
import type { TxReader } from '../transaction-reader.ts';

const NAMES: Readonly<Record<keyof typeof TX, string>> = {
  CHECK: 'get',
  GET: 'get',
  LENGTH: 'strlen',
  GET_RANGE: 'getrange',
  TTL: 'ttl',
  EXPIRE_TIME: 'expiretime',
  COUNT: 'dbsize',
  SCAN: 'scan',
  RANDOM_KEY: 'randomkey',
  SET: 'set',
  DELETE: 'del',
  INCREMENT: 'incrby',
  INCREMENT_FLOAT: 'incrbyfloat',
  APPEND: 'append',
  SET_RANGE: 'setrange',
  EXPIRE: 'expire',
  PERSIST: 'persist',
  RENAME: 'rename',
  COPY: 'copy',
  FLUSH: 'flushdb',
};

const OF_OPERATION: ReadonlyMap<number, Command> = new Map(
  Object.entries(NAMES).map(([step, name]) => [TX[step as keyof typeof TX], named(name)]),
);
const FLUSHALL = named('flushall');

const flushesAll = ({ operation, keyBytes }: TxReader): boolean =>
  operation === TX.FLUSH && keyBytes === ALL_DATABASES.length;

/** The transaction is valid, and the reader stands before its first step. Null: all are allowed. */
export function deniedStep(rights: Rights, step: TxReader, database: number): Denied | null {
  while (step.next()) {
    const row = flushesAll(step) ? FLUSHALL : OF_OPERATION.get(step.operation)!;
    const command = row.name;
    if (!rights.allows(row)) return { denial: 'command', command, name: null };
    if (usesKey(step.operation)) {
      const name = deniedKey(rights, step, database);
      if (name !== null) return { denial: 'key', command, name };
    } else if (!allowsReach(rights, step, database)) {
      return { denial: 'listing', command, name: null };
    }
  }
  return null;
}

function deniedKey(rights: Rights, step: TxReader, database: number): string | null {
  const { operation, condition, bytes, keyAt, keyBytes, valueAt, valueBytes } = step;
  const compares = condition === CONDITION.EQUALS || condition === CONDITION.DIFFERS;
  const isBlind = (operation === TX.SET || operation === TX.DELETE) && !compares;
  const access = isBlind ? ACCESS.WRITE : isWriting(operation) ? ACCESS.BOTH : ACCESS.READ;
  if (!rights.allowsKey(access, database, bytes, keyAt, keyBytes)) {
    return shownName(bytes, keyAt, keyBytes);
  }
  if (!hasTarget(operation)) return null;
  const isAllowed = rights.allowsKey(access, database, bytes, valueAt, valueBytes);
  return isAllowed ? null : shownName(bytes, valueAt, valueBytes);
}

/** For a step on the whole group. */
function allowsReach(rights: Rights, step: TxReader, database: number): boolean {
  const { operation, bytes, valueAt, valueBytes } = step;
  if (operation === TX.COUNT) return true;
  if (operation === TX.FLUSH) {
    return rights.allowsKeys(ACCESS.WRITE, flushesAll(step) ? EVERY_DATABASE : database, '');
  }
  if (operation === TX.SCAN) {
    const end = step.expectedAt + Math.min(step.expectedBytes, PATTERN_BYTES_MAX);
    const prefix = latin1(bytes.subarray(step.expectedAt, end));
    if (rights.allowsKeys(ACCESS.READ, database, prefix)) return true;
  }
  return allowsListing(rights, database, bytes.subarray(valueAt, valueAt + valueBytes));
}
