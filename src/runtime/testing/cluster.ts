/** Daemons under test: a cluster in one process, on ports of the kernel's choice. */
import { mkdtemp, rm } from 'node:fs/promises';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { Failure } from '../../base/errors.ts';
import { decodeUtf8, encodeUtf8 } from '../../base/text.ts';
import { type NodeId, nodeId } from '../../base/units.ts';
import { SERVED_LEVEL_MIN, SINCE } from '../../core/capabilities.ts';
import { newRequestView, writeRequest } from '../../core/protocol/client.ts';
import { FrameWriter } from '../../core/protocol/frame-writer.ts';
import { ReplyReader } from '../../core/protocol/replies.ts';
import { REPLY, REQUEST } from '../../core/protocol/wire.ts';
import { isFormed } from '../../core/raft/configurations.ts';
import { DEFAULT_SETTINGS } from '../../core/settings.ts';
import { Daemon, type DaemonOptions } from '../../daemon/daemon.ts';
import { NODE_DEFAULTS, type NodeConfig } from '../../node/config.ts';
import { type Clock, SYSTEM_CLOCK } from '../clock.ts';
import { type DataDirectory, openDataDirectory } from '../disk/data-directory.ts';
import { DaemonLog } from '../log/log.ts';
import type { RaftTraceFile } from '../log/raft-trace-file.ts';
import { bestImplementation, type Choice } from '../native/choice.ts';
import type { NativeListeners } from '../native/listeners.ts';
import {
  gossipPortOf,
  type HttpListener,
  httpPortOf,
  type Listeners,
  openListeners,
} from '../net/listeners.ts';
import { NodeTls, type TlsMode } from '../tls/node-tls.ts';
import type { TestAuthority, TestFiles } from './certificates.ts';
import { Journal } from './journal/journal.ts';
import { freePort } from './ports.ts';

const HOST = '127.0.0.1';
const TIMEOUT_MS = 60_000;

export interface Member<Opened extends HttpListener = Listeners> {
  readonly id: NodeId;
  readonly listeners: Opened;
  readonly directory: DataDirectory;
  readonly daemon: Daemon;
  readonly journal: Journal;
  /** What the journal has written so far. */
  readonly recorded: Uint8Array[];
}

export async function until(isReached: () => boolean | Promise<boolean>): Promise<void> {
  const giveUpAt = performance.now() + TIMEOUT_MS;
  while (!(await isReached())) {
    if (performance.now() > giveUpAt) throw new Error('timed out waiting for a condition');
    await pause(5);
  }
}

/** Returns the value, or throws if it is a failure. */
export function good<Value extends object>(value: Value | Failure): Value {
  if (isFailure(value)) throw new Error(`${value.code}: ${value.detail}`);
  return value;
}

const isFailure = (value: object): value is Failure => 'code' in value;

export const openAnywhere = async (): Promise<Listeners> =>
  good(await openListeners(HOST, { port: 0, peerPort: null, gossipPort: 0, httpPort: 0 }));

/** Listeners whose gossip and HTTP ports follow from the client port, as `kv` expects. */
export async function openOnUsualPorts(count: number): Promise<Listeners[]> {
  const taken = new Set<number>();
  const listeners: Listeners[] = [];
  while (listeners.length < count) {
    const port = await freePort(taken);
    const others = { gossipPort: gossipPortOf(port), httpPort: httpPortOf(port) };
    listeners.push(good(await openListeners(HOST, { port, peerPort: null, ...others })));
  }
  return listeners;
}

export async function temporaryDirectory(): Promise<string> {
  return mkdtemp(join(tmpdir(), 'apex-kv-'));
}

export const removeDirectory = (path: string): Promise<void> => rm(path, { recursive: true });

function configOf(id: NodeId, ports: ReadonlyMap<NodeId, number>): NodeConfig {
  const addresses = new Map([...ports].map(([peer, port]) => [peer, `${HOST}:${port}`]));
  return {
    ...NODE_DEFAULTS,
    id,
    ids: [...ports.keys()],
    addresses,
    settings: DEFAULT_SETTINGS,
    segmentBytes: 1024 * 1024,
    regionBytes: 1024 * 1024,
  };
}

export interface BootOptions {
  /** By default the kernel chooses each port, so `kv` cannot derive the HTTP port. */
  readonly hasUsualPorts?: true;
  /** For a restart: the ports that each node had. */
  readonly ports?: readonly Listeners['ports'][] | undefined;
  readonly clock?: Clock;
  /** One per node. */
  readonly traces?: readonly RaftTraceFile[];
  /** Unset: the default implementation. */
  readonly disk?: Choice;
  /** Further options of each daemon. */
  readonly daemon?: () => Partial<DaemonOptions>;
  /** Overrides of the daemon's defaults. */
  readonly knobs?: Partial<NodeConfig>;
  readonly tls?: { readonly mode: TlsMode; readonly authority: TestAuthority };
}

export async function openTestTls(
  mode: TlsMode,
  node: number,
  { cert, key, ca }: TestFiles,
  log = DaemonLog.silent(),
): Promise<NodeTls> {
  const files = { node: { cert, key }, public: null, ca };
  const holder = { node, hasPeers: true, advertised: null };
  return good(await NodeTls.open(mode, { files, holder, log }));
}

