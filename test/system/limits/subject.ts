/** The node that a run tests. It has a process of its own, with the least heap that allows every request. */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import net from 'node:net';
import { ApexClient, ApexError } from '../../../clients/js/apex_kv.mjs';
import { expecting } from '../../../src/backup/failure.ts';
import { Source } from '../../../src/backup/source.ts';
import type { Address } from '../../../src/client/address.ts';
import { encodeCommands, type Word } from '../../../src/core/protocol/resp/client.ts';
import { MIB } from '../heavy/data.ts';
import { exchange } from '../heavy/exchange.ts';
import type { Answer, Order } from './node.ts';

/** The least heap with which a cluster keeps the highest `request-memory`. */
const HEAP_BYTES_MIN = 1024 * MIB;
const HOST = '127.0.0.1';
/** It only catches hangs, and must hold for the restore of a million keys on a busy machine. */
export const PATIENCE_MS = 1_800_000;

export class Subject {
  /** It resolves with the process's last words, when that has ended. */
  readonly ended: Promise<string>;
  readonly #child: ChildProcess;

  #ports = { port: 0, httpPort: 0 };

  /** `without` names a fix to take out. */
  constructor(without: string | null) {
    this.#child = fork(new URL('child.ts', import.meta.url), without === null ? [] : [without], {
      execArgv: [`--max-old-space-size=${HEAP_BYTES_MIN / MIB}`],
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    let complaints = '';
    this.#child.stderr!.on('data', (text) => {
      complaints += text;
    });
    this.ended = once(this.#child, 'close').then(([status, signal]) =>
      complaints.includes('heap out of memory')
        ? `the node ran out of its heap of ${HEAP_BYTES_MIN / MIB} MiB`
        : `the node ended with ${signal ?? status}:\n${complaints.trim().slice(0, 3000)}`,
    );
  }

  get address(): Address {
    return { host: HOST, port: this.#ports.port };
  }

  /** It never resolves if the process ends. */
  async order(order: Order): Promise<Answer> {
    // `ended` reports why a message cannot be sent.
    this.#child.send(order, () => {});
    const [answer] = await once(this.#child, 'message');
    this.#ports = answer;
    return answer;
  }

  /** Sends a pipeline in Redis' protocol. Returns its first error, or null. */
  async send(commands: readonly (readonly Word[])[]): Promise<string | null> {
    const { error, lost } = await exchange(this.address, [encodeCommands(commands)]);
    return error ?? lost;
  }

  /** The same for a pipeline that may be repeated. It is repeated while a busy machine makes it time out. */
  async insist(commands: readonly (readonly Word[])[]): Promise<string | null> {
    for (;;) {
      const error = await this.send(commands);
      if (error === null || !/^(UNCERTAIN|TRYAGAIN|LOADING|CLUSTERDOWN|no reply)/.test(error))
        return error;
      await this.order({ kind: 'settle' });
    }
  }

  /** Sends one transaction in the native protocol. Returns its first error, or null. */
  async sendNative(commands: readonly (readonly Word[])[]): Promise<string | null> {
    const client = this.client(1);
    const replies = await client.callAll(commands, { raw: true }).catch((error) => {
      if (error instanceof ApexError) return [error];
      throw error;
    });
    await client.close();
    return (replies as unknown[] | null)?.find((it) => it instanceof ApexError)?.message ?? null;
  }

  client(attempts: number): ApexClient {
    const options = {
      environment: false,
      timeoutMs: PATIENCE_MS,
      stallTimeoutMs: PATIENCE_MS,
      attempts,
    };
    return new ApexClient(HOST, this.#ports.port, options);
  }

  /** Returns why the change was refused, or null. */
  async changeSettings(change: object): Promise<string | null> {
    const request = {
      method: 'POST',
      headers: { 'x-apex-kv': 'config', connection: 'close' },
      body: JSON.stringify(change),
    };
    const response = await fetch(`http://${HOST}:${this.#ports.httpPort}/api/v1/config`, request);
    const text = await response.text();
    return response.ok ? null : text;
  }

  /** The client discards what it gets, until the node closes the connection. */
  async subscribe(): Promise<void> {
    const socket = net.connect(this.address).on('error', () => socket.destroy());
    socket.write('HELLO 3\r\nCLIENT TRACKING ON BCAST\r\nPSUBSCRIBE *\r\n');
    await once(socket.resume(), 'data');
  }

  /** It waits for a node that is too busy to answer. */
  async source(): Promise<Source> {
    for (;;) {
      const source = await Source.open([{ host: HOST, port: this.#ports.httpPort }], {
        tls: null,
        login: null,
      }).catch(expecting('UNAVAILABLE'));
      if (source instanceof Source) return source;
      await this.order({ kind: 'settle' });
    }
  }

  async close(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.ended;
  }
}
