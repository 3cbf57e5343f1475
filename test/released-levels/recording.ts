/**
 * What a released version did at its highest feature level: its rows of the command table, and the
 * results of a fixed series of requests. record.ts writes it, and levels.long.test.ts holds this version
 * against it.
 */
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib';
import { STORE_SCRIPTS } from '../../sim/world/scripts.ts';
import { concatBytes } from '../../src/base/bytes.ts';
import { STORE_COMMANDS } from '../../src/core/apply/table.ts';
import {
  bytesOf,
  commandsEntry,
  GROUP,
  Replica,
  type Row,
} from '../../src/core/apply/testing/fixture.ts';
import { CEILINGS_BYTES, type Ceilings, encodeCeilings } from '../../src/core/ceilings.ts';
import { COMMAND_FLAG } from '../../src/core/command.ts';
import { encodeCommandList } from '../../src/core/commands/payload.ts';
import { COMMAND, hasFlag } from '../../src/core/commands/row.ts';
import { readEntryHeader, sealEntry } from '../../src/core/entry.ts';
import { writeOrigins } from '../../src/core/forward/origins.ts';
import { OPERATION, type Settings } from '../../src/core/types.ts';
import { snowball } from '../../src/stemmers/snowball.ts';

export interface Request {
  /** Log time, in milliseconds. */
  readonly stamp: number;
  /** Words have one character for each byte. A string is the value of `operation`. */
  readonly commands:
    | readonly { database: number; protocol: 2 | 3; words: readonly string[] }[]
    | string;
  /** The default is a native transaction. */
  readonly operation?: number;
  /** Only a request with an author enters the audit trail. */
  readonly author?: string;
  /** Without an author: the key by which a pop asks the store to hold what it takes. */
  readonly ticket?: string;
  /** The ceilings of the request's entry. */
  readonly ceilings?: Ceilings;
}

/** The requests that one new store gets. */
export interface Series {
  readonly name: string;
  readonly settings: Partial<Settings>;
  /** The recording of level 4 names no group, and ran in the fixture's. */
  readonly group?: number;
  readonly requests: readonly Request[];
  readonly digests: readonly string[];
}

export interface Recording {
  readonly rows: ReturnType<typeof rowsUpTo>;
  readonly series: readonly Series[];
}

const fileOf = (level: number) => new URL(`testdata/level-${level}.json.br`, import.meta.url);

export const readRecording = (level: number): Recording =>
  JSON.parse(brotliDecompressSync(readFileSync(fileOf(level))).toString());

export const writeRecording = (level: number, recording: Recording): void =>
  writeFileSync(fileOf(level), brotliCompressSync(JSON.stringify(recording)));

/** The flags that apply reads, for the quota, for rights and for what a script may call. */
const REPLICATED_FLAGS = [
  ...['READS', 'WRITES', 'FREES', 'SPANS_KEYS', 'ADMIN', 'BLIND', 'MOVES', 'CATALOG'],
  ...['SCRIPT', 'RESTORES', 'PUBLISHES'],
] as (keyof typeof COMMAND)[];

export function rowsUpTo(level: number) {
  const rows = STORE_COMMANDS.filter((row) => row.level <= level).map((row) => {
    const { name, arity, group, keys, syntax } = row;
    const flags = REPLICATED_FLAGS.filter((flag) => hasFlag(row, COMMAND[flag]));
    const options: string[] = syntax.match(/\b[A-Z][A-Z0-9_-]+\b/g) ?? [];
    const facts = { level: row.level, arity, group, keys: JSON.stringify(keys), flags };
    return [name, { facts, options }] as const;
  });
  return Object.fromEntries(rows);
}

export interface Outcome extends Row {
  /** What the request's scripts used. It includes the work of their commands. */
  readonly fuel: number;
  readonly stateHash: string;
}

function withCeilings(plain: Uint8Array, ceilings: Ceilings): Uint8Array {
  const entry = concatBytes([plain, new Uint8Array(CEILINGS_BYTES)]);
  writeOrigins(entry, [], encodeCeilings(ceilings));
  sealEntry(entry, readEntryHeader(plain, 0, plain.length)!);
  return entry;
}

/** Returns a function that applies one request to a new store. */
export function newStore(
  settings: Partial<Settings>,
  group = GROUP,
  regionBytes = 16 * 1024 * 1024,
): (request: Request) => Outcome {
  let fuel = 0;
  const { engine } = STORE_SCRIPTS;
  const ran = (): void => {
    fuel += engine.fuelUsed;
  };
  const scripts = { ...STORE_SCRIPTS, ran };
  const replica = Replica.formed(settings, { group, regionBytes, scripts, stemmers: snowball });
  return ({ stamp, commands, author, ticket, ceilings, operation = OPERATION.TRANSACTION }) => {
    fuel = 0;
    const command =
      typeof commands === 'string'
        ? { operation, value: bytesOf(commands) }
        : { operation: OPERATION.COMMANDS, value: encodeCommandList(commands) };
    const named = author === undefined ? {} : { flags: COMMAND_FLAG.AUTHOR, key: bytesOf(author) };
    const held = ticket === undefined ? {} : { key: bytesOf(ticket) };
    const entry = commandsEntry(
      replica.state.appliedIndex + 1,
      stamp,
      [{ ...command, ...named, ...held }],
      group,
    );
    const row = replica.apply(ceilings === undefined ? entry : withCeilings(entry, ceilings))[0]!;
    return { ...row, fuel, stateHash: `${replica.state.chainHigh} ${replica.state.chainLow}` };
  };
}

export const digestOf = ({ status, revision, value, fuel, stateHash }: Outcome): string =>
  createHash('sha256')
    .update(JSON.stringify([status, revision, value, fuel, stateHash]))
    .digest('base64')
    .slice(0, 4);
