/** A real cluster in this process, and the states that copies.real.test.ts puts it into. */
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { itemsOf } from '../../backup/contents.ts';
import { ANONYMOUS } from '../../client/access.ts';
import type { Address } from '../../client/address.ts';
import { HttpCaller } from '../../client/http-caller.ts';
import { RespConnection } from '../../client/resp-connection.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { etcdItemsOf } from '../../core/features/etcd/holding.ts';
import { EMPTIED, REJOINER } from '../../core/features/follow/owners.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { isFormed } from '../../core/raft/configurations.ts';
import { DEFAULT_SETTINGS } from '../../core/settings.ts';
import { gossipPortOf, httpPortOf, openListeners } from '../../runtime/net/listeners.ts';
import { bootOn, good, type Member, until } from '../../runtime/testing/cluster.ts';
import { freePort, HOST } from '../../runtime/testing/ports.ts';
import { Stage } from '../../runtime/testing/stage.ts';
import { Fence } from '../../transfer/follow/fence.ts';
import { CommandSink } from '../../transfer/follow/sink.ts';
import { randomName } from '../../transfer/switch-over/drive.ts';

export const PATIENCE_MS = 60_000;
/** With this many keys, each of several groups gets some. */
const BATCH_KEYS = 6;

export const takenPorts = new Set<number>();

export const keysOfBatch = (name: string): string[] =>
  Array.from({ length: BATCH_KEYS }, (_, at) => `${name}:${at}`);

/** etcd's keys start with a slash. */
export function keysIn(states: readonly StoreState[]): string[] {
  const items = states.flatMap((it) => [
    ...itemsOf(it, it.logTime, () => true),
    ...etcdItemsOf(it),
  ]);
  return items.map(({ key }) => latin1(key)).sort();
}

export class Site extends Stage {
  readonly groupCount: number;
  readonly nodes: readonly Address[];

  private constructor(groupCount: number, ports: readonly number[]) {
    super();
    this.groupCount = groupCount;
    this.nodes = ports.map((port) => ({ host: HOST, port }));
  }

  /** It takes two nodes to lose a quorum. */
  static async open(groupCount: number, size = 1): Promise<Site> {
    const ports = await Promise.all(Array.from({ length: size }, () => freePort(takenPorts)));
    const site = new Site(groupCount, ports);
    await site.open();
    await site.start();
    await site.untilServing();
    return site;
  }

  /** Starts or restarts it at its addresses, and does not wait for the nodes. */
  async start(awaitsRestore = false): Promise<void> {
    await this.stop();
    const listeners = this.nodes.map(async ({ port }) => {
      const others = { peerPort: null, gossipPort: gossipPortOf(port), httpPort: httpPortOf(port) };
      return good(await openListeners(HOST, { port, ...others }));
    });
    const settings = { ...DEFAULT_SETTINGS, groupCount: this.groupCount, awaitsRestore };
    const knobs = { settings, requestTimeoutMs: PATIENCE_MS };
    this.members = await bootOn(this.directory, await Promise.all(listeners), { knobs });
  }

  async untilServing(): Promise<void> {
    await until(() =>
      this.members.every(({ daemon: { node } }) => {
        const formed = node.state.groups.filter(
          ({ raft, store }) =>
            isFormed(raft) && raft.leader !== null && store.appliedTerm === raft.currentTerm,
        );
        return formed.length === this.groupCount;
      }),
    );
  }

  get http(): Address[] {
    return this.nodes.map(({ host, port }) => ({ host, port: httpPortOf(port) }));
  }

  /** Those of its first node, which holds every group. */
  get stores(): StoreState[] {
    return this.members[0]!.daemon.node.state.groups.map(({ store }) => store);
  }

  get keys(): string[] {
    return keysIn(this.stores);
  }

  /** The first node may be a follower, which applies a write after its acknowledgement. */
  async untilEven(): Promise<void> {
    const appliedAt = ({ daemon }: Member) =>
      `${daemon.node.state.groups.map(({ store }) => store.appliedIndex)}`;
    await until(() => new Set(this.members.map(appliedAt)).size === 1);
  }

  pathOf(name: string): string {
    return join(this.directory, name);
  }

