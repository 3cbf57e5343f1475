/** What a script is, and the words that scripts are written in. */

import assert from 'node:assert/strict';
import { errorRow, isErrorCode } from '../../../src/base/errors.ts';
import { STATUS } from '../../../src/core/types.ts';
import type { ClientOptions } from '../../js/apex_kv.js';
import type { Backend } from './backend.ts';
import { type Call, type Client, hex } from './driver.ts';
import * as frames from './frames.ts';
import { untilWithin } from './polling.ts';
import { RealBackend } from './real-backend.ts';
import type { Fate, Rule, ScriptedServer } from './server.ts';

/** Only catches hangs. A script that tests a timeout sets its own. */
export const PATIENCE_MS = 90_000;

export interface World {
  readonly server: ScriptedServer;
  readonly backend: Backend;
  /** A key that no other run uses. */
  readonly key: string;
  /** For how long a script under load runs. */
  readonly seconds: number;
  /** An empty folder. */
  readonly folder: string;
  /** A new client, by default of all three addresses. */
  open(options?: ClientOptions, addresses?: readonly string[]): Promise<Client>;
}

export interface Script {
  readonly name: string;
  /** A real cluster may elect a leader at any time, so scripts that count frames use the fake. */
  readonly on: 'fake' | 'real' | 'both';
  /** Returns 'absent' if the client does not have the feature. */
  // biome-ignore lint/suspicious/noConfusingVoidType: most scripts return nothing
  run(world: World): Promise<void | 'absent'>;
}

export const get = (key: string): Call => ({ op: 'get', key });
export const put = (key: string, value: string | Buffer): Call => ({ op: 'put', key, value });
export const increment = (key: string, by = '1'): Call => ({ op: 'increment', key, by });
export const call = (...words: string[]): Call => ({ op: 'call', words });
export const evaluate = (
  source: string,
  keys: string[] = [],
  words: (string | Buffer)[] = [],
): Call => ({ op: 'eval', source, keys, words });
export const publish = (key: string, value: string): Call => ({ op: 'publish', key, value });
export const subscribe = (channels: string[], patterns: string[] = []): Call => ({
  op: 'subscribe',
  channels,
  patterns,
});
export const RECEIVE: Call = { op: 'receive' };

export const UPDATE: Call = { op: 'update' };

export const bytes = (text: string | Buffer) => ({ bytes: hex(text) });
export const integer = (digits: number | string) => ({ integer: `${digits}` });
export const message = (channel: string, data: string | Buffer, pattern: string | null = null) => ({
  channel,
  pattern,
  data: hex(data),
});

export const times = <T>(count: number, make: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => make(at));

/** The results of `count` increments of a counter that stood at `from`. */
export const sums = (count: number, from = 0): string[] => times(count, (at) => `${from + at + 1}`);

export const until = (what: string, holds: () => boolean | Promise<boolean>): Promise<void> =>
  untilWithin(what, PATIENCE_MS, async () => holds());

export function refuse(code: string, retryAfterMs = 0): Fate {
  const outcome = isErrorCode(code) ? errorRow(code).outcome : 'not-applied';
  return { isServed: false, reply: (seq) => frames.refusal(seq, { code, outcome, retryAfterMs }) };
}

/** The result of a CALL, in RESP3. */
export const answer = (value: string, revision = 0): Fate => ({
  isServed: false,
  reply: (seq) => frames.result(seq, { status: STATUS.VALUE, revision, value }),
});

export const redirectTo = (address: string): Fate => ({
  isServed: false,
  reply: (seq) => frames.redirect(seq, address),
});

export const SERVE: Fate = { isServed: true };
/** The request is applied, and the connection closes in place of the reply. */
export const LOSE_REPLY: Fate = { isServed: true, reply: 'close' };
export const LOSE_REQUEST: Fate = { isServed: false, reply: 'close' };
export const SILENCE: Fate = { isServed: false, reply: 'none' };

/** The next requests with this command meet these fates. All others are served. */
export function next(command: string, ...fates: Fate[]): Rule {
  return (request) => (request.command === command ? fates.shift() : undefined);
}

/** Holds back the replies to this command, from now until the returned function is called. */
export function holdReplies(server: ScriptedServer, command: string): () => void {
  const { promise: after, resolve } = Promise.withResolvers<void>();
  server.rule = (request) => (request.command === command ? { ...SERVE, after } : undefined);
  return resolve;
}

export function realOf({ backend }: World): RealBackend {
  assert(backend instanceof RealBackend, 'the script needs real nodes');
  return backend;
}

/** A client of the real nodes, since the scripted server passes no watch on. It starts at the leader. */
export async function direct(world: World, options?: ClientOptions): Promise<Client> {
  return await world.open(options, realOf(world).addresses(await world.backend.leader()));
}

/** A client that is connected, has a session, and may pipeline. */
export async function warm({ open, key }: World, options?: ClientOptions): Promise<Client> {
  const client = await open(options);
  await client.must({ op: 'delete', key, timeoutMs: PATIENCE_MS });
  return client;
}
