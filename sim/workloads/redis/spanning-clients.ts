/**
 * Redis clients whose commands cover several groups: MGET, EXISTS, DEL, SCAN and KEYS. Each has keys
 * of its own and sends one pipeline at a time, so it knows what every reply must be.
 *
 * A key whose write has an unknown outcome may change at any time, and is not judged again.
 */
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import { violate } from '../../check/online/violate.ts';
import { recur } from '../../run/recur.ts';
import type { Scenario } from '../../scenarios/scenario.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import { Caller } from './caller.ts';

const SPANNING_EVENT = eventKind('spanning');
/** Mean intervals between a client's pipelines. 0: the run has none. */
const INTERVALS_MS = [0, 60, 150, 300];
const KEYS = 24;

interface Scan {
  cursor: string;
  /** The keys that have existed since it began, and that it has not listed. */
  readonly owed: Set<string>;
}

export class SpanningClient {
  readonly #scenario: Scenario;
  readonly #stream: Stream;
  readonly #prefix: string;
  /** Null: the key does not exist. */
  readonly #values = new Map<string, string | null>();
  /** The keys of its unanswered writes. */
  readonly #open: (readonly string[])[] = [];
  #caller: Caller | null = null;
  #scan: Scan | null = null;
  #count = 0;
  #isOver = false;

  constructor(scenario: Scenario, name: string) {
    this.#scenario = scenario;
    this.#stream = scenario.world.streams.stream(`spanning:${name}`);
    this.#prefix = `span.${name}.`;
  }

  /** With one group, other clients cover these commands. */
  start(meanMs = this.#scenario.groups.length > 1 ? this.#stream.pick(INTERVALS_MS) : 0): void {
    const { scheduler } = this.#scenario.world;
    recur({ scheduler, kind: SPANNING_EVENT, stream: this.#stream, meanMs }, () => {
      if (this.#isOver) return 'over';
      this.#step();
      return 'again';
    });
  }

  end(): void {
    this.#isOver = true;
    this.#caller?.disconnect();
  }

  #step(): void {
    const caller = this.#caller;
    if (caller === null || caller.isOver) {
      for (const keys of this.#open.splice(0)) this.#forget(keys);
      this.#caller = new Caller(
        this.#scenario,
        this.#stream.pick(this.#scenario.reachable),
        'span',
      );
    } else if (caller.isOverdue || this.#stream.permille(20)) caller.disconnect();
    else if (caller.isIdle) {
      while (this.#values.size < KEYS) this.#values.set(`${this.#prefix}${this.#count++}`, null);
      for (let left = this.#stream.pick([1, 3, 8]); left > 0; left--) this.#send(caller);
      this.#page(caller);
    }
  }

  #send(caller: Caller): void {
    const stream = this.#stream;
    const keys = stream.shuffle([...this.#values.keys()]).slice(0, stream.between(2, 6));
    const command = stream.pick([
      'SET',
      'SET',
      'SET',
      'SET',
      'SET',
      'SET',
      'DEL',
      'MGET',
      'EXISTS',
      'KEYS',
    ]);
    if (command === 'SET') {
      const value = `${this.#count++}`;
      this.#write(caller, ['SET', keys[0]!, value], value);
    } else if (command === 'DEL') this.#write(caller, ['DEL', ...keys], null);
    else if (command === 'KEYS') {
      caller.send(['KEYS', `${this.#prefix}*`], (reply) => {
        if (reply.kind !== '-') this.#checkAll(reply.items.map((item) => textOf(item)!));
      });
    } else {
      caller.send([command, ...keys], (reply) => {
        if (reply.kind === '-') this.#checkError(reply);
        else if (command === 'EXISTS') this.#checkCount(keys, reply);
        else
          for (const [at, key] of keys.entries()) this.#checkValue(key, textOf(reply.items[at]!));
      });
    }
  }

  #write(caller: Caller, words: readonly string[], value: string | null): void {
    const keys = value === null ? words.slice(1) : [words[1]!];
    this.#open.push(keys);
    if (value === null) for (const key of keys) this.#scan?.owed.delete(key);
    caller.send(words, (reply) => {
      this.#open.shift();
      if (reply.kind === '-') {
        this.#checkError(reply);
        if (textOf(reply)!.startsWith('UNCERTAIN')) this.#forget(keys);
        return;
      }
      if (value === null) this.#checkCount(keys, reply);
      for (const key of keys) if (this.#values.has(key)) this.#values.set(key, value);
    });
  }

  /** Sends the next page of its scan. A page that fails is asked for again. */
  #page(caller: Caller): void {
    const isKept = (key: string): boolean => !this.#open.some((keys) => keys.includes(key));
    const present = [...this.#values].filter(([, value]) => value !== null).map(([key]) => key);
    this.#scan ??= { cursor: '0', owed: new Set(present.filter(isKept)) };
    const scan = this.#scan;
    const count = `${this.#stream.pick([20, 1000, 1000])}`;
    caller.send(['SCAN', scan.cursor, 'MATCH', `${this.#prefix}*`, 'COUNT', count], (reply) => {
      if (reply.kind === '-') return this.#checkError(reply);
      const [cursor, page] = reply.items;
      for (const item of page!.items) scan.owed.delete(textOf(item)!);
      scan.cursor = textOf(cursor!)!;
      if (scan.cursor !== '0') return;
      if (scan.owed.size > 0) violate('client-oracle', `a scan has left out ${[...scan.owed]}`);
      this.#scan = null;
      this.#scenario.cluster.probes.sometimes('groups-scanned', true);
    });
  }

  #forget(keys: readonly string[]): void {
    for (const key of keys) this.#values.delete(key);
  }

  #checkError(reply: RespReply): void {
    const text = textOf(reply)!;
    if (text.startsWith('CROSSSLOT')) violate('client-oracle', `a command is refused: ${text}`);
  }

  #checkValue(key: string, shown: string | null): void {
    const value = this.#values.get(key);
    if (value === undefined || value === shown) return;
    violate('program-order', `MGET shows ${shown} at ${key}, and not ${value}`);
  }

  #checkCount(keys: readonly string[], reply: RespReply): void {
    const values = keys.map((key) => this.#values.get(key));
    const least = values.filter((value) => typeof value === 'string').length;
    const most = values.filter((value) => value !== null).length;
    const count = Number(textOf(reply));
    if (count >= least && count <= most) return;
    violate('program-order', `${count} of ${keys} are counted, and not ${least}`);
  }

  #checkAll(listed: readonly string[]): void {
    for (const [key, value] of this.#values) {
      if (listed.includes(key) === (value !== null)) continue;
      violate('program-order', `KEYS is wrong about ${key}, which holds ${value}`);
    }
  }
}