  async run(...lines: string[]): Promise<void> {
    const redis = new RespConnection(this.nodes[0]!, { timeoutMs: PATIENCE_MS });
    try {
      for (const line of lines) {
        const reply = await redis.call(...line.split(' '));
        if (reply.kind === '-') throw new Error(`${line}: ${textOf(reply)}`);
      }
    } finally {
      redis.close();
    }
  }

  /** Writes some keys with this prefix, and one of etcd's. */
  async write(name: string): Promise<void> {
    await this.run(...keysOfBatch(name).map((key) => `SET ${key} 1`));
    const response = await this.callEtcd('kv/put', { key: btoa(`/${name}`), value: '' });
    if (!response.ok) throw new Error(await response.text());
    await this.untilEven();
  }

  callEtcd(path: string, body: object): Promise<Response> {
    const { host, port } = this.nodes[0]!;
    return fetch(`http://${host}:${port}/v3/${path}`, {
      method: 'POST',
      headers: { connection: 'close' },
      body: JSON.stringify(body),
    });
  }

  async withFence(use: (fence: Fence) => Promise<unknown>): Promise<void> {
    const fence = await Fence.open(this.nodes, PATIENCE_MS, ANONYMOUS);
    await use(fence).finally(() => fence.close());
  }

  /** Keeps a copy of the idle node's directory, as a snapshot of its volume would. */
  copyVolume(): void {
    cpSync(this.pathOf('apex-1'), this.pathOf('volume'), { recursive: true });
  }

  async replaceVolume(hasCopy: boolean): Promise<void> {
    await this.stop();
    rmSync(this.pathOf('apex-1'), { recursive: true });
    if (hasCopy) cpSync(this.pathOf('volume'), this.pathOf('apex-1'), { recursive: true });
  }
}

async function seal(fence: Fence): Promise<void> {
  for (const { group, phase, attempt } of await fence.statuses()) {
    if (phase === 'following') await fence.demand(['FOLLOW', 'END', `${group}`, attempt]);
    await fence.demand(['FOLLOW', 'SEAL', `${group}`, 'other_1']);
  }
}

/** The steps of `go-back`, whatever the cluster was before. */
async function empty(fence: Fence): Promise<void> {
  await seal(fence);
  for (const group of fence.groups) {
    await fence.demand(['FOLLOW', 'REJOIN', `${group}`, `${REJOINER}_1`, 'other_1']);
  }
  const sink = await CommandSink.begin(fence, REJOINER);
  await sink.reset({ kind: 'forced' });
  await fence.demand(['FOLLOW', 'ETCDCOPY', '0', sink.attempt, '0', 'CLEAR']);
  await fence.begin(EMPTIED);
}

async function fillPartly(fence: Fence): Promise<void> {
  await empty(fence);
  const sink = await CommandSink.begin(fence, randomName());
  const key = Buffer.from('part');
  sink.write(fence.ring.ownerOf(key, 0, key.length), ['SET', key, '1'], 0);
  await sink.drain();
}

/** Each puts a serving site into that state. The table itself restarts a site that is `starting`. */
export const STATES = {
  starting: async () => {},
  'without a quorum': async (site) => {
    await site.untilEven();
    const { daemon, directory } = site.members.pop()!;
    await daemon.close();
    directory.release();
    const { state } = site.members[0]!.daemon.node;
    Object.assign(state.config, { requestTimeoutMs: 100 });
    await until(() => state.groups.every(({ raft }) => raft.role !== 'leader'));
  },
  'awaiting a restore': async (site) => {
    await site.replaceVolume(false);
    await site.start(true);
    await site.untilServing();
  },
  'being filled': (site) => site.withFence(fillPartly),
  sealed: (site) => site.withFence(seal),
  emptied: (site) => site.withFence(empty),
  'set back': async (site) => {
    await site.replaceVolume(true);
    await site.start();
    await site.untilServing();
  },
  full: async ({ http }) => {
    const caller = new HttpCaller(http, {
      access: ANONYMOUS,
      timeoutMs: PATIENCE_MS,
      tool: 'config',
    });
    await caller.call({ path: '/api/v1/config', body: { quota: 1 }, isRepeatable: true });
  },
} satisfies Record<string, (site: Site) => Promise<void>>;

export type State = keyof typeof STATES;
