/** Nets with TLS under test, without a node behind them. Each echoes what its clients send. */
import { readFileSync } from 'node:fs';
import net from 'node:net';
import { join } from 'node:path';
import tls from 'node:tls';
import { onTestFinished } from 'vitest';
import { nodeId } from '../../base/units.ts';
import type { NetEvent } from '../../ports/net.ts';
import { DaemonLog } from '../log/log.ts';
import { type NativeListeners, openNativeListeners } from '../native/listeners.ts';
import { loadAddonWithTls } from '../native/load.ts';
import { openNet } from '../native/open.ts';
import type { DaemonNet } from '../net/contract.ts';
import { type ListenerPorts, type Listeners, openListeners } from '../net/listeners.ts';
import type { PeerEndpoint } from '../peers/endpoints.ts';
import { NodeTls, type TlsMode } from '../tls/node-tls.ts';
import { TestAuthority, type TestFiles } from './certificates.ts';
import { good, until } from './cluster.ts';
import { folderOfTest } from './folders.ts';
import { HOST } from './ports.ts';

export type Opened = Listeners | NativeListeners;

export interface TlsNet {
  readonly name: string;
  readonly open: (ports: ListenerPorts) => Promise<Opened>;
}

export const ANY_PORTS: ListenerPorts = { port: 0, peerPort: null, gossipPort: 0, httpPort: 0 };

const { addon } = loadAddonWithTls();

const nativeNet = (name: string, isThreaded: boolean): TlsNet => ({
  name,
  open: async (ports) =>
    good(await openNativeListeners({ binding: addon!.net, isThreaded }, HOST, ports)),
});

/** The tests of TLS run on each. */
export const TLS_NETS: readonly TlsNet[] = [
  { name: 'plain', open: async (ports) => good(await openListeners(HOST, ports)) },
  ...(addon === null ? [] : [nativeNet('native', false), nativeNet('native, threaded', true)]),
];

export const testAuthority = async (): Promise<TestAuthority> =>
  TestAuthority.create(join(folderOfTest(), 'tls'));

export class TestLog {
  readonly lines: { readonly event: string; readonly msg: string; readonly reason?: string }[] = [];
  readonly log = DaemonLog.to(
    { write: (line) => this.lines.push(JSON.parse(line)) },
    { format: 'json', debug: false, service: '', version: '', node: 1 },
  );

  /** Waits for such a line. */
  says(event: string, part: string): Promise<void> {
    return until(() => this.lines.some((line) => line.event === event && line.msg.includes(part)));
  }
}

export interface StationPlan {
  readonly id: number;
  readonly mode: TlsMode | 'off';
  readonly files: TestFiles;
  readonly public?: TestFiles;
  readonly trustsCommonNames?: boolean;
  readonly requiresClientCertificates?: boolean;
  /** The listeners of nodes 1, 2, …; this station takes its own. */
  readonly all: readonly Opened[];
}

export interface Station {
  readonly net: DaemonNet;
  /** Null with the mode `off`. */
  readonly tls: NodeTls;
  readonly ports: ListenerPorts;
  readonly events: readonly NetEvent[];
  readonly log: TestLog;
}

export async function openStation(plan: StationPlan): Promise<Station> {
  const { id, mode, files, all, trustsCommonNames = false } = plan;
  const listeners = all[id - 1]!;
  const log = new TestLog();
  const sources = {
    files: { node: files, public: plan.public ?? null, ca: files.ca },
    holder: { node: id, hasPeers: all.length > 1, advertised: null, trustsCommonNames },
    log: log.log,
    requiresClientCertificates: plan.requiresClientCertificates ?? false,
  };
  const own = mode === 'off' ? null : good(await NodeTls.open(mode, sources));
  const events: NetEvent[] = [];
  const deliver = (event: NetEvent): void => {
    if (event.kind !== 'drained') events.push(event);
    if (event.kind === 'received') opened.send(event.connection, event.bytes.slice());
    if (event.kind === 'half-closed') opened.close(event.connection, false);
  };
  const peers = all.map(({ ports }, at): PeerEndpoint => {
    const { port, peerPort, gossipPort } = ports;
    return { id: nodeId(at + 1), host: HOST, port: peerPort ?? port, gossipPort };
  });
  const options = { self: nodeId(id), peers, deliver, reportNoise: () => {}, tls: own };
  const opened = openNet(listeners, options);
  onTestFinished(async () => {
    own?.close();
    listeners.http.close();
    await opened.shutDown(false);
  });
  return { net: opened, tls: own!, ports: listeners.ports, events, log };
}

/** Trusts `ca`, and shows the certificate if there is one. */
export function clientOptions({ ca, cert, key }: Partial<TestFiles>): tls.SecureContextOptions {
  const read = (path?: string) => (path === undefined ? undefined : readFileSync(path));
  return { ca: read(ca), cert: read(cert), key: read(key) };
}

export class Caller<Kind extends net.Socket = net.Socket> {
  readonly socket: Kind;
  received = Buffer.alloc(0);
  error: Error | null = null;
  /** Resolves to all that was received, as text. */
  readonly closed: Promise<string>;

  constructor(socket: Kind) {
    this.socket = socket;
    socket.on('data', (chunk: Buffer) => {
      this.received = Buffer.concat([this.received, chunk]);
    });
    socket.on('error', (error) => {
      this.error = error;
    });
    this.closed = new Promise((resolve) => {
      socket.once('close', () => resolve(this.received.toString('latin1')));
    });
    onTestFinished(() => void socket.destroy());
  }

  static plain(port: number): Caller {
    return new Caller(net.connect({ host: HOST, port }));
  }

  static secure(port: number, files: Partial<TestFiles>, more: tls.ConnectionOptions = {}) {
    return new Caller(tls.connect({ host: HOST, port, ...clientOptions(files), ...more }));
  }

  /** Sends `bytes`, and waits for the close. */
  lastWords(bytes: Uint8Array | string): Promise<string> {
    this.socket.write(bytes);
    return this.closed;
  }

  async echoes(text = 'PING\r\n'): Promise<boolean> {
    const from = this.received.length;
    this.socket.write(text);
    await until(() => this.received.length >= from + text.length || this.socket.destroyed);
    return this.received.toString('latin1', from) === text;
  }
}
