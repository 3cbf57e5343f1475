/**
 * Corrupts a node that has no peer to repair from. It must report the damage and exit without
 * serving. One case damages the middle of the log, the other a snapshot that replaced part of it.
 */
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { ErrorCode } from '../../../../src/base/errors.ts';
import { freePort } from '../../../../src/runtime/testing/ports.ts';
import { until } from '../../harness/cluster.ts';
import { fill, isReady, StandaloneNodes, TIMEOUT_MS } from '../../harness/lone-node.ts';
import { damageLog, overwrite } from '../corrupt.ts';
import type { Scenario } from '../scenario.ts';

const FIRST_SEGMENT = 'wal-0000000000000001.segment';
const KIB = 1024;
const MIB = 1024 * KIB;
/** More than the log that a node keeps before it takes a snapshot. */
const SNAPSHOT_AFTER_VALUES = 112;

export const alone: Scenario = {
  name: 'alone',
  about: 'a lone node with a damaged log, another with a damaged snapshot',
  cluster: 'direct',
  async run({ cluster, load }) {
    await load.restAndVerify();
    const folder = join(cluster.folder, 'alone');
    mkdirSync(folder);
    const standalone = new StandaloneNodes(folder);
    await refuseLog(standalone);
    await refuseSnapshot(standalone);
    return [`refused as documented: ${standalone.reported.join(', ')}`];
  },
};

async function refuseLog(standalone: StandaloneNodes): Promise<void> {
  await refuse(standalone, 6, {
    code: 'WAL_DAMAGED',
    write: (port) => fill(port, 200, 2 * KIB),
    damage: damageLog,
  });
}

async function refuseSnapshot(standalone: StandaloneNodes): Promise<void> {
  await refuse(standalone, 7, {
    code: 'SNAPSHOT_DAMAGED',
    write: async (port, data) => {
      await fill(port, SNAPSHOT_AFTER_VALUES, MIB);
      // The node depends on the snapshot only after it has compacted the log.
      const isCut = async () => !readdirSync(data).includes(FIRST_SEGMENT);
      await until('a snapshot', TIMEOUT_MS, isCut);
    },
    damage: (data) => overwrite(join(data, snapshotIn(data)), 4 * MIB),
  });
}

/** Writes to a single node, stops it, corrupts its files and restarts it. */
async function refuse(
  standalone: StandaloneNodes,
  id: number,
  {
    code,
    write,
    damage,
  }: {
    readonly code: ErrorCode;
    readonly write: (port: number, data: string) => Promise<void>;
    readonly damage: (data: string) => void;
  },
): Promise<void> {
  const port = await freePort(new Set());
  const args = ['--port', `${port}`, '--wal-dir', standalone.folder];
  const data = join(standalone.folder, `apex-${id}`);
  const node = standalone.start(id, args);
  await until('a cluster of one is ready', TIMEOUT_MS, () => isReady(port));
  await write(port, data);
  await node.end('SIGTERM');
  damage(data);
  await standalone.ends(standalone.start(id, args), code);
}

const snapshotIn = (folder: string): string =>
  readdirSync(folder).find((name) => name.endsWith('.snapshot')) ?? 'no snapshot';
