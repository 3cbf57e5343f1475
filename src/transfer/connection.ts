/** Sends reads to a cluster in Redis' protocol. After a passing failure it tries the next address. */
import { setTimeout as sleep } from 'node:timers/promises';
import { EXIT } from '../base/exit.ts';
import { type Access, AccessError } from '../client/access.ts';
import { type Address, addressText } from '../client/address.ts';
import { allEndpointsOf } from '../client/endpoints.ts';
import { ConnectionLost, type RespConnection } from '../client/resp-connection.ts';
import { openResp } from '../client/resp-login.ts';
import { type RespReply, textOf, type Word } from '../core/protocol/resp/client.ts';
import { COMMANDS_LEVEL, LEVEL_5, TRANSACTIONS_LEVEL } from '../core/settings.ts';
import { TransferFailure } from './failure.ts';
import { isUnknownCommand, onFields } from './field-times.ts';

const RETRY_PAUSE_MS = 200;
const PASSING = /^(CLUSTERDOWN|TRYAGAIN|REFUSED|UNCERTAIN) /;

export type Commands = readonly (readonly Word[])[];

export class ClusterConnection {
  /** The database of the following commands. */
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

  constructor(addresses: readonly Address[], timeoutMs: number, access: Access) {
    this.#access = access;
    this.#addresses = addresses;
    this.#timeoutMs = timeoutMs;
  }

  /** Tries each address once, so that a wrong one fails at once. `flag` names the cluster. */
  async open(flag: string): Promise<void> {
    this.#addresses = await allEndpointsOf(this.#addresses);
    const faults: string[] = [];
    for (const _ of this.#addresses) {
      const fault = await this.#attempt([['PING']]);
      if (typeof fault !== 'string') return;
      faults.push(fault);
    }
    if (this.#tlsError !== null) throw this.#tlsError;
    const message = `no node can be reached (${faults.join('; ')}). Name the cluster with ${flag}.`;
    throw new TransferFailure(EXIT.UNAVAILABLE, message);
  }

  /** Whether the cluster is at feature level 4, which has databases and collections. */
  async isAtLevel(): Promise<boolean> {
    // After a read, the node knows the level. A user may lack the right to this one.
    const [, other] = await this.send([
      ['DBSIZE'],
      ['SELECT', '1'],
      ['SELECT', `${this.database}`],
    ]);
    return other!.kind !== '-' || textOf(other!)!.startsWith('NOPERM');
  }

  /** Its feature level, as far as it matters here: 3 stands for any lower one, and 5 for any higher. */
  async level(): Promise<number> {
    if (!(await this.isAtLevel())) return TRANSACTIONS_LEVEL;
    const [reply] = await this.send([onFields('HTTL', '', [''])]);
    return isUnknownCommand(reply!) ? COMMANDS_LEVEL : LEVEL_5;
  }

  /** An error that does not pass is returned as its reply. */
  async send(commands: Commands): Promise<RespReply[]> {
    let outcome = await this.#attempt(commands);
    for (const endAt = performance.now() + this.#timeoutMs; typeof outcome === 'string'; ) {
      if (performance.now() > endAt)
        throw new TransferFailure(EXIT.UNAVAILABLE, `cannot use the cluster at ${outcome}`);
      await sleep(RETRY_PAUSE_MS);
      outcome = await this.#attempt(commands);
    }
    return outcome;
  }

  close(): void {
    this.#connection?.close();
    this.#connection = null;
    this.#selected = 0;
  }

  /** Returns the replies. Otherwise it returns the failure and moves to the next address. */
  async #attempt(commands: Commands): Promise<RespReply[] | string> {
    const address = this.#addresses[this.#failovers % this.#addresses.length]!;
    let fault: string;
    try {
      this.#connection ??= await openResp(address, this.#access, this.#timeoutMs);
      const replies = await this.#pipeline(this.#connection, commands);
      const refused = replies.find((reply) => reply.kind === '-' && PASSING.test(textOf(reply)!));
      if (refused === undefined) return replies;
      fault = textOf(refused)!;
    } catch (error) {
      if (error instanceof AccessError && error.code === 'TLS_FAILED') this.#tlsError = error;
      else if (!(error instanceof ConnectionLost)) throw error;
      fault = error.message;
    }
    this.close();
    this.#failovers++;
    return `${addressText(address)}: ${fault}`;
  }

  /** It waits for SELECT: if that fails, the commands would use another database. */
  async #pipeline(connection: RespConnection, commands: Commands): Promise<RespReply[]> {
    if (this.#selected !== this.database) {
      const reply = await connection.call('SELECT', `${this.database}`);
      if (reply.kind === '-') return commands.map(() => reply);
      this.#selected = this.database;
    }
    return await connection.pipeline(commands);
  }
}
