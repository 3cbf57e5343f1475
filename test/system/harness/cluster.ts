/**
 * `kv serve` nodes on free ports, their directories and their links. System tests, benchmarks and
 * the checks of the packages all start their nodes here.
 *
 * In a proxied cluster, peer traffic goes through proxies that can be cut. Clients and gossip
 * bypass them; no decision depends on gossip.
 */
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import https from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Address } from '../../../src/client/address.ts';
import type { TestAuthority } from '../../../src/runtime/testing/certificates.ts';
import { freePort, HOST } from '../../../src/runtime/testing/ports.ts';
import type { TlsMode } from '../../../src/runtime/tls/node-tls.ts';
import { LinkProxy } from './link-proxy.ts';
import { CURRENT, type Ended, NodeProcess, type Program } from './node-process.ts';
import { CheckFailed, demand } from './verdict.ts';

const ANSWER_WITHIN_MS = 1000;
const POLL_EVERY_MS = 25;
const READY_WITHIN_MS = 30_000;
/** Only catches hangs: a start may run under an emulator, or on a busy machine. */
const BOOT_WITHIN_MS = 100_000;

export interface Member {
  readonly id: number;
  readonly store: string;
}

/** A replica, as /health reports it. Group 0 comes first. */
export interface GroupHealth {
  readonly group: number;
  readonly role: string;
  readonly leader: number | null;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly stateHash: string;
  readonly configuration: {
    readonly voters: readonly Member[];
    readonly outgoing: readonly Member[];
    readonly learners: readonly Member[];
  };
}

export interface Health {
  readonly status: 'ready' | 'unready';
  readonly node: number;
  readonly phase: string;
  readonly cluster: string | null;
  readonly store: string | null;
  readonly groups: readonly GroupHealth[];
  readonly checks: readonly { readonly name: string; readonly detail: string }[];
}

export interface ClusterNode {
  readonly id: number;
  readonly port: number;
  /** What the next start runs. */
  program: Program;
  /** The `--tls` of the next start; null: no TLS flags. */
  tls: TlsMode | null;
  /** The next start has `--peers`, `--join` with this node, or neither. */
  findsPeers: 'listed' | { readonly seed: number } | 'saved';
  process: NodeProcess | null;
}

export interface ClusterPlan {
  readonly name: string;
  /** The nodes' working directory, which gets their data and logs. */
  readonly folder: string;
  /** Default: 3. */
  readonly size?: number;
  readonly env?: NodeJS.ProcessEnv;
  /** Clusters that run side by side share this, so that none takes the ports of a node that is down. */
  readonly taken?: Set<number>;
  /** Makes an authority and the nodes' certificates in `folder`/tls. `off` does not use them yet. */
  readonly tls?: TlsMode | 'off';
  /** A node's arguments, given its `--id`, `--port` and `--peers`. Default: `serve` in `folder`. */
  readonly argsOf?: (flags: readonly string[], id: number) => readonly string[];
}

export class Cluster {
  readonly name: string;
  readonly folder: string;
  readonly members: ClusterNode[];
  #authority: TestAuthority | null = null;
  readonly #plan: ClusterPlan;
  readonly #proxies: ReadonlyMap<string, LinkProxy>;

  private constructor(
    plan: ClusterPlan,
    members: ClusterNode[],
    proxies: ReadonlyMap<string, LinkProxy>,
  ) {
    this.name = plan.name;
    this.folder = plan.folder;
    this.#plan = plan;
    this.members = members;
    this.#proxies = proxies;
  }

  /** Boots the nodes and waits until all are ready. */
  static async boot(
    plan: ClusterPlan,
    isProxied: boolean,
    programs: readonly Program[] = [],
  ): Promise<Cluster> {
    const taken = plan.taken ?? new Set<number>();
    const members: ClusterNode[] = [];
    for (let id = 1; id <= (plan.size ?? 3); id++) {
      const program = programs[id - 1] ?? CURRENT;
      const tls = plan.tls === 'off' ? null : (plan.tls ?? null);
      const port = await freePort(taken);
      members.push({ id, port, program, tls, findsPeers: 'listed', process: null });
    }
    const proxies = new Map<string, LinkProxy>();
    for (const from of isProxied ? members : []) {
      for (const to of members.filter((member) => member !== from)) {
        proxies.set(`${from.id}>${to.id}`, await LinkProxy.open(to.port));
      }
    }
    mkdirSync(plan.folder, { recursive: true });
    const cluster = new Cluster(plan, members, proxies);
    if (plan.tls !== undefined) await cluster.#makeCertificates();
    for (const { id } of members) cluster.start(id);
    try {
      await cluster.untilReady(cluster.ids, BOOT_WITHIN_MS);
    } catch (error) {
      await cluster.close();
      throw error;
    }
    return cluster;
  }

