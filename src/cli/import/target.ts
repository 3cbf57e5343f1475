/**
 * Writes batches to the cluster. Repeating a SET is harmless, so a batch is retried at the next
 * address after any passing failure, even if its outcome is unknown.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { EXIT } from '../../base/errors.ts';
import { type Access, AccessError, ANONYMOUS } from '../../client/access.ts';
import { type Address, addressText } from '../../client/address.ts';
import { allEndpointsOf } from '../../client/endpoints.ts';
import { ConnectionLost, type RespConnection } from '../../client/resp-connection.ts';
import { accessErrorOf, openResp } from '../../client/resp-login.ts';
import { type RespReply, textOf, type Word } from '../../core/protocol/resp/client.ts';
import { clockByKey, type Reading } from './clocks.ts';
import { ImportFailure } from './failure.ts';
import type { Item } from './source.ts';

const RETRY_PAUSE_MS = 200;
const PASSING = /^(CLUSTERDOWN|TRYAGAIN|REFUSED|UNCERTAIN) /;
const NO_DATABASES = /DB index is out of range|FEATURE_LEVEL_TOO_LOW/;
const FULL = 'the quota is used up. Raise it with `kv config set quota`.';

type Commands = readonly (readonly Word[])[];

export class Target {
  /** The database of the following writes. */
  database = 0;
  /** The connection's database. */
  #selected = 0;
  #addresses: readonly Address[];
  readonly #timeoutMs: number;
  readonly #access: Access;
  #failovers = 0;
  /** Why TLS failed at some node, or null. Another node may have a better certificate. */
  #tlsError: AccessError | null = null;
  #connection: RespConnection | null = null;

  constructor(addresses: readonly Address[], timeoutMs: number, access = ANONYMOUS) {
    this.#access = access;
    this.#addresses = addresses;
    this.#timeoutMs = timeoutMs;
  }

  /** Tries each address once, so that a wrong one fails at once. */
  async open(): Promise<void> {
    this.#addresses = await allEndpointsOf(this.#addresses);
    const faults: string[] = [];
    for (const _ of this.#addresses) {
      const fault = await this.#attempt([['PING']]);
      if (typeof fault !== 'string') return;
      faults.push(fault);
    }
    if (this.#tlsError !== null) throw this.#tlsError;
    const message = `no node can be reached (${faults.join('; ')}). Name the cluster with --to.`;
    throw new ImportFailure(EXIT.UNAVAILABLE, message);
  }

  /** Whether the cluster is at feature level 4. */
  async hasDatabases(): Promise<boolean> {
    // After a read, the node knows the level.
    const probe = [['DBSIZE'], ['SELECT', '1'], ['SELECT', `${this.database}`]];
    try {
      await this.#persist(() => probe);
      return true;
    } catch (error) {
      // A user with rights on some keys only may not count them. Users need level 4.
      if (error instanceof AccessError && error.code === 'FORBIDDEN') return true;
      if (error instanceof ImportFailure && NO_DATABASES.test(error.message)) return false;
      throw error;
    }
  }

  /** `clocksAgree`: keys keep the exact time of their expiry, and otherwise their remaining time. */
  async write(items: readonly Item[], clocksAgree: boolean): Promise<void> {
    await this.#persist(() => items.map((item) => commandOf(item, clocksAgree)));
  }

  /** Writes `item`, which has an expiry, and reads the cluster's clock from it. */
  async readClock(item: Item): Promise<Reading | null> {
    await this.write([item], false);
    return await clockByKey((commands) => this.#persist(() => commands), item.key);
  }

  close(): void {
    this.#connection?.close();
    this.#connection = null;
    this.#selected = 0;
  }

  /** Builds the commands again for each attempt, since less time remains. */
  async #persist(commands: () => Commands): Promise<RespReply[]> {
    let outcome = await this.#attempt(commands());
    for (const endAt = performance.now() + this.#timeoutMs; typeof outcome === 'string'; ) {
      if (performance.now() > endAt)
        throw new ImportFailure(EXIT.UNAVAILABLE, `cannot write to ${outcome}`);
      await sleep(RETRY_PAUSE_MS);
      outcome = await this.#attempt(commands());
    }
    return outcome;
  }

  /** Returns the replies. Otherwise it returns the failure and moves to the next address. */
  async #attempt(commands: Commands): Promise<RespReply[] | string> {
    const address = this.#addresses[this.#failovers % this.#addresses.length]!;
    let fault: string;
    try {
      this.#connection ??= await openResp(address, this.#access, this.#timeoutMs);
      const replies = await this.#send(this.#connection, commands);
      const refused = replies.find(({ kind }) => kind === '-');
      if (refused === undefined) return replies;
      fault = textOf(refused)!;
      if (!PASSING.test(fault)) throw accessErrorOf(refused) ?? refusal(fault);
    } catch (error) {
      if (error instanceof AccessError && error.code === 'TLS_FAILED') this.#tlsError = error;
      else if (!(error instanceof ConnectionLost)) throw error;
      fault = error.message;
    }
    this.close();
    this.#failovers++;
    return `${addressText(address)}: ${fault}`;
  }

  /** It waits for SELECT: if that fails, the writes would go to another database. */
  async #send(connection: RespConnection, commands: Commands): Promise<RespReply[]> {
    if (this.#selected !== this.database) {
      const reply = await connection.call('SELECT', `${this.database}`);
      if (reply.kind === '-') return [reply];
      this.#selected = this.database;
    }
    return await connection.pipeline(commands);
  }
}

function commandOf({ key, value, expiry }: Item, clocksAgree: boolean): Word[] {
  if (expiry === null) return ['SET', key, value];
  if (clocksAgree && expiry.at !== null) return ['SET', key, value, 'PXAT', `${expiry.at}`];
  const leftMs = expiry.leftMs - BigInt(Math.floor(performance.now() - expiry.readAt));
  // A key whose time is up still replaces an older copy.
  return ['SET', key, value, 'PX', `${leftMs > 0n ? leftMs : 1n}`];
}

function refusal(text: string): ImportFailure {
  const exit = /^(OOM|MISCONF) /.test(text) ? EXIT.OVERLOADED : EXIT.ERROR;
  return new ImportFailure(
    exit,
    `the cluster refused a write: ${text.startsWith('OOM') ? FULL : text}`,
  );
}
