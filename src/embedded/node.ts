/**
 * A cluster of one node inside the caller's process, for tests (docs/develop/testing.md).
 *
 * It is the daemon of `kv serve` on the plain ports. It reads no environment variable, handles no
 * signal and never exits the process.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { oldLevelOf } from '../backup/directory.ts';
import { errorRow, type Failure, failure } from '../base/errors.ts';
import { nodeId } from '../base/units.ts';
import { SERVICE, VERSION } from '../cli/version.ts';
import { defaultQuotaBytes } from '../core/default-quota.ts';
import { INITIAL_NAMED } from '../core/named-settings.ts';
import { DATA_GROUPS_MAX } from '../core/placement/record.ts';
import { isFormed } from '../core/raft/configurations.ts';
import { initialSettings } from '../core/setting-stores.ts';
import { DEFAULT_SETTINGS } from '../core/settings.ts';
import { Daemon, type DaemonEnd } from '../daemon/daemon.ts';
import { NODE_DEFAULTS } from '../node/config.ts';
import { tooOld } from '../node/replication/feature-level.ts';
import { settingsOf } from '../runtime/catalog.ts';
import { SYSTEM_CLOCK } from '../runtime/clock.ts';
import { openDataDirectory } from '../runtime/disk/data-directory.ts';
import { DaemonLog } from '../runtime/log/log.ts';
import { type Listeners, openListeners } from '../runtime/net/listeners.ts';

export interface NodeOptions {
  /** The client port on 127.0.0.1. Default: a free one. */
  readonly port?: number;
  /** Keeps the data below this folder, like `--wal-dir`. Default: a folder that `stop` removes. */
  readonly walDir?: string;
  /** Splits the keys of a new store among that many groups, like `--groups`. Default: 1. */
  readonly groups?: number;
  /** Raises data below feature level 8 to that level, like `--raise-level`. It cannot be undone. */
  readonly raiseLevel?: boolean;
  /** Receives each log line as JSON text. Default: no log. */
  readonly log?: (line: string) => void;
}

export interface EmbeddedNode extends AsyncDisposable {
  /** `127.0.0.1:PORT`, for clients. */
  readonly address: string;
  readonly port: number;
  /** `http://127.0.0.1:PORT`, for metrics, health and the dashboard. */
  readonly httpUrl: string;
  /** The node's data directory. */
  readonly dataDir: string;
  /** Stops the node and frees its ports. Rejects if the node had failed. May be called again. */
  stop(): Promise<void>;
}

const HOST = '127.0.0.1';
const ID = nodeId(1);
const POLL_MS = 5;

/**
 * Resolves when the node accepts writes. Rejects with an error whose `code` is in
 * docs/reference/errors.md.
 */
export async function startNode(options: NodeOptions = {}): Promise<EmbeddedNode> {
  const { groups = 1 } = options;
  if (!Number.isInteger(groups) || groups < 1 || groups > DATA_GROUPS_MAX) {
    throw errorOf(failure('BAD_SETTING', `groups is a whole number from 1 to ${DATA_GROUPS_MAX}`));
  }
  await using cleanup = new AsyncDisposableStack();
  const walDir = options.walDir ?? cleanup.adopt(mkdtempSync(join(tmpdir(), 'apex-kv-')), remove);
  const oldLevel = options.raiseLevel === true ? null : oldLevelOf(walDir, ID);
  if (oldLevel !== null) throw errorOf(tooOld(oldLevel));
  const directory = orThrow(openDataDirectory(walDir, ID));
  cleanup.defer(() => directory.release());
  const wanted = { port: options.port ?? 0, peerPort: null, gossipPort: 0, httpPort: 0 };
  const listeners = orThrow(await openListeners(HOST, wanted));
  const daemon = newDaemon(listeners, directory.path, options);
  cleanup.defer(() => daemon.close());

  await untilReady(daemon);

  const resources = cleanup.move();
  const stopOnce = async (): Promise<void> => {
    await using _ = resources;
    daemon.stop();
    throwIfFailed(await daemon.ended);
  };
  let stopped: Promise<void> | null = null;
  const stop = (): Promise<void> => (stopped ??= stopOnce());
  const { port, httpPort } = listeners.ports;
  return {
    address: `${HOST}:${port}`,
    port,
    httpUrl: `http://${HOST}:${httpPort}`,
    dataDir: directory.path,
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

function newDaemon(listeners: Listeners, directory: string, options: NodeOptions): Daemon {
  const { log, groups } = options;
  const asked = groups === undefined ? {} : { groups };
  const source = { service: SERVICE, version: VERSION, node: ID };
  return new Daemon({
    version: VERSION,
    config: {
      ...NODE_DEFAULTS,
      id: ID,
      ids: [ID],
      addresses: new Map([[ID, `${HOST}:${listeners.ports.port}`]]),
      server: `${SERVICE}/${VERSION}`,
      settings: initialSettings(
        { ...DEFAULT_SETTINGS, named: INITIAL_NAMED },
        { quota: defaultQuotaBytes(groups), ...asked },
      ),
      replicas: 1,
      raisesLevel: options.raiseLevel === true,
    },
    listeners,
    directory,
    disk: { implementation: 'node', addon: null, reason: null },
    peers: [],
    log: DaemonLog.to({ write: log ?? (() => {}) }, { ...source, format: 'json', debug: false }),
    clock: SYSTEM_CLOCK,
    warnings: [],
    asked,
    journal: null,
    raftTrace: null,
  });
}

async function untilReady(daemon: Daemon): Promise<void> {
  while (!isLeading(daemon)) {
    // Only peers can approve the discard of such a store, and this node has none.
    if (daemon.node.state.storedIdentity?.isSetBack === true) {
      throw errorOf(failure('STORE_SET_BACK', 'only `kv serve` can replace this store'));
    }
    const end = await Promise.race([daemon.ended, sleep(POLL_MS, null)]);
    if (end !== null) throwIfFailed(end);
  }
}

const isLeading = ({ node: { state } }: Daemon): boolean =>
  !state.oldLevel.refusesClients &&
  state.groups.length === settingsOf(state)?.groupCount &&
  state.groups.every(
    ({ raft, store }) =>
      raft.role === 'leader' && isFormed(raft) && store.appliedIndex === raft.commitIndex,
  );

function throwIfFailed(end: DaemonEnd): void {
  if (end.kind === 'failed') throw errorOf(end.failure);
  if (end.kind === 'violated') throw end.error;
}

function orThrow<Value extends object>(value: Value | Failure): Value {
  if (isFailure(value)) throw errorOf(value);
  return value;
}

const isFailure = (value: object): value is Failure => 'code' in value;

function errorOf({ code, detail }: Failure): Error {
  const remedy = errorRow(code).remedy.replace('--raise-level', 'raiseLevel: true');
  return Object.assign(new Error(`${code}: ${detail}. ${remedy}`), { code });
}

const remove = (path: string): void => rmSync(path, { recursive: true, force: true });
