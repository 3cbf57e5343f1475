/**
 * The scripts that workloads send, each with its meaning as a function. So the reference store needs
 * no Lua, and shares no bug with the engine.
 */

import { SINCE } from '../../../../src/core/capabilities.ts';
import { STATUS } from '../../../../src/core/types.ts';
import { ErrorReply, type Reply } from '../words/row.ts';

/** What a script sees. `call` throws the ErrorReply of a command that fails. */
export interface Scope {
  readonly keys: readonly string[];
  readonly argv: readonly string[];
  readonly level: number;
  call(...words: string[]): Reply;
}

/** Thrown when a script exceeds a limit. The whole request then gets this status. */
export class Stopped {
  readonly status: number;

  constructor(status: number) {
    this.status = status;
  }
}

/** A Lua error names the script and the line. A returned error does not. */
export class Returned extends ErrorReply {}

export interface Known {
  readonly source: string;
  /** Null: it does not compile, with this error. */
  readonly run: ((scope: Scope) => Reply) | null;
  readonly error?: string;
}

const WRITE = "redis.call('set', KEYS[1], 'x')";

const stopping =
  (status: number) =>
  ({ call, keys }: Scope): never => {
    call('SET', keys[0]!, 'x');
    throw new Stopped(status);
  };

function protectedCall({ call, argv }: Scope): Reply {
  try {
    return call(...argv);
  } catch (error) {
    throw error instanceof ErrorReply ? new Returned(error.text) : error;
  }
}

const command = ({ call, argv }: Scope): Reply => call(...argv);

/** More than the workloads' budgets, in parts that fit. A command right after it pauses at once. */
const SPIN = "for n = 1, 4 do redis.call('time') for m = 1, 55000 do end end";

function spin({ level }: Scope): void {
  if (level < SINCE.longScripts) throw new Stopped(STATUS.SCRIPT_WORK_LIMIT);
}

/** It takes a due job as Sidekiq's scheduler does. Only the clients of queues send it. */
export const TAKE_DUE: Known = {
  source:
    "local due = redis.call('zrangebyscore', KEYS[1], '-inf', ARGV[1], 'limit', 0, 1)[1] " +
    "if due then redis.call('zrem', KEYS[1], due) return due end",
  run({ call, keys, argv }) {
    const [due] = call('ZRANGEBYSCORE', keys[0]!, '-inf', argv[0]!, 'LIMIT', '0', '1') as string[];
    if (due !== undefined) call('ZREM', keys[0]!, due);
    return due ?? null;
  },
};

export const FAMILY = {
  call: { source: 'return redis.call(unpack(ARGV))', run: command },
  pcall: { source: 'return redis.pcall(unpack(ARGV))', run: protectedCall },
  noWrites: { source: '#!lua flags=no-writes\nreturn redis.call(unpack(ARGV))', run: command },
  quoted: { source: '#!lua flags="no-writes"\nreturn redis.call(unpack(ARGV))', run: command },
  allowOom: { source: '#!lua flags=allow-oom\nreturn redis.call(unpack(ARGV))', run: command },
  unlock: {
    source: "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end",
    run: ({ call, keys, argv }) =>
      call('GET', keys[0]!) === argv[0] ? call('DEL', keys[0]!) : null,
  },
  move: {
    source:
      "local v = redis.call('getdel', KEYS[1]) or '' redis.call('select', 1) " +
      "return {redis.call('append', KEYS[2], v .. ARGV[1]), #v}",
    run({ call, keys, argv }) {
      const value = (call('GETDEL', keys[0]!) as string | null) ?? '';
      call('SELECT', '1');
      return [call('APPEND', keys[1]!, value + argv[0]), value.length];
    },
  },
  stamp: {
    source: "return redis.call('set', KEYS[1], table.concat(redis.call('time'), '.'), 'px', 400)",
    run: ({ call, keys }) =>
      call('SET', keys[0]!, (call('TIME') as string[]).join('.'), 'PX', '400'),
  },
  raise: {
    source: `${WRITE} error({err = 'RAISED after a write'})`,
    run({ call, keys }) {
      call('SET', keys[0]!, 'x');
      throw new ErrorReply('RAISED after a write');
    },
  },
  // Each run finds the collector's default, unless an earlier one has left its own in the heap.
  trace: {
    source:
      "local pause = collectgarbage('setpause', 300) " +
      "return redis.call('set', KEYS[1], pause .. ':' .. collectgarbage('setstepmul', 400))",
    run: ({ call, keys }) => call('SET', keys[0]!, '200:200'),
  },
  longBefore: {
    source: `${SPIN} return redis.call(unpack(ARGV))`,
    run(scope) {
      spin(scope);
      return command(scope);
    },
  },
  longAfter: {
    source: `local reply = redis.pcall(unpack(ARGV)) ${SPIN} return reply`,
    run(scope) {
      try {
        return protectedCall(scope);
      } finally {
        spin(scope);
      }
    },
  },
  longBetween: {
    source:
      "local first = redis.call('append', KEYS[1], ARGV[1]) " +
      `pcall(function() ${SPIN} error('caught') end) ` +
      "return {first, redis.call('append', KEYS[2], ARGV[1])}",
    run(scope) {
      const { call, keys, argv } = scope;
      const first = call('APPEND', keys[0]!, argv[0]!);
      spin(scope);
      return [first, call('APPEND', keys[1]!, argv[0]!)];
    },
  },
  loop: { source: `${WRITE} while true do end`, run: stopping(STATUS.SCRIPT_WORK_LIMIT) },
  protectedLoop: {
    source: `while true do ${WRITE} pcall(function() while true do end end) end`,
    run: stopping(STATUS.SCRIPT_WORK_LIMIT),
  },
  commandLoop: { source: `while true do ${WRITE} end`, run: stopping(STATUS.SCRIPT_WORK_LIMIT) },
  readLoop: {
    source: "while true do redis.call('time') end",
    run() {
      throw new Stopped(STATUS.SCRIPT_WORK_LIMIT);
    },
  },
  broken: {
    source: 'return (',
    run: null,
    error:
      "ERR Error compiling script (new function): user_script:1: unexpected symbol near '<eof>'",
  },
} as const satisfies Record<string, Known>;

/** A caller's rights as an entry holds them, and what they forbid. */
export const RIGHTS: ReadonlyMap<string, 'keys' | 'writes'> = new Map([
  ['~{a}0 ~{a}1 ~{k}0 ~{k}1 +@all', 'keys'],
  ['~* +@read +@scripting', 'writes'],
]);

/** Rights with rules about single commands, which need feature level 5. SPIN needs TIME. */
export const NAMING_RIGHTS = '~* &* +@all -@hash +hget -set -del -echo -pubsub +pubsub|numpat';

/** `name` is in lower case, and a subcommand is `pubsub|numsub`. */
export function isDeniedByName(name: string): boolean {
  if (name === 'hget' || name === 'pubsub|numpat') return false;
  return /^(h|pubsub\|)/.test(name) || ['set', 'del', 'echo'].includes(name);
}
