/**
 * One node on real sockets and a real disk.
 *
 *   listeners, data directory ─▶ ports ─▶ node ◀─turns─ loop ─▶ log, metrics, health
 *
 * 1. It ends once, in one of three ways: stopped on request, failed with an error code, or violated
 *    by a failed assertion. After the last two it sends nothing.
 * 2. On a stop request the node transfers leadership and drains. The caller decides how long to
 *    wait. The stop is complete when clients have read their last replies; an earlier exit cuts
 *    them off.
 * 3. Helpers are supervised: reopened after a failure, and abandoned if that does not help. A node
 *    that loses its listeners stops gracefully and ends as failed.
 * 4. Nothing here is global, so one process may run many daemons.
 */

import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { getHeapStatistics } from 'node:v8';
import { accelerateCrc32c } from '../base/crc32c.ts';
import { type Failure, failure } from '../base/errors.ts';
import { NOBODY, type NodeId } from '../base/units.ts';
import type { Login } from '../client/access.ts';
import type { DiskOperation } from '../core/disk.ts';
import { accelerateBits } from '../core/features/strings/public.ts';
import { luaEngine } from '../lua/index.ts';
import { Roster } from '../node/cluster/roster.ts';
import { failNode } from '../node/common.ts';
import type { NodeConfig } from '../node/config.ts';
import type { NodeDriver, NodePorts } from '../node/contract.ts';
import { Node } from '../node/node.ts';
import { RaftTracer } from '../node/raft-trace/tracer.ts';
import { stretched } from '../node/replicas/timeouts.ts';
import type { BrowserOptions } from '../operator/api.ts';
import { BackupNotes } from '../operator/audit/backups.ts';
import { TrailWriter } from '../operator/audit/trail.ts';
import type { Asked } from '../operator/changes/ignored-flags.ts';
import { RefusalWatch } from '../operator/changes/refused-writes.ts';
import { Watch } from '../operator/changes/state-changes.ts';
import type { Grammar } from '../operator/console/consoles.ts';
import { fillWarnings } from '../operator/health/fill.ts';
import { groupWarnings } from '../operator/health/groups.ts';
import type { Host, Surroundings } from '../operator/host.ts';
import { type OperatorSide, serveHttp } from '../operator/server.ts';
import { restoreWarnings } from '../operator/standby/own-view.ts';
import { bufferBytes, storesOf } from '../operator/status/memory-purposes.ts';
import type { NetEvent } from '../ports/net.ts';
import type { ReaderPort } from '../ports/reader.ts';
import { AccessHost } from '../runtime/access/host.ts';
import { EntryNote } from '../runtime/apply/entry-note.ts';
import { applyFailure } from '../runtime/apply/report.ts';
import { type Clock, SYSTEM_CLOCK } from '../runtime/clock.ts';
import type { DaemonDisk } from '../runtime/disk/contract.ts';
import { disableCopyOnWrite } from '../runtime/disk/copy-on-write.ts';
import { DiskErrors } from '../runtime/disk/errors.ts';
import { ValueReads } from '../runtime/disk/value-reads.ts';
import { SystemEntropy } from '../runtime/entropy.ts';
import { EtcdFileThreads } from '../runtime/etcd-files/threads.ts';
import type { RaftTraceFile } from '../runtime/log/raft-trace-file.ts';
import { scriptLog } from '../runtime/log/script-log.ts';
import { FlagWatch } from '../runtime/members/flag-watch.ts';
import { RevocationHost } from '../runtime/members/revocation-host.ts';
import { endpointsIn, RosterHost, type RosterSources } from '../runtime/members/roster-host.ts';
import { SavedOutage } from '../runtime/members/saved-outage.ts';
import { loadRoster } from '../runtime/members/saved-roster.ts';
import { loadSecret } from '../runtime/members/secret-files.ts';
import { SecretHost } from '../runtime/members/secret-host.ts';
import { BufferScavenger, openBufferHeap } from '../runtime/memory/buffers.ts';
import { openCollector } from '../runtime/memory/collector.ts';
import { memoryLimitBytes, spareMemoryBytes } from '../runtime/memory/limit.ts';
import { openMemory } from '../runtime/memory/open.ts';
import { releaseFreedMemory } from '../runtime/memory/release.ts';
import { MEMORY_LIMIT_BYTES_MIN, withinMemory } from '../runtime/memory/rule.ts';
import type { Choice } from '../runtime/native/choice.ts';
import type { NativeListeners } from '../runtime/native/listeners.ts';
import { NativeNet } from '../runtime/native/net.ts';
import { openDisk, openNet } from '../runtime/native/open.ts';
import { LINGER_MS } from '../runtime/net/client-sockets.ts';
import type { DaemonNet } from '../runtime/net/contract.ts';
import type { Listeners } from '../runtime/net/listeners.ts';
import { LocalConnections } from '../runtime/net/local-connections.ts';
import { helpersOf } from '../runtime/net/supervised.ts';
import type { PeerSecret } from '../runtime/peers/secret.ts';
import { isPeerHandshake } from '../runtime/peers/tls-call.ts';
import type { Helper } from '../runtime/supervision/contract.ts';
import { type HelperStatus, Supervisor } from '../runtime/supervision/supervisor.ts';
import { type NodeTls, TLS_FIRST_BYTE } from '../runtime/tls/node-tls.ts';
import { TurnLoop } from '../runtime/turn-loop.ts';
import { snowball } from '../stemmers/snowball.ts';
import { openProcessFacts } from './process-facts.ts';

