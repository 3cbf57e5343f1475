/**
 * `kv serve`: runs a node until it is stopped or fails.
 *
 * 1. It opens the directory, then the ports, then the node. So it finds conflicts before it writes.
 * 2. SIGINT and SIGTERM start a graceful stop. After `STOP_WITHIN_MS`, or on a second signal, the
 *    process exits immediately. The log survives that like any crash.
 * 3. The last log line and the exit status give the reason for the exit.
 * 4. SIGHUP reloads the certificates. Without TLS it is logged and ignored, like SIGUSR1.
 * 5. Status 2 tells a service manager not to restart, so it is not for a fault that may pass.
 * 6. A node whose store was set back starts again in this process, so it needs no service manager.
 */

import { existsSync } from 'node:fs';
import { join, resolve as resolvePath } from 'node:path';
import type { Command } from 'commander';
import { oldLevelOf } from '../backup/directory.ts';
import { errorRow, type Failure } from '../base/errors.ts';
import { EXIT } from '../base/exit.ts';
import { IDENTITY_FILE } from '../core/identity/state.ts';
import { Daemon, type DaemonEnd } from '../daemon/daemon.ts';
import { stretched } from '../node/replicas/timeouts.ts';
import { tooOld } from '../node/replication/feature-level.ts';
import { violationRemedy } from '../runtime/apply/report.ts';
import { SYSTEM_CLOCK } from '../runtime/clock.ts';
import { type DataDirectory, openDataDirectory } from '../runtime/disk/data-directory.ts';
import { DaemonLog } from '../runtime/log/log.ts';
import { RaftTraceFile } from '../runtime/log/raft-trace-file.ts';
import { REQUIRED_FILE } from '../runtime/members/secret-files.ts';
import type { Choice, NetChoice } from '../runtime/native/choice.ts';
import type { NativeListeners } from '../runtime/native/listeners.ts';
import { openListenersFor } from '../runtime/native/open.ts';
import type { Listeners } from '../runtime/net/listeners.ts';
import type { NodeTls } from '../runtime/tls/node-tls.ts';
import { Console } from './client/console.ts';
import { COMMANDS, complete } from './client/help.ts';
import { explainForeignFlags } from './configuration/foreign-flags.ts';
import { firstUsersOf, PasswordFindings } from './serve/admin.ts';
import { addServeFlags, readServeFlags, type ServeFlags } from './serve/flags.ts';
import { JOIN_REMEDY, joinProblem, leadsToCluster } from './serve/join-check.ts';
import { joinLoginProblem, joinLoginsOf } from './serve/join-logins.ts';
import {
  askedOf,
  chooseImplementations,
  endpointsOf,
  exposureOf,
  listenerPortsOf,
  nodeConfigOf,
  warningsOf,
} from './serve/node-config.ts';
import { formationProblem } from './serve/settings.ts';
import { EXIT_SIGNALS, ignoreSignals, statusAfter } from './serve/signals.ts';
import { openTls } from './serve/tls.ts';
import { SERVICE, VERSION } from './version.ts';

export const STOP_WITHIN_MS = 4500;
/** In place of an exit status (rule 6). */
const START_AGAIN = -1;
/** At boot an address, its interface or its name may arrive after the node. */
const ADDRESS_MISSING = /\b(EADDRNOTAVAIL|ENODEV|ENOTFOUND|EAI_AGAIN|EAI_FAIL)\b/;

export function register(program: Command): void {
  const command = program
    .command('serve')
    .description('run a node (the default when --id is given)')
    .allowExcessArguments(false);
  explainForeignFlags(addServeFlags(command)).action(async () => {
    process.exit(await serve(readServeFlags(command)));
  });
}

async function serve(flags: ServeFlags): Promise<number> {
  const { id: node, debug, logFormat: format } = flags;
  const log = DaemonLog.open({ format, debug, service: SERVICE, version: VERSION, node });
  for (const text of flags.sourceWarnings) log.warnOfNode(text);
  let opening = openTls(flags, log);
  ignoreSignals(async (signal) => {
    const tls = await opening;
    if (signal === 'SIGHUP' && tls !== null && 'mode' in tls) return tls.certificates.reload();
    const line = { component: 'node', event: 'node.signal-ignored', signal } as const;
    log.info(line, `ignored ${signal}; send SIGTERM to stop the node`);
  });
  for (; ; opening = openTls(flags, log)) {
    const tls = await opening;
    const status =
      tls !== null && 'code' in tls ? logFailure(log, tls) : await run(flags, log, tls);
    if (status === START_AGAIN) continue;
    await log.close();
    return status;
  }
}

