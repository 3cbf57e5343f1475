/**
 * A Redis client that replaces a list and some strings as a whole, and one that reads them slowly at any node (ADR 0133).
 *
 * 1. Each reply has all items of one write. That write is not older than the last one that was acknowledged
 *    before the read, unless its outcome is unknown.
 * 2. The reader's own later write in the same pipeline is never in the reply.
 */
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { violate } from '../../check/online/violate.ts';
import { recur } from '../../run/recur.ts';
import type { Scenario } from '../../scenarios/scenario.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import { Caller } from './caller.ts';

const SLOW_READERS_EVENT = eventKind('slow-readers');
const LIST = '{slow}list';
const STRINGS = Array.from({ length: 6 }, (_, n) => `{slow}${n}`);
/** So many elements make a tree. */
const ELEMENTS = 132;

/** A few of them are long enough to leave memory. */
const itemsOf = (write: number, count: number): string[] =>
  Array.from({ length: count }, (_, n) => `${write}.${n} `.padEnd(n % 44 === 5 ? 300 : 0, '-'));

export class SlowReaders {
  readonly #scenario: Scenario;
  readonly #stream: Stream;
  /** For each write, whether it was acknowledged. */
  readonly #writes: boolean[] = [];
  #writer: Caller | null = null;
  #reader: Caller | null = null;
  #isOver = false;

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
    this.#stream = scenario.world.streams.stream('slow-readers');
  }

  start(meanMs = this.#stream.pick([150, 400])): void {
    const { scheduler } = this.#scenario.world;
    recur({ scheduler, kind: SLOW_READERS_EVENT, stream: this.#stream, meanMs }, () => {
      if (this.#isOver) return 'over';
      this.#writer = this.#connected(this.#writer);
      this.#reader = this.#connected(this.#reader);
      if (this.#writer.isIdle && this.#stream.permille(300)) this.#write(this.#writer);
      if (this.#reader.isIdle) this.#read(this.#reader);
      if (this.#reader.connection.isOpen) this.#reader.connection.read(this.#stream.permille(400));
      return 'again';
    });
  }

  end(): void {
    this.#isOver = true;
    this.#writer?.disconnect();
    this.#reader?.connection.close(true);
  }

  #connected(caller: Caller | null): Caller {
    if (caller?.isOverdue || (caller?.isIdle && this.#stream.permille(50)))
      caller.connection.close(true);
    if (caller?.isOver === false) return caller;
    return new Caller(this.#scenario, this.#stream.pick(this.#scenario.reachable), 'slow');
  }

  #write(caller: Caller): void {
    const write = this.#writes.push(false) - 1;
    const push = ['RPUSH', LIST, ...itemsOf(write, ELEMENTS)];
    const trim = ['LTRIM', LIST, `${-ELEMENTS}`, '-1'];
    const values = itemsOf(write, STRINGS.length);
    const commands = [
      ...(this.#stream.permille(500) ? [push, trim] : [['DEL', LIST], push]),
      ['MSET', ...STRINGS.flatMap((key, n) => [key, values[n]!])],
    ];
    caller.sendAll([['MULTI'], ...commands, ['EXEC']], ([name], { kind }) => {
      if (name === 'EXEC') this.#writes[write] = kind === '*';
    });
  }

  #read(caller: Caller): void {
    const floor = this.#writes.lastIndexOf(true);
    const ownWrite = this.#stream.permille(200) ? this.#writes.length : -1;
    // Several replies fill the connection's window.
    for (let left = this.#stream.pick([1, 1, 4]); left > 0; left--) {
      const isList = this.#stream.permille(700);
      const words = isList
        ? ['LRANGE', LIST, '0', '-1']
        : ['MGET', ...STRINGS.flatMap((key, n) => [key, `slow-none-${n}`])];
      caller.send(words, ({ kind, items }) => {
        if (kind === '-') return;
        const texts = items.map(textOf).filter((_, n) => isList || n % 2 === 0);
        this.#check(texts, { floor, ownWrite }, isList ? ELEMENTS : STRINGS.length);
      });
    }
    if (ownWrite >= 0) this.#writeUnordered(caller);
  }

  /** Rule 2. Its acknowledgement is ignored, because it may run before or after a write of the other client. */
  #writeUnordered(caller: Caller): void {
    const write = this.#writes.push(false) - 1;
    const values = itemsOf(write, STRINGS.length);
    caller.send(['MSET', ...STRINGS.flatMap((key, n) => [key, values[n]!])]);
  }

  #check(
    texts: readonly (string | null)[],
    { floor, ownWrite }: { floor: number; ownWrite: number },
    count: number,
  ): void {
    if (floor < 0 && texts.every((text) => text === null)) return;
    const write = Number.parseInt(texts[0] ?? '', 10);
    if (texts.join() !== itemsOf(write, count).join())
      violate('linearizable', `a reply is of no single moment: ${texts.join().slice(0, 2000)}`);
    if (write === ownWrite || (write < floor && this.#writes[write]))
      violate('linearizable', `a read after write ${floor} has the items of write ${write}`);
  }
}