/** Builds the node on ports that it may wrap, and returns what the turn loop drives. */
export interface Recorder {
  record(
    config: NodeConfig,
    ports: NodePorts,
    newNode: (config: NodeConfig, ports: NodePorts) => Node,
  ): { readonly node: Node; readonly driver: NodeDriver };
}

export interface DaemonOptions extends RosterSources {
  readonly version: string;
  readonly listeners: Listeners | NativeListeners;
  /** The disk implementation. */
  readonly disk: Choice;
  /** The clock of the supervisor and of HTTP. The node has its own time. */
  readonly clock: Clock;
  /** Warnings for the operator that do not affect readiness. */
  readonly warnings: readonly string[];
  /** The warning for a node that other machines reach. It holds until users and TLS close the cluster. */
  readonly exposure?: string | null;
  /** Replicated settings given by flags. Those that differ from the cluster's are reported. */
  readonly asked: Asked;
  /** Lets a test record the run; null: no recording. */
  readonly journal: Recorder | null;
  /** Receives Raft events for an external checker. The caller closes it. Null: no trace. */
  readonly raftTrace: RaftTraceFile | null;
  /** The commands of the dashboard's console. Without them it has none. */
  readonly grammar?: Grammar;
  readonly browsers?: BrowserOptions;
  /** False: every read takes a turn, even with the native net and key lookup. */
  readonly hasDirectReads?: boolean;
  /** True: the process runs only this node, so the node may tune malloc and V8's collector. */
  readonly ownsProcess?: boolean;
  /** Whether flushes may use Linux AIO, and whether a turn may wait for one. Both can block the loop. */
  readonly usesAio?: boolean;
  readonly syncsInTurn?: boolean;
  /** The daemon closes it. Without it, all connections are plain. */
  readonly tls?: NodeTls | null;
  /** The admins' logins with which a node that lacks the peers' secret asks for it. */
  readonly logins?: readonly Login[];
}

export type DaemonEnd =
  | { readonly kind: 'stopped' }
  /** `fields` belong in the log line that reports the failure. */
  | { readonly kind: 'failed'; readonly failure: Failure; readonly fields?: object }
  | { readonly kind: 'violated'; readonly error: unknown };

/**
 * How long to wait for a client that has all its replies but stays connected, like an idle pool.
 */
const HANG_UP_MS = 1000;

const PEERS_OPEN =
  'anyone who reaches a node can speak as a peer, which needs no login: raise the feature level, or use --tls require on all nodes';

const SMALL_MEMORY = `the node has less than ${MEMORY_LIMIT_BYTES_MIN / 2 ** 20}MiB of memory, so the kernel may kill it under load`;

