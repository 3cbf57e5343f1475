/** `kv doctor machine`: checks whether a node with the given flags could run here. */

import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { isLoopback } from '../../client/address.ts';
import { defaultQuotaBytes } from '../../core/default-quota.ts';
import { DEFAULT_POLICY } from '../../core/placement/record.ts';
import { machineFacts, RecentSyncs } from '../../operator/doctor/machine.ts';
import { tlsFacts } from '../../operator/doctor/probes.ts';
import { DaemonLog } from '../../runtime/log/log.ts';
import { closeListeners, openListeners } from '../../runtime/net/listeners.ts';
import type { NodeTls } from '../../runtime/tls/node-tls.ts';
import type { ServeFlags } from '../serve/flags.ts';
import { listenerPortsOf, memoryLimitOf } from '../serve/node-config.ts';
import { openTls } from '../serve/tls.ts';
import { Diagnosis } from './findings.ts';
import { judgeMachine, judgeTls } from './rules.ts';
import { type Visit, type VisitedCluster, visitMembers } from './visit.ts';

const SYNCS = { min: 10, max: 200, withinMs: 2000 };
const BLOCK_BYTES = 4096;

export async function judgeThisMachine(
  flags: ServeFlags,
  visit: Omit<Visit, 'node' | 'tls'>,
): Promise<Diagnosis> {
  const to = new Diagnosis();
  const node = flags.id;
  const directory = nearestDirectory(resolve(flags.walDir, `apex-${node}`));
  const syncs = new RecentSyncs();
  try {
    timeSyncs(directory, syncs);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    to.find('DIRECTORY_UNWRITABLE', node, `cannot write in ${directory}: ${code ?? message}`);
  }
  await judgeListening(to, flags, visit);
  const tls = await judgeCertificates(to, flags);
  const cluster = await visitMembers(to, { ...visit, node, tls });
  const quotaBytes =
    cluster?.quota ?? flags.settings.quota ?? defaultQuotaBytes(flags.settings.groups);
  const machine = await machineFacts(directory, syncs, memoryLimitOf(flags));
  judgeMachine(to, { node, machine, quotaBytes, ...shareOf(flags, cluster), storedBytes: 0 });
  return to;
}

/** The groups that the node would hold, if they are spread evenly over it and the members. */
function shareOf(flags: ServeFlags, cluster: VisitedCluster | null) {
  const groups = cluster?.groups ?? flags.settings.groups ?? 1;
  const replicas = cluster?.replicas ?? flags.settings.replicas ?? DEFAULT_POLICY.replicas;
  const ids = cluster?.members ?? flags.peers.map(({ id }) => id);
  const members = new Set([...ids, flags.id]).size;
  return { members, groups: Math.min(groups, Math.ceil((groups * replicas) / members)) };
}

/** The node would create the rest. This command leaves nothing behind. */
function nearestDirectory(path: string): string {
  return fs.existsSync(path) ? path : nearestDirectory(dirname(path));
}

/** Like the log: small writes into space that the file has already. */
function timeSyncs(directory: string, syncs: RecentSyncs): void {
  const path = join(directory, `.kv-doctor-${process.pid}`);
  const file = fs.openSync(path, 'wx', 0o600);
  try {
    fs.writeFileSync(file, Buffer.alloc(SYNCS.max * BLOCK_BYTES));
    fs.fsyncSync(file);
    const endAt = performance.now() + SYNCS.withinMs;
    for (let at = 0; at < SYNCS.min || (at < SYNCS.max && performance.now() < endAt); at++) {
      fs.writeSync(file, randomBytes(BLOCK_BYTES), 0, BLOCK_BYTES, at * BLOCK_BYTES);
      const began = performance.now();
      fs.fdatasyncSync(file);
      syncs.note((performance.now() - began) / 1000);
    }
  } finally {
    fs.closeSync(file);
    fs.unlinkSync(path);
  }
}

async function judgeListening(
  to: Diagnosis,
  flags: ServeFlags,
  { members }: Pick<Visit, 'members'>,
): Promise<void> {
  const { id, listen } = flags;
  const ports = listenerPortsOf(flags);
  const opened = await openListeners(listen, ports);
  if ('code' in opened) to.find('CANNOT_LISTEN', id, opened.detail);
  else {
    closeListeners(opened);
    const all = Object.values(ports).filter((port) => port !== null);
    to.note('ports', id, `${all.join(', ')} are free on ${listen}`);
  }
  const remote = members.find(({ host }) => !isLoopback(host));
  if (isLoopback(listen) && remote !== undefined) {
    const detail = `the node would listen on ${listen}, where ${remote.host} cannot reach it`;
    to.find('LISTENS_ON_LOOPBACK', id, detail);
  }
}

async function judgeCertificates(to: Diagnosis, flags: ServeFlags): Promise<Visit['tls']> {
  const { id, advertise, peers } = flags;
  const opened = await openTls(flags, DaemonLog.silent());
  if (opened !== null && 'code' in opened) {
    to.find('CERTIFICATE_UNUSABLE', id, opened.detail);
    return 'unusable';
  }
  const tls: NodeTls | null = opened;
  tls?.close();
  const host = advertise ?? peers.find((peer) => peer.id === id)?.host ?? null;
  judgeTls(to, id, tls && tlsFacts(tls, host));
  return tls;
}
