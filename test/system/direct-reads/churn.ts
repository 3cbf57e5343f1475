/**
 * A node gives only right values while its table grows, shrinks, compacts and is flushed.
 *
 * One writer sends one command at a time, and numbers these steps. A reply must show all its keys as
 * they were after one step. That step is not before the last one that was acknowledged when the read
 * was sent, nor before that of the connection's previous reply.
 */
import { REPLY } from '../../../src/core/protocol/wire.ts';
import { sized } from '../harness/size.ts';
import { demand } from '../harness/verdict.ts';
import { Dice } from './draws.ts';
import { type Clusters, DIRECT_READS, type Node } from './nodes.ts';
import { bulk, command, elementsOf, field, frame, getFrame, shown, Wire } from './wire.ts';

const KEYS = 40_000;
const KEYS_PER_STEP = 200;
/** One key in so many survives the thinning. The slab then compacts, and the shards shrink. */
const SURVIVOR_EVERY = 16;
/** More than a region of the slab, so that the keys lie in one that a flush gives back. */
const BALLAST_MIB = 70;
/** The background work visits one of the 64 shards every 10 ms. */
const BACKGROUND_MS = 800;
const DATABASE = 5;
const ABSENT = -1;

const keyOf = (number: number): string => `churn:${number}`;
const textOf = (number: number, step: number, bytes: number): string =>
  `${number}@${step};`.repeat(1 + bytes / 10);

class History {
  sent = 0;
  acknowledged = 0;
  /** For each key: pairs of a step and a size. */
  readonly #changes = Array.from({ length: KEYS }, () => [0, ABSENT]);

  /** Part of the step that is sent next. */
  change(number: number, bytes: number): void {
    this.#changes[number]!.push(this.sent + 1, bytes);
  }

  valueAt(number: number, step: number): string | null {
    const changes = this.#changes[number]!;
    let at = changes.length - 2;
    while (changes[at]! > step) at -= 2;
    return changes[at + 1] === ABSENT ? null : textOf(number, changes[at]!, changes[at + 1]!);
  }
}

class Writer {
  readonly history = new History();
  /** The keys of the latest step. Readers prefer them. */
  latest: readonly number[] = [0];
  readonly #wire: Wire;
  readonly #dice: Dice;

  constructor(wire: Wire, dice: Dice) {
    this.#wire = wire;
    this.#dice = dice;
  }

  async addBallast(): Promise<void> {
    const value = 'b'.repeat(2 ** 20);
    for (let at = 0; at < BALLAST_MIB; at++) await this.#wire.call('SET', `ballast:${at}`, value);
  }

  async write(numbers: readonly number[], bytesMax: number): Promise<void> {
    for (let at = 0; at < numbers.length; at += KEYS_PER_STEP) {
      this.latest = numbers.slice(at, at + KEYS_PER_STEP);
      const words = this.latest.flatMap((number) => {
        const bytes = this.#dice.below(bytesMax);
        this.history.change(number, bytes);
        return [keyOf(number), textOf(number, this.history.sent + 1, bytes)];
      });
      await this.#step('MSET', ...words);
    }
  }

  async remove(numbers: readonly number[]): Promise<void> {
    for (let at = 0; at < numbers.length; at += KEYS_PER_STEP) {
      this.latest = numbers.slice(at, at + KEYS_PER_STEP);
      for (const number of this.latest) this.history.change(number, ABSENT);
      await this.#step('DEL', ...this.latest.map(keyOf));
    }
  }

  /** A deadline makes a record longer, and moves its key and value. */
  async giveDeadlines(numbers: readonly number[]): Promise<void> {
    for (const end = performance.now() + BACKGROUND_MS; performance.now() < end;) {
      this.latest = [this.#dice.pick(numbers)];
      await this.#step('EXPIRE', keyOf(this.latest[0]!), '36000');
    }
  }

  async flush(name: string): Promise<void> {
    for (let number = 0; number < KEYS; number++) this.history.change(number, ABSENT);
    await this.#step(name);
  }

  async #step(...words: string[]): Promise<void> {
    this.history.sent++;
    await this.#wire.call(...words);
    this.history.acknowledged++;
  }
}

interface Kind {
  readonly protocol: 'resp' | 'frames';
  readonly keys: number;
  readonly request: (keys: readonly string[]) => string;
  readonly parts: (reply: string) => readonly string[];
  readonly part: (value: string | null) => string;
}

