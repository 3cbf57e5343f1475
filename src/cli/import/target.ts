/**
 * Writes batches to the cluster. Repeating a SET is harmless, so a batch is retried at the next
 * address after any passing failure, even if its outcome is unknown.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { EXIT } from '../../base/errors.ts';
import { type Address, addressText } from '../../client/address.ts';
import { ConnectionLost, RespConnection } from '../../client/resp-connection.ts';
import { textOf, type Word } from '../../core/protocol/resp/client.ts';
import { ImportFailure } from './failure.ts';
import type { Item } from './source.ts';

const RETRY_PAUSE_MS = 200;
const PASSING = /^(CLUSTERDOWN|TRYAGAIN|UNCERTAIN) /;
const FULL = 'the quota is used up. Raise it with `kv config set quota`.';

export class Target {
  readonly #addresses: readonly Address[];
  readonly #timeoutMs: number;
  #failovers = 0;
  #connection: RespConnection | null = null;

  constructor(addresses: readonly Address[], timeoutMs: number) {
    this.#addresses = addresses;
    this.#timeoutMs = timeoutMs;
  }

  /** Tries each address once, so that a wrong one fails at once. */
  async open(): Promise<void> {
    const faults: string[] = [];
    for (const _ of this.#addresses) {
      const fault = await this.#attempt([['PING']]);
      if (fault === null) return;
      faults.push(fault);
    }
    const message = `no node can be reached (${faults.join('; ')}). Name the cluster with --to.`;
    throw new ImportFailure(EXIT.UNAVAILABLE, message);
  }

  async write(items: readonly Item[]): Promise<void> {
    const commands = items.map(({ key, value, expiresAt }) =>
      expiresAt === null ? ['SET', key, value] : ['SET', key, value, 'PXAT', expiresAt],
    );
    let fault = await this.#attempt(commands);
    for (const endAt = performance.now() + this.#timeoutMs; fault !== null; ) {
      if (performance.now() > endAt)
        throw new ImportFailure(EXIT.UNAVAILABLE, `cannot write to ${fault}`);
      await sleep(RETRY_PAUSE_MS);
      fault = await this.#attempt(commands);
    }
  }

  close(): void {
    this.#connection?.close();
    this.#connection = null;
  }

  /** Null: done. Otherwise it returns the failure and moves to the next address. */
  async #attempt(commands: readonly (readonly Word[])[]): Promise<string | null> {
    const address = this.#addresses[this.#failovers % this.#addresses.length]!;
    this.#connection ??= new RespConnection(address, { timeoutMs: this.#timeoutMs });
    let fault: string;
    try {
      const refused = (await this.#connection.pipeline(commands)).find(({ kind }) => kind === '-');
      if (refused === undefined) return null;
      fault = textOf(refused)!;
      if (!PASSING.test(fault)) throw refusal(fault);
    } catch (error) {
      if (!(error instanceof ConnectionLost)) throw error;
      fault = error.message;
    }
    this.close();
    this.#failovers++;
    return `${addressText(address)}: ${fault}`;
  }
}

function refusal(text: string): ImportFailure {
  const exit = /^(OOM|MISCONF) /.test(text) ? EXIT.OVERLOADED : EXIT.ERROR;
  return new ImportFailure(
    exit,
    `the cluster refused a write: ${text.startsWith('OOM') ? FULL : text}`,
  );
}