async function run(flags: ServeFlags, log: DaemonLog, tls: NodeTls | null): Promise<number> {
  const chosen = chooseImplementations(flags);
  if ('code' in chosen) return logFailure(log, chosen);
  const { disk, net } = chosen;
  const passwords = new PasswordFindings();
  const firstUsers = await firstUsersOf(flags, process.env, passwords);
  if (typeof firstUsers !== 'string') return logFailure(log, firstUsers);
  const oldLevel = flags.raiseLevel ? null : oldLevelOf(flags.walDir, flags.id);
  if (oldLevel !== null) return logFailure(log, tooOld(oldLevel));
  const directory = openDataDirectory(flags.walDir, flags.id);
  if ('code' in directory) return logFailure(log, directory);
  try {
    // A node with data uses its cluster's settings and ignores the flags.
    const problem = hasStore(directory) ? null : await emptyNodeProblem(flags, passwords, tls);
    if (problem !== null) return logFailure(log, problem);
    for (const text of [...passwords.warnings, ...(directory.warning ? [directory.warning] : [])])
      log.warnOfNode(text);
    const misplaced = await joinProblem(flags, directory.path, tls);
    if (misplaced !== null) return logFailure(log, misplaced, JOIN_REMEDY);
    const listeners = await openListenersFor(net, flags.listen, listenerPortsOf(flags));
    if ('code' in listeners) return logListenFailure(log, listeners);
    return await runTraced(flags, { log, disk, net, directory, listeners, tls, firstUsers });
  } finally {
    directory.release();
  }
}

async function emptyNodeProblem(
  flags: ServeFlags,
  passwords: PasswordFindings,
  tls: NodeTls | null,
) {
  const problem = joinLoginProblem(flags, passwords) ?? formationProblem(flags.settings);
  if (problem !== null || passwords.problem === null) return problem;
  return (await leadsToCluster(flags, tls)) ? null : passwords.problem;
}

function hasStore({ path }: DataDirectory): boolean {
  return existsSync(join(path, IDENTITY_FILE));
}

/** Opens the optional Raft trace before the node and closes it afterwards. */
async function runTraced(flags: ServeFlags, opened: Opened): Promise<number> {
  if (flags.raftTrace === null) return await runNode(flags, opened, null);
  const { log } = opened;
  const raftTrace = await RaftTraceFile.open({ path: resolvePath(flags.raftTrace), log });
  if ('code' in raftTrace) return logFailure(log, raftTrace);
  try {
    return await runNode(flags, opened, raftTrace);
  } finally {
    await raftTrace.close();
  }
}

interface Opened {
  readonly log: DaemonLog;
  readonly disk: Choice;
  readonly net: NetChoice;
  readonly tls: NodeTls | null;
  readonly firstUsers: string;
  readonly directory: DataDirectory;
  readonly listeners: Listeners | NativeListeners;
}

async function runNode(
  flags: ServeFlags,
  opened: Opened,
  raftTrace: RaftTraceFile | null,
): Promise<number> {
  const { log, disk, directory, listeners, firstUsers } = opened;
  const warnings = warningsOf(flags);
  const exposure = exposureOf(flags);
  // With TLS it depends on the users, which the daemon learns later.
  const needsLogin = firstUsers !== '' || existsSync(join(directory.path, REQUIRED_FILE));
  const isExposed = exposure !== null && opened.tls === null && !needsLogin;
  logStart(opened, isExposed ? [exposure, ...warnings] : warnings);
  if (!hasStore(directory)) logNewStore(flags, opened);
  const daemon = new Daemon({
    version: VERSION,
    config: { ...nodeConfigOf(flags, VERSION), firstUsers },
    listeners,
    directory: directory.path,
    disk,
    peers: endpointsOf(flags),
    seeds: flags.join,
    log,
    clock: SYSTEM_CLOCK,
    warnings,
    exposure,
    asked: askedOf(flags),
    tls: opened.tls,
    logins: joinLoginsOf(flags),
    hasDirectReads: flags.directReads === 'on',
    ownsProcess: true,
    usesAio: flags.aio === 'on',
    syncsInTurn: flags.syncInTurn === 'on',
    journal: null,
    grammar: { commands: COMMANDS, complete, open: (link) => new Console(link) },
    browsers: { urlPattern: flags.httpUrl ?? null, anonymousFrom: flags.httpAnonymous },
    raftTrace,
  });
  const signals = stopOnSignal(daemon, log);
  const end = await Promise.race([daemon.ended, signals.forcedExit]);
  if (typeof end !== 'number' && end.kind === 'failed' && end.failure.code === 'STORE_SET_BACK') {
    const line = { component: 'node', event: 'store.set-back' } as const;
    log.warn(line, `STORE_SET_BACK: ${end.failure.detail}. The node leaves its groups`);
    await daemon.close();
    return signals.release() ? logEnd(opened, { kind: 'stopped' }) : START_AGAIN;
  }
  const status = typeof end === 'number' ? logForcedExit(log, end) : logEnd(opened, end);
  await daemon.close();
  return status;
}

