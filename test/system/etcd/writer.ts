/** Random changes of an etcd's keys and leases. It uses gRPC, because etcd's gateway refuses logins by certificate. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import seedrandom from 'seedrandom';
import type { Draft } from '../../../src/core/protocol/grpc/messages.ts';
import { METHOD } from '../../../src/core/protocol/grpc/methods.ts';
import { decodeMessage, encodeMessage } from '../../../src/core/protocol/grpc/objects.ts';
import type { TestFiles } from '../../../src/runtime/testing/certificates.ts';
import { HOST } from '../../../src/runtime/testing/ports.ts';
import { GrpcChannel, GrpcStatus } from '../../../src/transfer/etcd/grpc-channel.ts';
import { ALL_KEYS } from '../../../src/transfer/etcd/keys.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';

export const KEYS = 10_000;
const PUTS_AT_ONCE = 100;
const LEASES = 20;

type Call = 'Range' | 'Put' | 'Txn' | 'DeleteRange' | 'LeaseGrant' | 'LeaseRevoke' | 'Compaction';

/** The names are not valid UTF-8. */
const keyOf = (n: number) => Buffer.from(`/k/\xff\0${`${n}`.padStart(6, '0')}`, 'latin1');

export class Writer {
  readonly #channel: GrpcChannel;
  readonly #random = seedrandom('1');
  #isRunning = false;

  constructor(port: number, files: TestFiles) {
    const [ca, cert, key] = [files.ca, files.cert, files.key].map((path) => readFileSync(path));
    this.#channel = new GrpcChannel({ host: HOST, port }, { ca, cert, key });
  }

  async call<Name extends Call>(name: Name, request: Draft<`${Name}Request`>) {
    const call: Call = name;
    const method = METHOD[call === 'Compaction' ? 'Compact' : call];
    const responses = this.#channel.start(
      method,
      encodeMessage(`${name}Request` as const, request),
    );
    await responses.wait(PATIENCE_MS);
    return decodeMessage(`${name}Response` as const, responses.take()[0]!)!;
  }

  async count(): Promise<number> {
    return (await this.call('Range', { ...ALL_KEYS, countOnly: true })).count;
  }

  async fill(): Promise<void> {
    for (let first = 0; first < KEYS; first += PUTS_AT_ONCE) {
      const success = Array.from({ length: PUTS_AT_ONCE }, (_, n) => ({
        requestPut: { key: keyOf(first + n), value: Buffer.alloc(4 * n, n) },
      }));
      await this.call('Txn', { success });
    }
    await this.call('Put', { key: Uint8Array.of(0) });
    await this.call('Put', { key: Uint8Array.of(255), value: Buffer.alloc(2_000_000, 'large') });
  }

  /** Compacts at a revision that only deletes. Older versions of etcd drop that event. */
  async changeAndCompact(): Promise<void> {
    for (let changes = 0; changes < 50; changes++) await this.#change();
    const key = keyOf(this.#below(KEYS));
    await this.call('Put', { key });
    const { header } = await this.call('DeleteRange', { key });
    await this.call('Compaction', { revision: header!.revision, physical: true });
  }

  /** Changes keys until `work` ends. */
  async during(work: () => Promise<unknown>): Promise<void> {
    this.#isRunning = true;
    const changing = (async () => {
      for (; this.#isRunning; await sleep(10)) await this.#change();
    })();
    await work().finally(() => {
      this.#isRunning = false;
      return changing;
    });
  }

  close(): void {
    this.#channel.close();
  }

  #below(limit: number): number {
    return Math.floor(limit * this.#random());
  }

  async #change(): Promise<void> {
    const [n, kind] = [this.#below(KEYS), this.#below(20)];
    const id = 2n ** 62n + BigInt(this.#below(LEASES));
    const requestPut = { key: keyOf(n), value: Buffer.from(`${this.#random()}`) };
    const requestDeleteRange = { key: keyOf(n + 1), rangeEnd: keyOf(n + 4) };
    try {
      if (kind === 0) await this.call('LeaseRevoke', { id });
      else if (kind < 4) await this.call('LeaseGrant', { id, ttl: 3600 });
      else if (kind < 6) await this.call('DeleteRange', requestDeleteRange);
      else if (kind < 8)
        await this.call('Txn', { success: [{ requestPut }, { requestDeleteRange }] });
      else await this.call('Put', { ...requestPut, lease: kind < 13 ? id : 0n });
    } catch (error) {
      // The lease may be missing or exist already, and etcd may be electing a leader.
      if (!(error instanceof GrpcStatus && /lease|leader|timed out/.test(error.message)))
        throw error;
    }
  }
}
