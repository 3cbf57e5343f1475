/** A store that is being drawn: the generators' way to write to a site, and to hold pops there. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type CallSetting, expand } from '../../../sim/workloads/draws/random-calls.ts';
import type { Stream } from '../../../sim/world/streams.ts';
import { Client, Refused, type Reply, type Words, wordsOf } from './client.ts';
import type { Limit } from './coverage.ts';
import { keyLabel, type Reading, readAll, readKeys } from './reading.ts';
import type { Site } from './site.ts';

export const FAR = Date.UTC(2090, 0);
/** After this pause, all deadlines have passed that will pass during the seed. */
export const SETTLE_MS = 4;

const LIFETIMES_MS = ['1', '3600000', '86400000', '86400001', '0'];

/** A deadline is either at once or after the seed's end, so that the time of a reading does not matter. */
const CHOICES = {
  seconds: ['3600', '86400', '0'],
  ms: LIFETIMES_MS,
  'field-ms': LIFETIMES_MS,
  remembering: ['', 'IDMP-DURATION 3600', 'IDMP-MAXSIZE 2', 'IDMP-MAXSIZE index'],
};

const REFUSALS: readonly (readonly [RegExp, Limit])[] = [
  [/^OOM/, 'a full quota'],
  [/TRANSACTION_TOO_LARGE/, 'the indexing of one request'],
];

export interface Notes {
  /** The names of the generators of which a write has succeeded. */
  readonly features: Set<string>;
  readonly limits: Set<Limit>;
}

interface Queue {
  readonly database: number;
  /** The key before the first pop. */
  readonly before: Reading;
  readonly workers: Client[];
}

/** What the generators need of a server. A Redis has it too. */
export type Host = Pick<Site, 'client' | 'layout' | 'groups'>;

export class Store<Server extends Host = Site> {
  readonly site: Server;
  readonly notes: Notes;
  /** Whether the quota is full, or will be. Eviction would then go on by itself. */
  readonly isTight: boolean;
  /** The range indexes that the site had when an importer began there. A standby keeps them for its readers. */
  ownIndexes: Reading = new Map();
  readonly #queues = new Map<string, Queue>();

  constructor(site: Server, notes: Notes, isTight: boolean) {
    this.site = site;
    this.notes = notes;
    this.isTight = isTight;
  }

  /** Reads the site. An element that is under way to a worker counts as being in its queue. */
  async read(): Promise<Reading> {
    await sleep(SETTLE_MS);
    const reading = await readAll(this.site.client);
    for (const [label, { before }] of this.#queues) {
      if (before.has(label)) reading.set(label, before.get(label)!);
    }
    return reading;
  }

  /** The labels of the queues that have elements under way to a worker. */
  get heldQueues(): string[] {
    return [...this.#queues.keys()];
  }

  /** Runs each pop on a connection that stays silent afterwards, so that the cluster holds its elements. */
  async hold(database: number, key: string, pops: readonly string[]): Promise<void> {
    const queue: Queue = {
      database,
      before: await readKeys(this.site.client, key, [database]),
      workers: [],
    };
    this.#queues.set(keyLabel(database, key), queue);
    for (const pop of pops) {
      queue.workers.push(new Client(this.site.client.port));
      await queue.workers.at(-1)!.offer([['SELECT', database], pop]);
    }
  }

  /** The workers of the oldest queue confirm their replies. */
  async confirmPops(): Promise<void> {
    const [label, queue] = this.#queues.entries().next().value ?? [];
    if (queue === undefined) return;
    this.#queues.delete(label!);
    await Promise.all(queue.workers.map((it) => it.end()));
    await sleep(50);
  }

  /** Call it after a flush of one database, or with null of all, which removes the held elements too. */
  forgetPops(flushed: number | null = null): void {
    for (const [label, { database, workers }] of this.#queues) {
      if (database !== (flushed ?? database)) continue;
      for (const it of workers) it.close();
      this.#queues.delete(label);
    }
  }
}

/** What one generator writes with. */
export class Pen {
  readonly store: Store<Host>;
  readonly stream: Stream;
  /** The tags of the keys that it may write. */
  readonly tags: readonly string[];
  readonly #feature: string;

  constructor(store: Store<Host>, stream: Stream, feature: string, tags: readonly string[]) {
    this.store = store;
    this.stream = stream;
    this.tags = tags;
    this.#feature = feature;
  }

  /** Draws the words of one of the simulator's templates. */
  expand(template: string, prefix: string, isLarge = false): string[] {
    const scripts = { permille: 0, hasRunaways: false };
    const unused = { revisions: new Map(), mayFlush: false, isOneGroup: false, scripts };
    const setting: CallSetting = { ...unused, prefix, isLarge, wall: FAR, choices: CHOICES };
    return expand(this.stream, setting, template);
  }

  /** Sends a command, which may be refused. */
  async send(command: string | Words, database = 0): Promise<Reply> {
    const words = wordsOf(command);
    // Inside MULTI a blocking command does not wait.
    if (/^B[LRZ]/.test(`${words[0]}`) || words.includes('BLOCK')) {
      const [reply] = await this.transact([words], database);
      return reply!;
    }
    const replies = await this.store.site.client.offer([['SELECT', database], words, 'SELECT 0']);
    return this.#note(replies[1]!);
  }

  async sendAll(...commands: (string | Words)[]): Promise<void> {
    await Promise.all(commands.map((it) => this.send(it)));
  }

  async transact(commands: readonly Words[], database = 0): Promise<Reply[]> {
    const { client } = this.store.site;
    const all = await client.offer([
      ['SELECT', database],
      'MULTI',
      ...commands,
      'EXEC',
      'SELECT 0',
    ]);
    const replies = all.at(-2)!;
    return (Array.isArray(replies) ? replies : [replies]).map((it) => this.#note(it));
  }

  async etcd(path: string, body: object): Promise<void> {
    const reply = await this.store.site.client.etcd(path, body);
    if (!(reply instanceof Refused)) this.#note(null);
  }

  #note(reply: Reply): Reply {
    const { features, limits } = this.store.notes;
    if (!(reply instanceof Refused)) features.add(this.#feature);
    else for (const [text, limit] of REFUSALS) if (text.test(reply.text)) limits.add(limit);
    return reply;
  }
}
