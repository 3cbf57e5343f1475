/**
 * Redis clients whose pipelines are more work than a turn may do: many commands on a long value, or
 * commands with many keys.
 *
 * Each pipeline has its own keys, so its replies are known. After an error they no longer are, and
 * the client disconnects. Its requests are not in the history.
 */
import type { NodeId } from '../../src/base/units.ts';
import { latin1 } from '../../src/core/commands/arguments.ts';
import { encodeCommands, RespReader } from '../../src/core/protocol/resp/client.ts';
import { violate } from '../check/online/violate.ts';
import type { ClientConnection } from '../world/net-clients.ts';
import type { ClientSink } from '../world/net-connection.ts';
import type { Stream } from '../world/streams.ts';
import { eventKind } from '../world/trace.ts';
import type { World } from '../world/world.ts';
import { recur } from './recur.ts';

const HEAVY_EVENT = eventKind('heavy');
/** Mean intervals between pipelines. 0: the run has none. */
const INTERVALS_MS = [0, 1_500, 4_000];
const PIPELINES_MAX = 8;
const TIMEOUT_MS = 6_000;
const NEVER_SECONDS = '100000000';

type Step = readonly [words: readonly string[], reply: string];

const OK = '+OK\r\n';
const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;
const number = (value: number): string => `:${value}\r\n`;

function onLongValue(stream: Stream, name: string): Step[] {
  let key = name;
  let value = 'v'.repeat(stream.pick([2_500, 9_000, 17_000]));
  const steps: Step[] = [[['SET', key, value], OK]];
  const weights = Array.from({ length: 5 }, () => stream.pick([1, 1, 8]));
  for (let left = stream.pick([10, 30]); left > 0; left--) {
    const piece = `${left}`.repeat(stream.pick([1, 100]));
    const kind = stream.weighted(weights);
    if (kind === 0) steps.push([['GET', key], bulk(value)]);
    else if (kind === 1) steps.push([['EXPIRE', key, NEVER_SECONDS], number(1)]);
    else if (kind === 2) {
      value += piece;
      steps.push([['APPEND', key, piece], number(value.length)]);
    } else if (kind === 3) {
      const at = stream.below(value.length);
      value = value.slice(0, at) + piece + value.slice(at + piece.length);
      steps.push([['SETRANGE', key, `${at}`, piece], number(value.length)]);
    } else {
      steps.push([['RENAME', key, `${name}${piece}`], OK]);
      key = `${name}${piece}`;
    }
  }
  return [...steps, [['GET', key], bulk(value)], [['DEL', key], number(1)]];
}

function onManyKeys(stream: Stream, name: string): Step[] {
  const keys = Array.from({ length: stream.pick([30, 120]) }, (_, n) => `${name}${n}`);
  return [
    [['MSET', ...keys.flatMap((key) => [key, key])], OK],
    [['MGET', ...keys], `*${keys.length}\r\n${keys.map(bulk).join('')}`],
    [['EXISTS', ...keys], number(keys.length)],
    [['DEL', ...keys], number(keys.length)],
    [['EXISTS', ...keys], number(0)],
  ];
}

export class HeavyClients {
  readonly #world: World;
  readonly #nodes: readonly NodeId[];
  readonly #stream: Stream;
  #count = 0;
  #isOver = false;
  #current: Pipeline | null = null;

  constructor(world: World, nodes: readonly NodeId[]) {
    this.#world = world;
    this.#nodes = nodes;
    this.#stream = world.streams.stream('heavy');
  }

  start(): void {
    const { scheduler, net } = this.#world;
    const stream = this.#stream;
    recur({ scheduler, kind: HEAVY_EVENT, stream, meanMs: stream.pick(INTERVALS_MS) }, () => {
      if (this.#isOver || this.#count === PIPELINES_MAX) return 'over';
      if (this.#current?.isOver === false) return 'again';
      // The tag puts all keys into one group.
      const steps = stream.pick([onLongValue, onManyKeys])(stream, `{h${this.#count++}}`);
      const pipeline = new Pipeline(steps);
      this.#current = pipeline;
      pipeline.connection = net.connect(stream.pick(this.#nodes), 'heavy', pipeline);
      scheduler.after(TIMEOUT_MS * 1_000, HEAVY_EVENT, 0, () => pipeline.disconnect());
      return 'again';
    });
  }

  end(): void {
    this.#isOver = true;
    this.#current?.disconnect();
  }
}

class Pipeline implements ClientSink {
  connection: ClientConnection | null = null;
  isOver = false;
  readonly #steps: Step[];
  readonly #reader = new RespReader();

  constructor(steps: Step[]) {
    this.#steps = steps;
  }

  connected(): void {
    this.connection?.send(encodeCommands(this.#steps.map(([words]) => words)));
  }

  received(bytes: Uint8Array): void {
    for (const reply of this.#reader.receive(bytes)) {
      if (this.isOver) return;
      const [words, expected] = this.#steps.shift()!;
      if (reply.kind === '-' || this.#steps.length === 0) this.disconnect();
      if (reply.kind === '-' || latin1(reply.bytes) === expected) continue;
      violate('program-order', `a heavy client got a wrong reply to ${words[0]} ${words[1]}`);
    }
  }

  closed(): void {
    this.connection = null;
    this.isOver = true;
  }

  disconnect(): void {
    if (!this.isOver) this.connection?.close(false);
    this.isOver = true;
  }
}