const stopwatch = (): number => Math.floor(performance.now() * 1000);

export class Daemon {
  readonly node: Node;
  readonly net: DaemonNet;
  readonly access: AccessHost;
  readonly tls: NodeTls | null;
  readonly secret: PeerSecret;
  readonly #ending = Promise.withResolvers<DaemonEnd>();
  /** Resolves when the node has ended and its clients are gone. Only HTTP is still open then. */
  readonly ended = this.#ending.promise;
  readonly #options: DaemonOptions;
  readonly #local = new LocalConnections((event) => this.#loop.accept(event));
  readonly #disk: DaemonDisk;
  readonly #diskErrors: DiskErrors;
  readonly #values: ValueReads;
  readonly #loop = new TurnLoop();
  readonly #backupNotes: BackupNotes;
  readonly #etcdFiles = new EtcdFileThreads({
    deliver: (event) => this.#loop.accept(event),
    record: (caller) => this.#backupNotes.record(caller, 'SNAPSHOT', 0),
  });
  readonly #watch: Watch;
  readonly #entryNote: EntryNote;
  readonly #roster: RosterHost;
  readonly #outage: SavedOutage;
  readonly #flags: FlagWatch;
  readonly #refusals: RefusalWatch;
  readonly #revocations: RevocationHost | null;
  readonly #secretHost: SecretHost;
  readonly #buffers: BufferScavenger | null;
  readonly #operator: OperatorSide;
  readonly #supervisor: Supervisor;
  readonly #stopReleasing: () => void;
  /** Set when a vital helper is down for good. */
  #loss: Failure | null = null;
  #isOver = false;

  constructor(options: DaemonOptions) {
    this.#options = options;
    this.tls = options.tls ?? null;
    const { listeners, directory, log } = options;
    this.#outage = new SavedOutage(directory, log, options.config);
    const limitBytes = options.config.memoryLimitBytes || memoryLimitBytes();
    if (limitBytes < MEMORY_LIMIT_BYTES_MIN) log.warnOfNode(SMALL_MEMORY);
    const config = {
      ...withinMemory(options.config, limitBytes, getHeapStatistics().heap_size_limit),
      saysLoadingAtStart: this.#outage.saysLoadingAtStart,
      savedRoster: loadRoster(directory, log),
      arePeersCertified: this.tls?.isRequiredOfPeers ?? false,
    };
    const warning = disableCopyOnWrite(directory);
    if (warning !== null) log.warn({ component: 'disk', event: 'node.warning' }, warning);
    this.#diskErrors = new DiskErrors(directory);
    this.#values = new ValueReads(directory);
    this.#disk = openDisk(options.disk, {
      directory,
      usesAio: options.usesAio ?? false,
      deliver: (completion) => this.#loop.accept({ kind: 'disk', completion }),
      wakeUps: this.#loop,
      report: (operation, error) => this.#reportDisk(operation, error),
    });
    this.secret = loadSecret(directory, log);
    this.net = openNet(listeners, {
      self: config.id,
      tls: this.tls,
      secret: this.secret,
      peers: endpointsIn(new Roster(config), options),
      deliver: (event) => this.#accept(event),
      wakeUps: this.#loop,
      // The first dials start before the node exists.
      stretch: (limitMs) => stretched(limitMs, this.node?.state.config ?? config),
      cluster: () => this.node?.state.cluster ?? null,
      reportNoise: (peer) => this.#reportNoise(peer),
    });
    this.access = new AccessHost({
      directory,
      log,
      clock: SYSTEM_CLOCK,
      deliver: (event) => this.#loop.accept(event),
      accessControl: () => this.node.state.connections.logins.accessControl,
      arePeersProtected: () => (options.exposure ?? null) === null || this.peersRequireTls(),
      membersWithKey: (digest) => this.net.peers.membersWithKey(digest),
    });
    const { node, driver } = this.#build(config);
    this.node = node;
    const openLocal = this.#local.open.bind(this.#local);
    this.#backupNotes = new BackupNotes(new TrailWriter({ node: node.state, openLocal }), options);
    this.#entryNote = new EntryNote(node.state, directory, log);
    this.#roster = new RosterHost(node.state, this.net, options);
    this.#refusals = new RefusalWatch(node.state, log);
    this.#flags = new FlagWatch(node.state, this.net.peers, options);
    const parts = { node: node.state, peers: this.net.peers, directory, log };
    this.#revocations = this.tls && new RevocationHost({ ...parts, tls: this.tls });
    const { secret, access, tls } = this;
    this.#secretHost = new SecretHost({
      ...parts,
      secret,
      access,
      tls,
      logins: options.logins ?? [],
    });
    this.#supervisor = this.#supervise();
    this.#watch = new Watch({
      node: node.state,
      log,
      asked: options.asked,
      diagnosePeers: () => this.net.peers.diagnose(node.state.roster.record !== null),
      linksDown: () => this.#linksDown(),
      elected: (election) => this.#operator.elected(election),
    });
    const collector = openCollector(options.disk.addon);
    this.#buffers =
      options.ownsProcess === true
        ? new BufferScavenger(openBufferHeap(options.disk.addon, collector, limitBytes))
        : null;
    this.#loop.drive({
      driver,
      output: this.net.output,
      afterTurn: (now) => this.#afterTurn(now),
      died: (error) => this.#died(error),
    });
    this.#operator = this.#openHttp();
    this.#disk.onSynced = this.#operator.synced;
    this.#stopReleasing = releaseFreedMemory({
      slabs: () => storesOf(node.state).map(({ slab }) => slab),
      bufferBytes: () => bufferBytes(node.state),
      collector,
      addon: options.disk.addon,
      clock: SYSTEM_CLOCK,
    });
    this.#loop.start();
  }

  helpers(): readonly HelperStatus[] {
    return this.#supervisor.statuses();
  }

  /** Whether this node, and each peer by its last answer, refuses peers without a certificate. */
  peersRequireTls(): boolean {
    const isRequiredHere = this.tls?.isRequiredOfPeers ?? false;
    return isRequiredHere && this.net.peers.links.every((link) => link.isTlsRequiredThere);
  }

  /** Requests over HTTP check the certificate themselves, if one is required. */
  #isProven(peer: number): boolean {
    if (!this.secret.isRequired || this.tls?.isRequiredOfPeers === true) return true;
    return this.net.peers.links.some((link) => link.endpoint.id === peer && link.reachesPeer);
  }

  /** Asks the node to stop and refuses new connections. `ended` resolves when it has stopped. */
  stop(): void {
    this.#supervisor.stop(['clients', 'peers']);
    this.net.stopListening();
    // Its idle client connection would delay the stop.
    this.#operator.disconnect();
    this.#loop.accept({ kind: 'admin', request: { kind: 'stop' } });
  }

  /** Closes what is left, including the HTTP server and files. Sends nothing more. */
  async close(): Promise<void> {
    this.#end({ kind: 'stopped' });
    this.#supervisor.stopAll();
    this.tls?.close();
    this.#etcdFiles.closeAll();
    this.#values.closeAll();
    this.#operator.disconnect();
    this.#options.listeners.http.closeAllConnections();
    this.#options.listeners.http.close();
    const files = [this.#roster.close(), this.#outage.close(), this.#revocations?.close()];
    await Promise.all([...files, this.#secretHost.close(), this.#disk.close()]);
  }

  #build(config: NodeConfig): { readonly node: Node; readonly driver: NodeDriver } {
    const { disk, journal, raftTrace } = this.#options;
    accelerateCrc32c(disk.addon?.crc32c ?? null);
    accelerateBits(disk.addon);
    const observer = raftTrace === null ? null : new RaftTracer((event) => raftTrace.take(event));
    const memory = openMemory(disk.addon);
    const ports: NodePorts = {
      disk: this.#disk,
      blockingDisk: this.#options.syncsInTurn === true ? this.#disk : null,
      values: this.#values,
      net: this.#local.around(this.net),
      memory,
      spareMemory: () => spareMemoryBytes(config.memoryLimitBytes),
      reader: memory.keyLookup && this.#openReader(),
      entropy: new SystemEntropy(),
      processFacts: openProcessFacts(this.#options.listeners.ports, this.#disk),
      access: this.access,
      etcdFiles: this.#etcdFiles,
      stemmers: snowball,
      scripts: { engine: luaEngine(), log: scriptLog(this.#options.log, this.#options.clock) },
    };
    const newNode = (own: NodeConfig, tapped: NodePorts): Node =>
      new Node(own, tapped, stopwatch, observer);
    if (journal !== null) return journal.record(config, ports, newNode);
    const node = newNode(config, ports);
    return { node, driver: node };
  }

  #openReader(): ReaderPort | null {
    const { disk, hasDirectReads = true } = this.#options;
    if (!hasDirectReads || disk.addon === null || !(this.net instanceof NativeNet)) return null;
    return this.net.openReader(disk.addon, (event) => this.#loop.accept(event));
  }

  #supervise(): Supervisor {
    const { listeners, clock, log } = this.#options;
    const parts = { listeners, net: this.net, disk: this.#disk };
    return new Supervisor({
      helpers: helpersOf(parts, (name, error) => this.#supervisor.failed(name, error)),
      clock,
      chance: () => Math.floor(Math.random() * 2 ** 32),
      log,
      abandoned: (helper, reason) => this.#abandoned(helper, reason),
    });
  }

  #openHttp(): OperatorSide {
    const { version, directory, listeners, log, clock, grammar, browsers } = this.#options;
    const { tls, access, net } = this;
    const node = this.node.state;
    const host: Host = {
      ...{ node, version, directory, log, clock, tls, access, net },
      surroundings: () => this.#surroundings(),
      freeBytes: () => this.#disk.freeBytes(),
      links: () => net.peers.links,
      moving: () => net.peers.moving,
      isProven: (peer) => this.#isProven(peer),
      turns: () => this.#loop.turns,
      commits: () => this.#watch.commits,
      syncs: this.#disk.syncs,
      implementations: { disk: this.#options.disk.implementation, net: net.implementation },
      ask: (request) => this.#loop.accept({ kind: 'admin', request }),
      openLocal: (user, behalf) => this.#local.open(user, behalf),
      warnings: () => [
        ...this.#watch.progress,
        ...this.#flags.warnings,
        ...this.#exposure(),
        ...this.#options.warnings,
        ...this.#watch.warnings,
        ...(this.tls?.certificates.warnings ?? []),
        ...new Set([...this.#refusals.warnings, ...restoreWarnings(node)]),
        ...fillWarnings(node),
        ...groupWarnings(node),
      ],
    };
    return serveHttp(listeners.http, host, {
      httpPort: listeners.ports.httpPort,
      grammar,
      browsers,
    });
  }

  #exposure(): string[] {
    const { exposure = null } = this.#options;
    const { users } = this.node.state.connections.logins;
    if (exposure === null) return [];
    if (users.anonymous !== null) return users.anonymous.rights.isAll ? [exposure] : [];
    return this.secret.isRequired || this.peersRequireTls() ? [] : [PEERS_OPEN];
  }

  #surroundings(): Surroundings {
    return {
      now: performance.now(),
      lastSyncedAt: this.#disk.lastSyncedAt,
      lastAppliedAt: this.#watch.lastAppliedAt,
      linksDown: this.#linksDown(),
      links: this.net.peers.links,
      diagnosis: this.net.peers.diagnose(this.node.state.roster.record !== null),
      helpers: this.helpers(),
    };
  }

  #accept(event: NetEvent): void {
    if (event.kind === 'peer-link') this.#reportLink(event.peer, event.up);
    // The test of the first byte spares every other request a call.
    else if (event.kind === 'received' && event.bytes[0] === TLS_FIRST_BYTE) {
      const isPeer = this.tls === null && isPeerHandshake(event.bytes);
      if (isPeer) this.#loop.accept({ kind: 'peer-called', peer: NOBODY });
    }
    this.#loop.accept(event);
  }

  /** A node that stops closes its links itself. */
  #reportLink(peer: NodeId, up: boolean): void {
    const line = { component: 'net', event: 'peer.link', peer, up } as const;
    const isMember = this.node.state.roster.ids.includes(peer);
    const level = up || this.#isOver || !isMember ? 'info' : 'warn';
    this.#options.log[level](line, `the link to node ${peer} is ${up ? 'up' : 'down'}`);
  }

  #linksDown(): NodeId[] {
    return this.net.peers.links
      .filter((link) => !link.reachesPeer)
      .map(({ endpoint }) => endpoint.id);
  }

  #afterTurn(now: number): void {
    const { state } = this.node;
    this.#watch.countProgress(now);
    if (this.#entryNote.isActive || state.running.isPaused) this.#entryNote.look();
    if (this.#buffers !== null && now >= this.#buffers.checkAt) this.#buffers.check(now);
    if (state.isHousekeeping) this.#afterHousekeeping(now);
  }

  /** Only a turn with housekeeping changes the node's phase, role, settings, members or revocations. */
  #afterHousekeeping(now: number): void {
    this.#watch.look(now);
    this.#roster.look(now);
    this.#outage.look(this.node.state);
    if (now >= this.#flags.lookAt) this.#flags.look(now);
    if (now >= this.#refusals.lookAt) this.#refusals.look(now);
    this.#revocations?.look(now);
    this.#secretHost.look();
    const { failure, state } = this.node;
    if (failure !== null) this.#fail(failure);
    else if (state.phase === 'stopped') {
      this.#end(
        this.#loss === null ? { kind: 'stopped' } : { kind: 'failed', failure: this.#loss },
      );
    }
  }

  #died(error: unknown): void {
    const { state } = this.node;
    const failed = applyFailure(state, this.#options.directory, error);
    if (failed !== null) failNode(state, failed.failure);
    this.#end(failed === null ? { kind: 'violated', error } : { kind: 'failed', ...failed });
  }

  /** The machines decide that the disk has failed: only they know what depends on an operation. */
  #fail(reported: Failure): void {
    const failure = this.#diskErrors.explain(reported);
    if (reported.code === 'DISK_FAILED') this.#supervisor.failed('disk', failure.detail);
    this.#end({ kind: 'failed', failure });
  }

  #abandoned({ name, isVital }: Helper, reason: string): void {
    // A disk failure that the machines reported has already ended the node.
    if (!isVital || this.node.failure !== null) return;
    this.#loss ??= failure('HELPER_DOWN', `${name}: ${reason}`);
    this.stop();
  }

  #end(end: DaemonEnd): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#loop.end();
    this.#entryNote.close();
    this.#operator.end();
    this.access.passwords.close();
    this.#stopReleasing();
    this.#supervisor.stop(['clients', 'peers', 'gossip']);
    const isClean = this.node.failure === null && end.kind !== 'violated';
    void this.#drainClients(isClean).then(() => this.#ending.resolve(end));
  }

  /** Resolves when clients have read their last replies and disconnected, or time is up. */
  async #drainClients(flush: boolean): Promise<void> {
    const gone = this.net.shutDown(flush).then(() => true);
    for (let waitedMs = 0; waitedMs < LINGER_MS; waitedMs += HANG_UP_MS) {
      const areGone = await Promise.race([gone, sleep(HANG_UP_MS, false, { ref: false })]);
      if (areGone || !this.net.hasUnsentReplies()) return;
    }
  }

  #reportDisk(operation: DiskOperation, error: unknown): void {
    this.#diskErrors.record(operation, error as NodeJS.ErrnoException);
    const { kind } = operation;
    const line = { component: 'disk', event: 'disk.error', operation: kind, err: error } as const;
    // A missing file is a normal result.
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    if (isMissing) this.#options.log.debug(line, `no such file: ${kind}`);
    else this.#options.log.error(line, `the disk failed: ${kind}`);
  }

  #reportNoise(peer: NodeId): void {
    const line = { component: 'net', event: 'peer.noise', peer } as const;
    this.#options.log.warn(line, `closed a connection from node ${peer}: it sent invalid frames`);
  }
}