  /** A further node, which will join through `seed`. It is not started. Returns its id. */
  async addNode(seed: number): Promise<number> {
    const taken = this.members.flatMap(({ port }) => [port, port + 1000, port + 2000]);
    const port = await freePort(new Set(taken));
    const id = this.members.length + 1;
    const { tls } = this.member(seed);
    this.members.push({ id, port, program: CURRENT, tls, findsPeers: { seed }, process: null });
    await this.#authority?.node(id);
    return id;
  }

  /** Only with `tls` in the plan. */
  get authority(): TestAuthority {
    demand(this.#authority !== null, 'the plan has no TLS');
    return this.#authority!;
  }

  get ids(): number[] {
    return this.members.map(({ id }) => id);
  }

  others(id: number): number[] {
    return this.ids.filter((other) => other !== id);
  }

  member(id: number): ClusterNode {
    return this.members[id - 1]!;
  }

  address(id: number): Address {
    return { host: HOST, port: this.member(id).port };
  }

  /** The addresses as `--nodes` takes them. */
  nodes(ids: readonly number[] = this.ids): string {
    return ids.map((id) => `${HOST}:${this.member(id).port}`).join(',');
  }

  httpAddress(id: number): string {
    return `${HOST}:${this.member(id).port + 2000}`;
  }

  directory(id: number): string {
    return join(this.folder, `apex-${id}`);
  }

  logFile(id: number): string {
    return join(this.folder, `node-${id}.log`);
  }

  /** What the node has written to both of its streams, in all its runs. */
  output(id: number): string {
    return readFileSync(this.logFile(id), 'utf8');
  }

  argsOf(id: number): readonly string[] {
    const flags = ['--id', `${id}`, '--port', `${this.member(id).port}`];
    const { tls, findsPeers } = this.member(id);
    const peers = findsPeers === 'listed' ? this.#peersOf(id) : '';
    if (peers !== '') flags.push('--peers', peers);
    if (typeof findsPeers === 'object') {
      flags.push('--join', `${HOST}:${this.member(findsPeers.seed).port}`);
    }
    if (tls !== null) {
      const base = join(this.folder, 'tls', `node-${id}`);
      flags.push('--tls', tls, '--tls-ca', this.authority.ca);
      flags.push('--tls-cert', `${base}.crt`, '--tls-key', `${base}.key`);
    }
    return this.#plan.argsOf?.(flags, id) ?? ['serve', ...flags, '--wal-dir', this.folder];
  }

  /** Starts nodes that have ended, and waits until the whole cluster is ready. */
  async bringBack(...ids: number[]): Promise<void> {
    for (const id of ids) this.start(id);
    // Polling the others meanwhile would take the CPU that these need to start.
    await this.untilReady(ids, BOOT_WITHIN_MS);
    await this.untilReady(this.ids, BOOT_WITHIN_MS);
  }

  /** The node does not listen yet when this returns. */
  start(id: number): NodeProcess {
    const member = this.member(id);
    demand(!member.process?.isRunning, `node ${id} is already running`);
    const at = { logFile: this.logFile(id), folder: this.folder, env: this.#plan.env };
    member.process = new NodeProcess(id, this.argsOf(id), at, member.program);
    return member.process;
  }

  async end(id: number, signal: NodeJS.Signals): Promise<Ended> {
    return await this.member(id).process!.end(signal);
  }

  signal(id: number, signal: NodeJS.Signals): void {
    this.member(id).process!.signal(signal);
  }

  wipe(id: number): void {
    rmSync(this.directory(id), { recursive: true });
  }

  /** Cuts all links of `id`, or only its inbound links. */
  isolate(id: number, way: 'both' | 'inbound'): void {
    for (const [link, proxy] of this.#proxies) {
      const isInbound = link.endsWith(`>${id}`);
      if (isInbound || (way === 'both' && link.startsWith(`${id}>`))) proxy.cut();
    }
  }

  heal(): void {
    for (const proxy of this.#proxies.values()) proxy.heal();
  }

  /** Stops the nodes with SIGTERM, as an operator would. */
  async stop(): Promise<Ended[]> {
    const ends = await Promise.all(this.members.map(({ process }) => process!.stop()));
    await this.close();
    return ends;
  }

  /** Kills what still runs. */
  async close(): Promise<void> {
    this.heal();
    const left = this.members.flatMap(({ process }) => (process?.isRunning ? [process] : []));
    for (const process of left) process.signal('SIGCONT');
    await Promise.all(left.map((process) => process.end('SIGKILL')));
    for (const proxy of this.#proxies.values()) proxy.close();
  }

  /** Null: it does not answer. */
  async health(id: number): Promise<Health | null> {
    try {
      const url = `http://${this.httpAddress(id)}/health`;
      const answer = await fetch(url, { signal: AbortSignal.timeout(ANSWER_WITHIN_MS) });
      return (await answer.json()) as Health;
    } catch {
      return null;
    }
  }

  /** The body of a successful response, or null. */
  async get(id: number, path: string): Promise<string | null> {
    if (this.member(id).tls !== null) return await this.#getOverTls(id, path);
    try {
      const answer = await fetch(`http://${this.httpAddress(id)}${path}`);
      return answer.ok ? await answer.text() : null;
    } catch {
      return null;
    }
  }

  async healthOf(ids: readonly number[]): Promise<(Health | null)[]> {
    return await Promise.all(ids.map((id) => this.health(id)));
  }

  /** The node that claims leadership in the highest term. */
  async leader(ids: readonly number[] = this.ids): Promise<number | null> {
    let found: { id: number; term: number } | null = null;
    for (const health of await this.healthOf(ids)) {
      const group = health?.groups[0];
      if (health === null || group?.role !== 'leader') continue;
      if (found === null || group.term > found.term) found = { id: health.node, term: group.term };
    }
    return found?.id ?? null;
  }

  async untilLeader(ids: readonly number[] = this.ids): Promise<number> {
    let leader: number | null = null;
    await until('a leader', READY_WITHIN_MS, async () => {
      leader = await this.leader(ids);
      return leader !== null;
    });
    return leader!;
  }

  async untilReady(ids: readonly number[] = this.ids, withinMs = READY_WITHIN_MS): Promise<void> {
    await until(`nodes ${ids.join(', ')} ready`, withinMs, async () => {
      const lost = ids.find((id) => !this.member(id).process?.isRunning);
      if (lost !== undefined) {
        const last = this.output(lost).trimEnd().split('\n').slice(-3).join('\n');
        throw new CheckFailed(`node ${lost} has ended; ${this.logFile(lost)} ends with:\n${last}`);
      }
      return (await this.healthOf(ids)).every((health) => health?.status === 'ready');
    });
  }

  async #makeCertificates(): Promise<void> {
    const { TestAuthority } = await import('../../../src/runtime/testing/certificates.ts');
    this.#authority = await TestAuthority.create(join(this.folder, 'tls'));
    for (const id of this.ids) await this.#authority.node(id);
  }

  #getOverTls(id: number, path: string): Promise<string | null> {
    const options = { ca: readFileSync(this.authority.ca), agent: false };
    return new Promise<string | null>((resolve) => {
      https
        .get(`https://${this.httpAddress(id)}${path}`, options, async (answer) => {
          const body = await text(answer).catch(() => null);
          resolve(answer.statusCode === 200 ? body : null);
        })
        .on('error', () => resolve(null));
    });
  }

  #peersOf(id: number): string {
    const founders = this.others(id).filter((other) => other <= (this.#plan.size ?? 3));
    const peers = founders.map((other) => {
      const proxy = this.#proxies.get(`${id}>${other}`);
      const { port } = this.member(other);
      return `${HOST}:${port}${proxy === undefined ? '' : `/${proxy.port}`}:${other}`;
    });
    return peers.join(',');
  }
}

export async function until(
  what: string,
  withinMs: number,
  isReached: () => Promise<boolean>,
): Promise<void> {
  const deadline = performance.now() + withinMs;
  while (!(await isReached())) {
    demand(performance.now() < deadline, `timed out after ${withinMs / 1000} s: ${what}`);
    await sleep(POLL_EVERY_MS);
  }
}
