/**
 * Real daemons with the native helper's sockets and disks, in this process, in lockstep.
 *
 * 1. Time is virtual, and the nodes' entropy has a fixed seed.
 * 2. All clients write before the event loop polls. Loopback delivers at once, so a batch is one turn.
 * 3. A disk operation starts only when the sockets are quiet, and runs alone.
 *
 * So every run takes the same turns, however busy the machine is. It takes over the process's
 * clocks and never stops its nodes: give it a process of its own.
 */
import net from 'node:net';
import { join } from 'node:path';
import { setImmediate as nextPass } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import type { Recorder } from '../../src/daemon/daemon.ts';
import { HeldDisks } from './held-disks.ts';
import { VirtualTime } from './virtual-time.ts';

const HOST = '127.0.0.1';
export const CONNECTIONS = 25;
/** Long enough for the election, and for the cluster to raise its feature level. */
const BOOT_MS = 5000;
const BOOT_STEP_MS = 50;
/** About the time of a lone write on a fast disk. */
const BATCH_MS = 0.25;
/** The period of heartbeats. Shorter ones divide it. */
const TIMERS_MS = 100;
const REPLY_WITHIN_MS = 10_000;

/** What one connection sends, and a pattern for all of its replies. */
export interface Exchange {
  readonly request: Uint8Array;
  readonly replies: RegExp;
}

/** The modules come from the tree that is measured. */
async function loadTree(folder: string) {
  const load = (file: string) => import(pathToFileURL(join(folder, 'src', file)).href);
  const config: typeof import('../../src/node/config.ts') = await load('node/config.ts');
  const addon: typeof import('../../src/runtime/native/load.ts') =
    await load('runtime/native/load.ts');
  const listeners: typeof import('../../src/runtime/native/listeners.ts') = await load(
    'runtime/native/listeners.ts',
  );
  const cluster: typeof import('../../src/runtime/testing/cluster.ts') = await load(
    'runtime/testing/cluster.ts',
  );
  return { ...config, ...addon, ...listeners, ...cluster };
}

const SEEDED: Recorder = {
  record(config, ports, newNode) {
    let state: number = config.id;
    const word = () => (state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0);
    const node = newNode(config, { ...ports, entropy: { word } });
    return { node, driver: node };
  },
};

class Client {
  received = '';
  readonly socket: net.Socket;

  constructor(port: number) {
    const buffer = Buffer.alloc(64 * 1024);
    const callback = (bytes: number): boolean => {
      this.received += buffer.toString('latin1', 0, bytes);
      return true;
    };
    this.socket = net.connect({ host: HOST, port, noDelay: true, onread: { buffer, callback } });
  }
}

export class CostWorld {
  readonly #time = new VirtualTime();
  readonly #clients: Client[] = [];
  readonly #disks: HeldDisks;

  private constructor(disks: HeldDisks) {
    this.#disks = disks;
  }

  /** Resolves when the clients are connected to the leader. */
  static async boot(treeFolder: string, nodes: number, dataFolder: string): Promise<CostWorld> {
    const tree = await loadTree(treeFolder);
    const { addon, reason } = tree.loadAddon();
    if (addon === null) throw new Error(`${treeFolder} has no native helper: ${reason}`);
    const world = new CostWorld(new HeldDisks(addon));
    const binding = { binding: addon.net, isThreaded: false };
    const anyPorts = { port: 0, peerPort: null, gossipPort: 0, httpPort: 0 };
    const listeners = [];
    while (listeners.length < nodes) {
      listeners.push(tree.good(await tree.openNativeListeners(binding, HOST, anyPorts)));
    }
    const members = await tree.bootOn(dataFolder, listeners, {
      disk: { implementation: 'native', addon: world.#disks.addon, reason: null },
      // The followers' sample of scripts follows from checksums, which differ between runs.
      knobs: { ...tree.NODE_DEFAULTS, scriptSampleEvery: 2 ** 30 },
      daemon: () => ({ journal: SEEDED }),
    });
    for (const { daemon } of members) {
      void daemon.ended.then((end) => {
        throw new Error('a node has ended', { cause: end });
      });
    }
    for (let ms = 0; ms < BOOT_MS; ms += BOOT_STEP_MS) await world.#pass(BOOT_STEP_MS);
    const leader = members.find(
      ({ daemon }) => daemon.node.state.groups[0]?.raft.role === 'leader',
    );
    if (leader === undefined) throw new Error('no leader in a cluster without faults');
    while (world.#clients.length < CONNECTIONS) await world.#connect(leader.listeners.ports.port);
    return world;
  }

  /** Sends a batch, one exchange on each connection, and waits for the replies. */
  async run(batch: readonly Exchange[]): Promise<void> {
    const clients = this.#clients;
    for (const [at, { request }] of batch.entries()) {
      clients[at]!.received = '';
      clients[at]!.socket.write(request);
    }
    for (let ms = 0; ms < REPLY_WITHIN_MS; ms += BATCH_MS) {
      await this.#pass(BATCH_MS);
      if (batch.every(({ replies }, at) => replies.test(clients[at]!.received))) return;
    }
    const at = batch.findIndex(({ replies }, at) => !replies.test(clients[at]!.received));
    throw new Error(`expected ${batch[at]!.replies}, got ${JSON.stringify(clients[at]!.received)}`);
  }

  /** Lets the frequent timers ring together, so that some milliseconds without any follow. */
  runTimers(): Promise<void> {
    return this.#pass(TIMERS_MS);
  }

  /** It speaks at once, because the helper announces a silent client by the real clock. */
  async #connect(port: number): Promise<void> {
    const client = new Client(port);
    this.#clients.push(client);
    await new Promise((resolve) => client.socket.write('*1\r\n$4\r\nPING\r\n', resolve));
    while (client.received === '') await this.#pass(BATCH_MS);
  }

  /** Moves the clock, and runs the nodes until they have nothing to do. */
  async #pass(ms: number): Promise<void> {
    this.#time.advance(ms);
    await this.#untilQuiet();
    while (!this.#disks.isIdle) {
      await new Promise<void>((resolve) => this.#disks.startNext(resolve));
      await this.#untilQuiet();
    }
  }

  /** The turn for a pass's input may run after this function's immediate, so one pass is too few. */
  async #untilQuiet(): Promise<void> {
    for (let quietPasses = 0; quietPasses < 2;) {
      const { readings } = this.#time;
      await nextPass();
      quietPasses = this.#time.readings === readings ? quietPasses + 1 : 0;
    }
  }
}
