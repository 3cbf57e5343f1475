/**
 * Draws the commands of Redis clients that guard a value by WATCHing its lock, which is usually missing.
 *
 * The value changes only in a transaction that also writes the lock. The lock then goes again, in one
 * of several ways. So if an EXEC runs, the value must still be what was read after its WATCH. The
 * oracle needs only replies, and knows nothing of revisions.
 */
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import type { Cluster } from '../../run/cluster.ts';
import type { Stream } from '../../world/streams.ts';
import { type RedisRequest, wrong } from './redis-requests.ts';

const LOCK = '{guard}lock';
const VALUE = '{guard}value';
/** The commands that end the lock inside its transaction, and those that follow that. */
const ENDINGS: readonly (readonly [inside: string[], after: string[]])[] = [
  [[`DEL ${LOCK}`], []],
  [[], [`DEL ${LOCK}`]],
  [[`PEXPIRE ${LOCK} 5`], []],
  [[], [`RENAME ${LOCK} {guard}old`]],
  [[`DEL ${LOCK}`, `RPUSH ${LOCK} a`], [`LPOP ${LOCK}`]],
];

export interface LockWatcherOptions {
  readonly name: string;
  readonly stream: Stream;
  readonly probes: Cluster['probes'];
  /** The number of the current connection. */
  readonly order: () => number;
}

/** The key may be gone or of another type by the time that a command ends the lock. */
const sent = (line: string, served = (_: RespReply): void => {}): RedisRequest => ({
  words: line.split(' '),
  pending: [],
  served,
  mayFail: /^(RENAME|LPOP)/.test(line),
});

export class LockWatchers {
  readonly #options: LockWatcherOptions;
  /** The open WATCH: its connection, and the value that was read after it. */
  #watch: { readonly order: number; seen: RespReply | null } | null = null;
  #serial = 0;

  constructor(options: LockWatcherOptions) {
    this.#options = options;
  }

  draw(): RedisRequest[] {
    const { stream, order, probes } = this.#options;
    const watch = this.#watch;
    if (watch === null || watch.order !== order()) {
      return stream.permille(500) ? this.#change() : this.#beginWatch();
    }
    if (stream.permille(600)) return [sent('PING')];
    this.#watch = null;
    const check = ({ items: [value] }: RespReply): void => {
      probes.sometimes('watched-lock-failed-exec', value === undefined && watch.seen !== null);
      // A flush or an eviction takes the value without its lock.
      if (value === undefined || textOf(value) === null || watch.seen === null) return;
      if (textOf(value) !== textOf(watch.seen)) wrong(`EXEC ran although ${LOCK} came and went`);
    };
    const writes = stream.permille(700) ? [sent('SET {guard}done 1')] : [];
    return [sent('MULTI'), sent(`GET ${VALUE}`), ...writes, sent('EXEC', check)];
  }

  #beginWatch(): RedisRequest[] {
    const watch = { order: this.#options.order(), seen: null as RespReply | null };
    this.#watch = watch;
    const read = sent(`GET ${VALUE}`, (reply) => {
      watch.seen = reply;
    });
    return [sent(`WATCH ${LOCK}`), read];
  }

  #change(): RedisRequest[] {
    const { name, stream } = this.#options;
    const [inside, after] = stream.pick(ENDINGS);
    const writes = [`SET ${LOCK} ${name}`, `SET ${VALUE} ${name}.${++this.#serial}`];
    return ['MULTI', ...writes, ...inside, 'EXEC', ...after].map((line) => sent(line));
  }
}