const respPart = (value: string | null): string => (value === null ? '$-1\r\n' : bulk(value));
const KINDS: readonly Kind[] = [
  {
    protocol: 'resp',
    keys: 1,
    request: (keys) => command('GET', ...keys),
    parts: (reply) => [reply],
    part: respPart,
  },
  {
    protocol: 'resp',
    keys: 8,
    request: (keys) => command('MGET', ...keys),
    parts: elementsOf,
    part: respPart,
  },
  {
    protocol: 'frames',
    keys: 1,
    request: ([key]) => getFrame(key!, DATABASE),
    parts: (reply) => [reply.slice(0, 6) + reply.slice(8)],
    part: (value) => {
      const [type, payload] = value === null ? [REPLY.NOT_FOUND, ''] : [REPLY.VALUE, field(value)];
      return frame(type, 0, 0, payload).replace(/^(.{6})../s, '$1');
    },
  },
];

async function open(node: Node, protocol: Kind['protocol']): Promise<Wire> {
  const wire = await Wire.open(node, protocol);
  if (protocol === 'resp') await wire.call('SELECT', `${DATABASE}`);
  return wire;
}

class Reader {
  reads = 0;
  readonly #kind: Kind;
  readonly #wire: Wire;
  #step = 0;

  constructor(kind: Kind, wire: Wire) {
    this.#kind = kind;
    this.#wire = wire;
  }

  async readSome({ history, latest }: Writer, dice: Dice): Promise<void> {
    const kind = this.#kind;
    const draw = (): number => (dice.oneIn(2) ? dice.pick(latest) : dice.below(KEYS));
    const reads = Array.from({ length: dice.size(64) }, () =>
      Array.from({ length: kind.keys }, draw),
    );
    this.#step = Math.max(this.#step, history.acknowledged);
    const replies = await this.#wire.ask(reads.map((read) => kind.request(read.map(keyOf))));
    for (const [at, numbers] of reads.entries()) {
      const parts = kind.parts(replies[at]!);
      const isAt = (step: number): boolean =>
        numbers.every((number, n) => parts[n] === kind.part(history.valueAt(number, step)));
      const from = this.#step;
      while (this.#step <= history.sent && !isAt(this.#step)) this.#step++;
      if (this.#step <= history.sent) continue;
      demand(
        false,
        `no step from ${from} to ${history.sent} gives ${numbers} ${shown(replies[at])}`,
      );
    }
    this.reads += reads.length;
  }

  close(): void {
    this.#wire.close();
  }
}

export async function churn(clusters: Clusters): Promise<string> {
  const node = await clusters.lone();
  const dice = new Dice(clusters.seed);
  const wire = await open(node, 'resp');
  const writer = new Writer(wire, dice);
  const readers = await Promise.all(
    KINDS.map(async (kind) => new Reader(kind, await open(node, kind.protocol))),
  );
  const all = Array.from({ length: KEYS }, (_, number) => number);
  const survivors = all.filter((number) => number % SURVIVOR_EVERY === 0);
  const others = all.filter((number) => number % SURVIVOR_EVERY !== 0);
  let direct = 0;
  const phase = async (what: string, change: () => Promise<void>): Promise<void> => {
    let isOver = false;
    const changed = (): Promise<void> =>
      change().finally(() => {
        isOver = true;
      });
    const read = async (reader: Reader): Promise<void> => {
      while (!isOver) await reader.readSome(writer, dice);
    };
    const reads = await node.growth(DIRECT_READS, () =>
      Promise.all([changed(), ...readers.map(read)]),
    );
    demand(reads > 0, `no direct read while the table ${what}`);
    direct += reads;
  };
  for (let cycle = 0; cycle < sized(1, 3, 10); cycle++) {
    await phase('gains a region', () => writer.addBallast());
    await phase('grows', () => writer.write(all, 100));
    await phase('is rewritten', () => writer.write(all.slice(0, KEYS / 2), 600));
    await phase('is thinned', () => writer.remove(others));
    await phase('shrinks and compacts', () => writer.giveDeadlines(survivors));
    await phase('is flushed', async () => {
      for (const name of ['FLUSHDB', 'FLUSHALL', 'FLUSHDB', 'FLUSHALL']) {
        await writer.write(survivors, 100);
        await writer.flush(name);
      }
    });
  }
  for (const open of [wire, ...readers]) open.close();
  const reads = readers.reduce((sum, reader) => sum + reader.reads, 0);
  demand(2 * direct > reads, `only ${direct} of ${reads} reads were direct`);
  return `${reads} right replies during ${writer.history.sent} changes, ${direct} of them direct`;
}
