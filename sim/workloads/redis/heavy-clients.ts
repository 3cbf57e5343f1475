/**
 * Redis clients whose pipelines are more work than a turn may do: many commands on a long value, or
 * commands with many keys.
 *
 * Each pipeline has its own keys, so a map predicts its replies. A refused command changes nothing.
 * After an unknown outcome the client disconnects. Its requests are not in the history.
 */
import type { NodeId } from '../../../src/base/units.ts';
import { latin1 } from '../../../src/core/commands/arguments.ts';
import { encodeCommands, RespReader } from '../../../src/core/protocol/resp/client.ts';
import { violate } from '../../check/online/violate.ts';
import { recur } from '../../run/recur.ts';
import type { ClientConnection } from '../../world/net-clients.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import type { World } from '../../world/world.ts';

const HEAVY_EVENT = eventKind('heavy');
/** Mean intervals between pipelines. 0: the run has none. */
const INTERVALS_MS = [0, 1_500, 4_000];
const PIPELINES_MAX = 8;
const TIMEOUT_MS = 6_000;
const NEVER_SECONDS = '100000000';

type Words = readonly string[];

function onLongValue(stream: Stream, name: string): Words[] {
  let key = name;
  const bytes = stream.pick([2_500, 9_000, 17_000]);
  const commands: Words[] = [['SET', key, 'v'.repeat(bytes)]];
  const weights = Array.from({ length: 5 }, () => stream.pick([1, 1, 8]));
  for (let left = stream.pick([10, 30]); left > 0; left--) {
    const piece = `${left}`.repeat(stream.pick([1, 100]));
    const choices = [
      ['GET', key],
      ['EXPIRE', key, NEVER_SECONDS],
      ['APPEND', key, piece],
      ['SETRANGE', key, `${stream.below(bytes)}`, piece],
      ['RENAME', key, `${name}${piece}`],
    ];
    const words = choices[stream.weighted(weights)]!;
    commands.push(words);
    if (words[0] === 'RENAME') key = words[2]!;
  }
  return [...commands, ['GET', key], ['DEL', key]];
}

function onManyKeys(stream: Stream, name: string): Words[] {
  const keys = Array.from({ length: stream.pick([30, 120]) }, (_, n) => `${name}${n}`);
  const rest = ['MGET', 'EXISTS', 'DEL', 'EXISTS'].map((command) => [command, ...keys]);
  return [['MSET', ...keys.flatMap((key) => [key, key])], ...rest];
}

const OK = '+OK\r\n';
const number = (value: number): string => `:${value}\r\n`;
const bulk = (text?: string): string =>
  text === undefined ? '$-1\r\n' : `$${text.length}\r\n${text}\r\n`;

/** Runs a command that the node has run without an error, and returns its reply. */
function predict(values: Map<string, string>, [command, ...words]: Words): string {
  const [key = '', first = '', second = ''] = words;
  const old = values.get(key) ?? '';
  const store = (value: string): string => number(values.set(key, value).get(key)!.length);
  switch (command) {
    case 'GET':
      return bulk(values.get(key));
    case 'MGET':
      return `*${words.length}\r\n${words.map((each) => bulk(values.get(each))).join('')}`;
    case 'EXPIRE':
      return number(Number(values.has(key)));
    case 'EXISTS':
      return number(words.filter((each) => values.has(each)).length);
    case 'DEL':
      return number(words.filter((each) => values.delete(each)).length);
    case 'APPEND':
      return store(old + first);
    case 'SETRANGE': {
      const at = Number(first);
      return store(old.slice(0, at).padEnd(at, '\0') + second + old.slice(at + second.length));
    }
    case 'RENAME':
      if (!values.delete(key)) return 'an error';
      values.set(first, old);
      return OK;
    default:
      for (let at = 0; at < words.length; at += 2) values.set(words[at]!, words[at + 1]!);
      return OK;
  }
}

export class HeavyClients {
  readonly #world: World;
  readonly #nodes: readonly NodeId[];
  readonly #stream: Stream;
  #count = 0;
  #isOver = false;
  #current: ClientConnection | null = null;

  constructor(world: World, nodes: readonly NodeId[]) {
    this.#world = world;
    this.#nodes = nodes;
    this.#stream = world.streams.stream('heavy');
  }

  start(meanMs = this.#stream.pick(INTERVALS_MS)): void {
    const { scheduler } = this.#world;
    const stream = this.#stream;
    recur({ scheduler, kind: HEAVY_EVENT, stream, meanMs }, () => {
      if (this.#isOver || this.#count === PIPELINES_MAX) return 'over';
      if (this.#current?.isClosed === false) return 'again';
      // The tag puts all keys into one group.
      const commands = stream.pick([onLongValue, onManyKeys])(stream, `{h${this.#count++}}`);
      const connection = this.#send(commands);
      this.#current = connection;
      scheduler.after(TIMEOUT_MS * 1_000, HEAVY_EVENT, 0, () => connection.close(false));
      return 'again';
    });
  }

  end(): void {
    this.#isOver = true;
    this.#current?.close(false);
  }

  /** Sends the commands on a new connection, and checks their replies. */
  #send(commands: Words[]): ClientConnection {
    const values = new Map<string, string>();
    const reader = new RespReader();
    const connection = this.#world.net.connect(this.#stream.pick(this.#nodes), 'heavy', {
      connected: () => connection.send(encodeCommands(commands)),
      received: (bytes) => {
        for (const reply of reader.receive(bytes)) {
          if (connection.isClosed) return;
          const words = commands.shift()!;
          const text = latin1(reply.bytes);
          if (text.startsWith('-UNCERTAIN') || commands.length === 0) connection.close(false);
          if (reply.kind === '-' || text === predict(values, words)) continue;
          violate('program-order', `a heavy client got a wrong reply to ${words[0]} ${words[1]}`);
        }
      },
    });
    return connection;
  }
}
