/**
 * client-oracle: a Redis connection gets exactly the replies that its requests have in their order.
 *
 * 1. Nobody else uses the keys, so a private reference store predicts each reply. A request runs in the
 *    database that the connection has selected before it, and is answered in the protocol of its last HELLO.
 * 2. RESET returns to database 0 and RESP2, and ends a transaction and its WATCH.
 * 3. EXEC fails if a watched key has changed, and runs if no command has written one.
 */
import { DEFAULT_SETTINGS } from '../../src/core/settings.ts';
import type { Settings } from '../../src/core/types.ts';
import { violate } from './online/violate.ts';
import { Draft } from './reference/draft.ts';
import { showBoth, showText, showWords } from './reference/show.ts';
import { ReferenceStore } from './reference/store.ts';
import { replyTo } from './reference/words/table.ts';

type Words = readonly string[];

const OK = '+OK\r\n';
const SHOWN_REQUESTS = 8;
const SHOWN_REPLY_MAX = 80;

/** The keys that the connections of one pair share. */
export class ModelKeys {
  readonly store: ReferenceStore;
  /** The last requests of all its connections, for the message of a failure. */
  readonly recent: string[] = [];
  /** The revision of each key's last write, also if the key is gone. */
  readonly #writtenAt = new Map<string, number>();

  /** The table's hash decides the order of the fields and members in a reply. */
  constructor({ clusterId, tableSeed, hasOwnSecrets, featureLevel }: Settings) {
    const store = new ReferenceStore(
      { ...DEFAULT_SETTINGS, clusterId, tableSeed, hasOwnSecrets, featureLevel },
      0,
      0,
    );
    this.store = store;
    store.keys.onSet = ({ database, key }, old, stored) => {
      if (old !== stored) this.#writtenAt.set(`${database} ${key}`, store.revision + 1);
    };
  }

  run(words: Words, database: number, protocol: number): string {
    const draft = new Draft(this.store);
    draft.database = database;
    const reply = replyTo(draft, words, protocol);
    this.store.revision++;
    return reply;
  }

  has(database: number, key: string): boolean {
    return this.store.keys.databases[database]!.has(key);
  }

  isWrittenAfter({ database, key, revision }: Watched): boolean {
    return (this.#writtenAt.get(`${database} ${key}`) ?? 0) > revision;
  }
}

interface Watched {
  readonly database: number;
  readonly key: string;
  readonly revision: number;
}

export class ConnectionModel {
  database = 0;
  protocol = 2;
  readonly #name: string;
  readonly #keys: ModelKeys;
  #queue: Words[] | null = null;
  #watched: Watched[] = [];

  constructor(name: string, keys: ModelKeys) {
    this.#name = name;
    this.#keys = keys;
  }

  /** A refusal now would leave the state of the connection in doubt. */
  get isInTransaction(): boolean {
    return this.#queue !== null || this.#watched.length > 0;
  }

  /** Judges the reply to the connection's next request. */
  answered(words: Words, reply: string): void {
    const { recent } = this.#keys;
    const request = `${this.#name}, database ${this.database}, RESP${this.protocol}: ${showWords(words)}`;
    if (recent.push(`${request} → ${showText(reply, SHOWN_REPLY_MAX)}`) > SHOWN_REQUESTS)
      recent.shift();
    const expected = this.#expected(words, reply);
    if (reply !== expected) this.fail(`${words[0]} has the reply ${showBoth(reply, expected)}`);
  }

  fail(what: string): never {
    const requests = this.#keys.recent.map((line) => `\n    ${line}`).join('');
    violate('client-oracle', `${what}\n  The last requests on these keys were:${requests}`);
  }

  #expected(words: Words, reply: string): string {
    switch (words[0]) {
      case 'MULTI':
        this.#queue = [];
        return OK;
      case 'EXEC':
        return this.#exec();
      case 'DISCARD':
        this.#endTransaction();
        return OK;
      case 'RESET':
        this.#endTransaction();
        [this.database, this.protocol] = [0, 2];
        return '+RESET\r\n';
      default:
        return this.#queue?.push(words) ? '+QUEUED\r\n' : this.#run(words, reply);
    }
  }

  #run(words: Words, reply: string): string {
    const { database, protocol } = this;
    switch (words[0]) {
      case 'SELECT':
        this.database = Number(words[1]);
        return OK;
      case 'HELLO': {
        this.protocol = Number(words[1] ?? protocol);
        const start = this.protocol === 3 ? '%' : '*';
        return reply.startsWith(start) ? reply : `${start}…`;
      }
      case 'WATCH': {
        const { revision } = this.#keys.store;
        for (const key of words.slice(1))
          this.#watched.push({
            database,
            key,
            revision,
          });
        return OK;
      }
      case 'UNWATCH':
        this.#watched = [];
        return OK;
      default:
        return this.#keys.run(words, database, protocol);
    }
  }

  #exec(): string {
    const keys = this.#keys;
    const queue = this.#queue!;
    const changed = this.#watched.filter((it) => keys.isWrittenAfter(it));
    this.#endTransaction();
    const failed = this.protocol === 3 ? '_\r\n' : '*-1\r\n';
    if (changed.length > 0) return failed;
    return `*${queue.length}\r\n${queue.map((words) => this.#run(words, '')).join('')}`;
  }

  #endTransaction(): void {
    this.#queue = null;
    this.#watched = [];
  }
}
