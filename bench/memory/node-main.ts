/**
 * A node process for benchmarks: the daemon and configuration of `kv serve`, on ephemeral ports. It
 * reports its memory use to its parent over IPC.
 *
 * It is a separate composition root, so the daemon needs no benchmark hooks. The parent generates
 * the load, so the figures cover only the node.
 */

import { readFileSync } from 'node:fs';
import { nodeId } from '../../src/base/units.ts';
import { storeFootprint } from '../../src/core/engine/table/footprint.ts';
import { contentDigest } from '../../src/core/engine/totals.ts';
import { isFormed } from '../../src/core/raft/configurations.ts';
import { bytesBetween, lastIndex } from '../../src/core/raft/log.ts';
import { DEFAULT_SETTINGS } from '../../src/core/settings.ts';
import { Daemon } from '../../src/daemon/daemon.ts';
import { NODE_DEFAULTS, type NodeConfig } from '../../src/node/config.ts';
import type { NodeState } from '../../src/node/state.ts';
import { SYSTEM_CLOCK } from '../../src/runtime/clock.ts';
import { openDataDirectory } from '../../src/runtime/disk/data-directory.ts';
import { DaemonLog } from '../../src/runtime/log/log.ts';
import { bestImplementation } from '../../src/runtime/native/choice.ts';
import { openListeners } from '../../src/runtime/net/listeners.ts';
import { MILESTONES, type NodeFigures, type NodeMessage, type NodeOptions } from './messages.ts';

const HOST = '127.0.0.1';
const LOOK_EVERY_MS = 2;
const ID = nodeId(1);

async function main({ walDirectory, quotaBytes }: NodeOptions): Promise<void> {
  const directory = openDataDirectory(walDirectory, ID);
  if ('code' in directory) return exitWith(`${directory.code}: ${directory.detail}`);
  const wanted = { port: 0, peerPort: null, gossipPort: 0, httpPort: 0 };
  const listeners = await openListeners(HOST, wanted);
  if ('code' in listeners) return exitWith(`${listeners.code}: ${listeners.detail}`);
  const { port } = listeners.ports;
  const daemon = new Daemon({
    version: '0.0.0',
    config: configOf(port, quotaBytes),
    listeners,
    directory: directory.path,
    disk: bestImplementation(),
    peers: [],
    log: DaemonLog.silent(),
    clock: SYSTEM_CLOCK,
    warnings: [],
    asked: {},
    journal: null,
    raftTrace: null,
  });
  void daemon.ended.then((end) => {
    const { kind } = end;
    exitWith(kind === 'failed' ? `${end.failure.code}: ${end.failure.detail}` : kind);
  });
  send({ kind: 'port', port });
  watchMilestones(daemon.node.state);
  process.on('message', () => send({ kind: 'figures', figures: figuresOf(daemon.node.state) }));
  process.on('disconnect', () => process.exit());
}

function configOf(port: number, quotaBytes: number): NodeConfig {
  return {
    ...NODE_DEFAULTS,
    id: ID,
    ids: [ID],
    addresses: new Map([[ID, `${HOST}:${port}`]]),
    settings: { ...DEFAULT_SETTINGS, quotaBytes },
  };
}

function watchMilestones(node: NodeState): void {
  const isReached = {
    listening: () => true,
    recovered: () => node.phase === 'serving' && node.groups.length > 0,
    ready: () => {
      const [group] = node.groups;
      if (group === undefined || group.raft.role !== 'leader') return false;
      const { raft, store } = group;
      // A leader's no-op is the log's last entry: once it is applied, so is all that was recovered.
      return isFormed(raft) && store.appliedIndex === lastIndex(raft.log);
    },
  };
  let next = 0;
  const timer = setInterval(() => {
    for (
      let one = MILESTONES[next];
      one !== undefined && isReached[one]();
      one = MILESTONES[next]
    ) {
      send({ kind: 'milestone', milestone: one, ms: performance.now() });
      next++;
    }
    if (next === MILESTONES.length) clearInterval(timer);
  }, LOOK_EVERY_MS);
}

function figuresOf({ groups, wal }: NodeState): NodeFigures {
  const { raft, store } = groups[0]!;
  const { rss, heapUsed, arrayBuffers } = process.memoryUsage();
  const { high, low } = contentDigest(store);
  return {
    residentBytes: rss,
    residentBytesPeak: peakOf('/proc/self/status'),
    heapBytes: heapUsed,
    bufferBytes: arrayBuffers,
    store: storeFootprint(store),
    durability: store.settings!.durability,
    digest: [high, low].map((half) => half.toString(16).padStart(8, '0')).join(''),
    revision: store.revision,
    raftLogBytes: bytesBetween(raft.log, raft.log.baseIndex, lastIndex(raft.log)),
    raftLogEntries: lastIndex(raft.log) - raft.log.baseIndex,
    appliedIndex: store.appliedIndex,
    snapshotIndex: raft.snapshotIndex,
    snapshotsBegun: store.snapshotCount,
    flushes: wal!.stats.flushes,
    walWrittenBytes: wal!.stats.writtenBytes,
  };
}

function peakOf(file: string): number | null {
  try {
    const [, kib] = /^VmHWM:\s+(\d+) kB$/m.exec(readFileSync(file, 'utf8')) ?? [];
    return kib === undefined ? null : Number(kib) * 1024;
  } catch {
    return null;
  }
}

function send(message: NodeMessage): void {
  process.send?.(message);
}

function exitWith(reason: string): void {
  process.send?.({ kind: 'ended', reason } satisfies NodeMessage, () => process.exit());
}

await main(JSON.parse(process.argv[2]!) as NodeOptions);
