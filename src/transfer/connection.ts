/** The cluster as a transfer sees it: every command is repeatable, and an outage is a TransferFailure. */
import { EXIT } from '../base/exit.ts';
import { type Access, AccessError } from '../client/access.ts';
import type { Address } from '../client/address.ts';
import { Unserved } from '../client/failover.ts';
import { type Commands, RespCaller } from '../client/resp-caller.ts';
import { SERVED_LEVEL_MIN } from '../core/capabilities.ts';
import { type RespReply, textOf } from '../core/protocol/resp/client.ts';
import { TransferFailure } from './failure.ts';

export type { Commands };

/** Tools write only to clusters at a level that has all types of data. */
export const oldLevelFailure = (name: string): TransferFailure =>
  new TransferFailure(
    EXIT.ERROR,
    `${name} is below feature level ${SERVED_LEVEL_MIN}. Upgrade its nodes, and start them with --raise-level.`,
  );

export class ClusterConnection {
  /** The database of the following commands. */
  database = 0;
  readonly #caller: RespCaller;
  readonly #timeoutMs: number;

  constructor(addresses: readonly Address[], timeoutMs: number, access: Access) {
    this.#caller = new RespCaller(addresses, access, timeoutMs);
    this.#timeoutMs = timeoutMs;
  }

  /** Tries each address once, so that a wrong one fails at once. `flag` names the cluster. */
  async open(flag: string): Promise<void> {
    // A node that is starting refuses PING, but it can be reached.
    await this.#caller.call([['ECHO', '']], { isRepeatable: true }).catch((error) => {
      if (!(error instanceof Unserved)) throw error;
      if (error.code === 'TLS_FAILED') throw new AccessError(error.code, error.detail);
      const message = `no node can be reached (${error.reasons}). Name the cluster with ${flag}.`;
      throw new TransferFailure(EXIT.UNAVAILABLE, message);
    });
  }

  /** Returns the node that has answered last. */
  async lastNode(): Promise<Address> {
    return (await this.#caller.nodes.round().next()).value;
  }

  /** Throws if INFO shows a level at which this version does not serve. `name` is the cluster's. */
  async demandServedLevel(name: string): Promise<void> {
    const info = textOf((await this.send([['INFO', 'server']]))[0]!) ?? '';
    // The releases up to level 5 lack the field. A node says 0 while it is not sure.
    const level = Number(/^apex_feature_level:(\d+)/m.exec(info)?.[1] ?? 1);
    if (/^apex_/m.test(info) && level > 0 && level < SERVED_LEVEL_MIN) throw oldLevelFailure(name);
  }

  /**
   * Sends commands, which must be harmless to repeat. A permanent error is returned as the
   * command's reply.
   */
  send(commands: Commands): Promise<RespReply[]> {
    const rules = { isRepeatable: true, retryForMs: this.#timeoutMs };
    this.#caller.database = this.database;
    return this.#caller.call(commands, rules).catch((error) => {
      if (!(error instanceof Unserved)) throw error;
      throw new TransferFailure(EXIT.UNAVAILABLE, `cannot use the cluster at ${error.reasons}`);
    });
  }

  close(): void {
    this.#caller.close();
  }
}
