/** A running Redis as the source of an import. It gets only commands that read. */
import type { ConnectionOptions } from 'node:tls';
import { encodeUtf8 } from '../../base/text.ts';
import { addressText } from '../../client/address.ts';
import { ConnectionLost, RespConnection } from '../../client/resp-connection.ts';
import { type RespReply, textOf, type Word } from '../../core/protocol/resp/client.ts';
import type { Server } from '../pages.ts';
import { KeyReader, type ReaderOptions } from '../reader.ts';
import { lossOf, refusalOf } from './advice.ts';
import { clockByField, clockByKey, clockByTime, type Reading } from './clocks.ts';
import type { Database, Survey } from './databases.ts';
import { databasesIn, infoIn, isClusterNode } from './survey.ts';
import type { RedisUrl } from './url.ts';

/** Without INFO, each database costs a round trip. */
const PROBED_DATABASES_MAX = 256;

export class Source {
  readonly #url: RedisUrl;
  readonly #connection: RespConnection;
  readonly #usesTls: boolean;
  /** The AUTH that Redis has accepted, if any. */
  login: readonly Word[] | null = null;
  #hasAnswered = false;
  #database = 0;
  /** Redis 7 also tells the exact expiry. A user may have the right to only one of the two. */
  #tells = { remaining: true, exact: false };

  constructor(url: RedisUrl, tls: ConnectionOptions | null, timeoutMs: number) {
    this.#url = url;
    this.#usesTls = tls !== null;
    this.#connection = new RespConnection(url.address, { timeoutMs, tls });
  }

  async open(fallbackPassword: string): Promise<Survey> {
    const { database } = this.#url;
    const notes = await this.logIn(fallbackPassword);
    await this.select(database ?? 0);
    const [size] = await this.ask([['DBSIZE']]);
    const probes = [['PEXPIRETIME', ''], ['PTTL', ''], ['INFO'], ['HELLO', '2']];
    const [exact, remaining, info, hello] = await this.send(probes);
    this.#tells = { exact: mayRun(exact!), remaining: mayRun(remaining!) || !mayRun(exact!) };
    if (!this.#tells.remaining) {
      notes.push("could not check Redis' clock, and assumed this machine's: the user lacks +pttl");
    }
    const first = { index: this.#database, keys: Number(textOf(size!)) };
    let all = info!.kind === '-' ? null : databasesIn(info!);
    if (database === null) all ??= await this.#probeDatabases();
    const isInCluster = isClusterNode(infoIn(info!), hello!);
    const others = (all ?? []).filter(({ index }) => index !== first.index);
    const maySelect = others.length === 0 || (await this.#trySelect(others[0]!.index)) === null;
    return { first, others, knowsOthers: all !== null, maySelect, isInCluster, notes };
  }

  async select(database: number): Promise<void> {
    const error = database === this.#database ? null : await this.#trySelect(database);
    if (error !== null) throw refusalOf(this.name, 'SELECT', error);
  }

  /** Reads Redis' clock by `key`, which must have an expiry. Returns null if Redis does not tell. */
  readClock(key: Uint8Array): Promise<Reading | null> {
    const { exact, remaining } = this.#tells;
    if (exact && remaining) return clockByKey((commands) => this.ask(commands), key);
    return clockByTime((commands) => this.send(commands));
  }

  /** Reads Redis' clock by a field that has an expiry. Returns null if Redis does not tell. */
  async readFieldClock(key: Uint8Array, field: Uint8Array): Promise<Reading | null> {
    const send = this.send.bind(this);
    return (await clockByField(send, key, field)) ?? (await clockByTime(send));
  }

  /** Returns a reader of the selected database. */
  reader(options: Omit<ReaderOptions, 'tells'>, lacks: Server['lacks'] = () => {}): KeyReader {
    const server = {
      lacks,
      send: this.send.bind(this),
      refusalOf: (command: string, reply: RespReply) =>
        refusalOf(this.name, command, textOf(reply)!),
    };
    return new KeyReader(server, { ...options, tells: this.#tells });
  }

  close(): void {
    this.#connection.close();
  }

  /** Returns Redis' error, or null. */
  async #trySelect(database: number): Promise<string | null> {
    const [reply] = await this.send([['SELECT', `${database}`]]);
    if (reply!.kind === '-') return textOf(reply!)!;
    this.#database = database;
    return null;
  }

  /** Returns the databases after 0 that have keys, or null if Redis refuses SELECT. */
  async #probeDatabases(): Promise<Database[] | null> {
    const found: Database[] = [];
    for (let index = 1; index < PROBED_DATABASES_MAX; index++) {
      const error = await this.#trySelect(index);
      if (error !== null)
        return index > 1 || /out of range|not allowed in cluster/.test(error) ? found : null;
      const [size] = await this.ask([['DBSIZE']]);
      const keys = Number(textOf(size!));
      if (keys > 0) found.push({ index, keys });
    }
    return found;
  }

  /** Returns a note if Redis refuses the URL's only word, but needs no login. */
  async logIn(fallbackPassword: string): Promise<string[]> {
    const fallback = encodeUtf8(fallbackPassword);
    const { user, password } = this.#url;
    const secret = password || fallback;
    if (!user && secret.length === 0) return [];
    this.login = user ? ['AUTH', user, secret] : ['AUTH', secret];
    const [reply] = await this.send([this.login]);
    if (reply!.kind !== '-') return [];
    if (user === null && password !== '' && fallback.length > 0) {
      // The word before the @ is no password, so it is the user of REDISCLI_AUTH.
      this.login = ['AUTH', password, fallback];
      await this.ask([this.login]);
      return [];
    }
    const isOneWord = fallback.length === 0 && (user === null || password === '');
    if (isOneWord && (await this.send([['DBSIZE']]))[0]!.kind === ':') {
      this.login = null;
      return ['Redis refused the login in the URL; reading as its default user'];
    }
    throw refusalOf(this.name, 'AUTH', textOf(reply!)!);
  }

  /** Sends a pipeline, and throws if any reply is an error. */
  async ask(commands: readonly (readonly Word[])[]): Promise<RespReply[]> {
    const replies = await this.send(commands);
    const at = replies.findIndex(({ kind }) => kind === '-');
    if (at >= 0) throw refusalOf(this.name, `${commands[at]![0]}`, textOf(replies[at]!)!);
    return replies;
  }

  async send(commands: readonly (readonly Word[])[]): Promise<RespReply[]> {
    try {
      const replies = await this.#connection.pipeline(commands);
      this.#hasAnswered = true;
      return replies;
    } catch (error) {
      if (!(error instanceof ConnectionLost)) throw error;
      throw lossOf(this.name, error, { usesTls: this.#usesTls, hasAnswered: this.#hasAnswered });
    }
  }

  get name(): string {
    return `Redis at ${addressText(this.#url.address)}`;
  }
}

/** The probe's key may belong to another node, or be closed to this user. */
function mayRun(reply: RespReply): boolean {
  return reply.kind === ':' || /^(MOVED|ASK|NOPERM (?!.*\bto run\b))/.test(textOf(reply)!);
}