/** The options that most tests leave as they are. */
export const usualOptions = () => ({
  version: '0.0.0',
  disk: bestImplementation(),
  log: DaemonLog.silent(),
  clock: SYSTEM_CLOCK,
  warnings: [],
  asked: {},
  journal: null,
  raftTrace: null,
});

/** Boots `count` nodes on plain Node's sockets below `walDirectory`, each with a journal. */
export async function bootCluster(
  walDirectory: string,
  count: number,
  options: BootOptions = {},
): Promise<Member[]> {
  if (options.ports !== undefined) {
    const opening = options.ports.map((ports) => openListeners(HOST, { ...ports, peerPort: null }));
    return bootOn(
      walDirectory,
      (await Promise.all(opening)).map((it) => good(it)),
      options,
    );
  }
  const listeners = await (options.hasUsualPorts
    ? openOnUsualPorts(count)
    : Promise.all(Array.from({ length: count }, openAnywhere)));
  return bootOn(walDirectory, listeners, options);
}

/** Boots a node on each of `listeners`. */
export async function bootOn<Opened extends Listeners | NativeListeners>(
  walDirectory: string,
  listeners: readonly Opened[],
  options: BootOptions = {},
): Promise<Member<Opened>[]> {
  const { clock = SYSTEM_CLOCK, traces = [], disk = bestImplementation(), knobs, tls } = options;
  const ids = listeners.map((_, at) => nodeId(at + 1));
  const ports = new Map(ids.map((id, at) => [id, listeners[at]!.ports.port]));
  const peers = ids.map((id, at) => {
    const { port, gossipPort } = listeners[at]!.ports;
    return { id, host: HOST, port, gossipPort };
  });
  const secured =
    tls &&
    (await Promise.all(
      ids.map(async (id) => openTestTls(tls.mode, id, await tls.authority.node(id))),
    ));
  // A node that forms below the served levels stands for the release that wrote such data.
  const level = knobs?.settings?.featureLevel ?? SERVED_LEVEL_MIN;
  const members: Member<Opened>[] = [];
  for (const [at, id] of ids.entries()) {
    const directory = good(openDataDirectory(walDirectory, id));
    const recorded: Uint8Array[] = [];
    const journal = new Journal((bytes) => recorded.push(bytes));
    const daemon = new Daemon({
      ...usualOptions(),
      config: { ...configOf(id, ports), levelMin: Math.min(level, SERVED_LEVEL_MIN), ...knobs },
      listeners: listeners[at]!,
      directory: directory.path,
      disk,
      peers,
      clock,
      journal,
      raftTrace: traces[at] ?? null,
      tls: secured?.[at] ?? null,
      ...options.daemon?.(),
    });
    if (level < SINCE.auditTrail)
      daemon.node.state.connections.logins.accessControl.authors.host = null;
    members.push({ id, listeners: listeners[at]!, directory, daemon, journal, recorded });
  }
  return members;
}

export async function closeCluster(members: readonly Member<HttpListener>[]): Promise<void> {
  for (const { daemon } of members) await daemon.close();
  for (const { directory } of members) directory.release();
}

/** Whether the cluster is formed, and every node has applied what the one leader has committed. */
export function isSettled(members: readonly Member<HttpListener>[]): boolean {
  const rafts = members.map(({ daemon }) => daemon.node.state.groups[0]?.raft);
  const leader = rafts.find((raft) => raft?.role === 'leader');
  if (leader === undefined || !isFormed(leader)) return false;
  return rafts.every(
    (raft) => raft?.leader === leader.leader && raft.appliedIndex === leader.commitIndex,
  );
}

/** A reply as text: its name and its value. */
export function wordOf(reader: ReplyReader, row: number): string {
  const names = Object.entries(REPLY).find(([, byte]) => byte === reader.command[row]);
  const name = names?.[0] ?? '?';
  return `${name} ${decodeUtf8(reader.value(row))}`.trim();
}

/** Pipelines PUTs, then GETs, for `keys` keys. Returns the replies as text. */
export function putAndGet(port: number, keys: number): Promise<string[]> {
  const writer = new FrameWriter(0);
  const request = newRequestView();
  for (const command of [REQUEST.PUT, REQUEST.GET]) {
    for (let key = 0; key < keys; key++) {
      request.command = command;
      request.seq++;
      request.key = encodeUtf8(`key ${key}`);
      request.value = encodeUtf8(`value ${key}`);
      writeRequest(writer, request);
    }
  }
  return exchange(port, writer.take(), keys * 2);
}

/** Sends `bytes` and returns the first `replies` replies as text. */
export function exchange(port: number, bytes: Uint8Array, replies: number): Promise<string[]> {
  const reader = new ReplyReader();
  const socket = net.connect({ port, host: HOST });
  socket.write(bytes);
  return new Promise((resolve, reject) => {
    socket.on('error', reject);
    socket.on('close', () => reject(new Error('closed before the last reply')));
    socket.on('data', (chunk: Buffer) => {
      reader.receive(chunk);
      if (reader.count < replies) return;
      socket.destroy();
      resolve(Array.from({ length: reader.count }, (_, row) => wordOf(reader, row)));
    });
  });
}