function logStart(opened: Opened, warnings: readonly string[]): void {
  const { log, disk, net, directory, listeners } = opened;
  const { ports } = listeners;
  const line = {
    component: 'node',
    event: 'node.starting',
    ...ports,
    net: net.implementation,
    netThread: net.isThreaded,
    disk: disk.implementation,
    tls: opened.tls?.mode ?? 'off',
  } as const;
  log.info(
    line,
    `clients at port ${ports.port}, HTTP at ${ports.httpPort}, data in ${directory.path}`,
  );
  const reason = disk.reason ?? net.reason;
  if (reason !== null) {
    const without = { component: 'node', event: 'node.no-native-helper', reason } as const;
    log.info(without, `sockets or disk run on plain Node: there is no native helper: ${reason}`);
  }
  for (const warning of warnings) log.warnOfNode(warning);
}

/** A warning for a lone node: if the directory is the wrong one, no peer restores its data. */
function logNewStore(flags: ServeFlags, { log, directory: { path } }: Opened): void {
  const { id, peers } = flags;
  const line = { component: 'node', event: 'node.new-store', path } as const;
  const message = `no data in ${path}: starting with an empty store`;
  if (peers.some((peer) => peer.id !== id) || flags.join.length > 0) log.info(line, message);
  else
    log.warn(line, `${message}. If you expected data, stop the node and check --wal-dir and --id`);
}

interface StopSignals {
  /** Resolves to an exit status when time is up. */
  readonly forcedExit: Promise<number>;
  /** Stops listening. Returns whether a signal has arrived. */
  release(): boolean;
}

/** Starts a graceful stop on the first signal. */
function stopOnSignal(daemon: Daemon, log: DaemonLog): StopSignals {
  const { promise: forcedExit, resolve } = Promise.withResolvers<number>();
  let isAsked = false;
  const stop = (signal: NodeJS.Signals): void => {
    const withinMs = stretched(STOP_WITHIN_MS, daemon.node.state.config);
    if (isAsked) resolve(statusAfter(signal));
    else setTimeout(() => resolve(statusAfter(signal)), withinMs).unref();
    isAsked = true;
    log.info({ component: 'node', event: 'node.stopping', signal }, `stopping: ${signal}`);
    daemon.stop();
  };
  for (const signal of EXIT_SIGNALS) process.on(signal, stop);
  const release = (): boolean => {
    for (const signal of EXIT_SIGNALS) process.off(signal, stop);
    return isAsked;
  };
  return { forcedExit, release };
}

function logForcedExit(log: DaemonLog, status: number): number {
  log.warn({ component: 'node', event: 'node.cut-off' }, 'exited before draining finished');
  return status;
}

/** Logs the last line and returns the exit status. */
function logEnd({ log, directory }: Opened, end: DaemonEnd): number {
  switch (end.kind) {
    case 'stopped':
      log.info({ component: 'node', event: 'node.stopped' }, 'the node has stopped');
      return EXIT.OK;
    case 'failed':
      return logFailure(log, end.failure, errorRow(end.failure.code).remedy, end.fields);
    case 'violated': {
      const remedy = violationRemedy(directory.path);
      const line = { component: 'node', event: 'node.violated', err: end.error, remedy } as const;
      log.fatal(
        line,
        `an invariant was violated; the node stopped without sending anything more. ${remedy}`,
      );
      return EXIT.ERROR;
    }
  }
}

function logListenFailure(log: DaemonLog, failure: Failure): number {
  if (!ADDRESS_MISSING.test(failure.detail)) return logFailure(log, failure);
  const remedy = 'Start the node again once this machine has that address, or correct `--listen`.';
  return logFailure(log, { code: 'UNAVAILABLE', detail: failure.detail }, remedy);
}

function logFailure(
  log: DaemonLog,
  { code, detail }: Failure,
  remedy = errorRow(code).remedy,
  fields: object = {},
): number {
  log.fatal(
    { component: 'node', event: 'node.failed', code, remedy, ...fields },
    `${code}: ${detail}. ${remedy}`,
  );
  return errorRow(code).exit;
}
