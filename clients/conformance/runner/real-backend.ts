/**
 * A real cluster behind the scripts. All drivers run a script at the same time, so a node is killed
 * only when all of them have asked for it.
 */
import net from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Backend, Link } from './backend.ts';
import { frameCutter, redirect, redirectOf } from './frames.ts';

const KILL_EVERY_MS = 3000;

/** Three node processes, with the ids 1 to 3. test/system/clients provides them. */
export interface Cluster {
  readonly ids: readonly number[];
  readonly members: readonly {
    readonly id: number;
    readonly port: number;
    readonly process: { readonly isRunning: boolean } | null;
  }[];
  others(id: number): readonly number[];
  address(id: number): { readonly host: string; readonly port: number };
  start(id: number): unknown;
  end(id: number, signal: NodeJS.Signals): Promise<unknown>;
  untilLeader(): Promise<number>;
  /** Starts these nodes, and waits until all are ready. */
  bringBack(...ids: number[]): Promise<void>;
}

export class RealBackend implements Backend {
  /** Called when `killInTurn` has brought a node back. */
  readonly onRestart: (() => void)[] = [];
  readonly #cluster: Cluster;
  #running: number;
  #asking = 0;
  readonly #allAsk = Promise.withResolvers<void>();
  #fault: Promise<void> | null = null;

  /** For one script, which `runs` drivers run. */
  constructor(cluster: Cluster, runs: number) {
    this.#cluster = cluster;
    this.#running = runs;
  }

  connect(node: number, addresses: readonly string[], onDown: () => void): Link {
    const waiting: ((frame: Buffer) => void)[] = [];
    const deliver = (frame: Buffer) => {
      const to = redirectOf(frame);
      const leader = this.#cluster.members.findIndex(({ port }) => to?.endsWith(`:${port}`));
      waiting.shift()?.(to === null ? frame : redirect(frame.readUInt32BE(12), addresses[leader]!));
    };
    const socket = net.connect({ ...this.#cluster.address(node + 1), noDelay: true });
    socket.on('data', frameCutter(deliver)).on('error', onDown).on('close', onDown);
    return {
      serve: ({ frame }) =>
        new Promise((resolve) => {
          waiting.push(resolve);
          socket.write(frame);
        }),
      close: () => socket.destroy(),
    };
  }

  async leader(): Promise<number> {
    return (await this.#cluster.untilLeader()) - 1;
  }

  /** The nodes themselves, without the scripted server. */
  addresses(first = 0): string[] {
    const nodes = this.#cluster.ids.map((id) => this.#cluster.address(id));
    const all = nodes.map(({ host, port }) => `${host}:${port}`);
    return [...all.splice(first), ...all];
  }

  /** Kills and restarts the nodes in the order in which clients move on, one every 3 s. */
  killInTurn(seconds: number): Promise<void> {
    return this.#together(async (cluster) => {
      const began = performance.now();
      for (let kills = 0; kills * KILL_EVERY_MS < seconds * 1000; kills++) {
        await sleep(Math.max(0, began + kills * KILL_EVERY_MS - performance.now()));
        const id = cluster.ids[kills % cluster.ids.length]!;
        await cluster.end(id, 'SIGKILL');
        await cluster.bringBack(id);
        for (const listener of this.onRestart) listener();
      }
    });
  }

  killLeader(): Promise<void> {
    return this.#together(async (cluster) => {
      await cluster.end(await cluster.untilLeader(), 'SIGKILL');
    });
  }

  restartWithAnotherLeader(): Promise<void> {
    return this.#together(async (cluster) => {
      const old = await cluster.untilLeader();
      await Promise.all(cluster.ids.map((id) => cluster.end(id, 'SIGKILL')));
      for (const id of cluster.others(old)) cluster.start(id);
    });
  }

  /** One driver has finished the script. */
  leave(): void {
    if (--this.#running <= this.#asking) this.#allAsk.resolve();
  }

  /** Starts the nodes that the script killed. */
  async repair(): Promise<void> {
    await this.#fault;
    const killed = this.#cluster.members.filter(({ process }) => !process?.isRunning);
    await this.#cluster.bringBack(...killed.map(({ id }) => id));
  }

  #together(fault: (cluster: Cluster) => Promise<void>): Promise<void> {
    if (++this.#asking >= this.#running) this.#allAsk.resolve();
    this.#fault ??= this.#allAsk.promise.then(() => fault(this.#cluster));
    return this.#fault;
  }
}
