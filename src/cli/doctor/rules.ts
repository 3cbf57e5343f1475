/** Judges the facts about one machine. They are the same before it joins and while it runs. */

import { DISK_RESERVE_BYTES, diskQuotasOf } from '../../core/default-quota.ts';
import type { ClockOffset, MachineFacts, TlsFacts } from '../../operator/doctor/types.ts';
import { OPEN_FILES_WANTED } from '../../runtime/descriptors.ts';
import { fullBytesOf, MEMORY_LIMIT_BYTES_MIN } from '../../runtime/memory/rule.ts';
import type { Diagnosis } from './findings.ts';

const GIB = 2 ** 30;
const SYNC_MEDIAN_MS_MAX = 10;
/** The alert in deploy/prometheus has the same limit. */
const SYNC_P99_MS_MAX = 100;
/** With fewer, the median is that of the node's start, and p99 is the slowest of all. */
const SYNCS_MIN = { median: 10, p99: 100 };
const CLOCK_MS_MAX = 1000;
/** Beyond this a node does not run for leader. */
const CLOCK_MS_FATAL = 5000;
const CERTIFICATE_DAYS_MIN = 14;

const UNSAFE_FILE_SYSTEMS: readonly (readonly [RegExp, string])[] = [
  [/^(tmpfs|ramfs|devtmpfs)$/, 'which loses everything at a restart'],
  [/^(nfs\d?|cifs|smb3|9p|ceph|fuse(\..*)?)$/, 'where locks and syncs depend on a server'],
  [/^(ext2|vfat|msdos|exfat)$/, 'which has no journal'],
];
const UNSAFE_OPTIONS = ['nobarrier', 'barrier=0'];

export function sizeText(bytes: number): string {
  const [unit, name] = bytes < GIB ? [2 ** 20, 'MiB'] : [GIB, 'GiB'];
  return `${Number((bytes / unit).toFixed(1))} ${name}`;
}

export interface Machine {
  readonly node: number;
  readonly machine: MachineFacts;
  /** Of each of the `groups` that it holds. */
  readonly quotaBytes: number;
  readonly groups: number;
  readonly storedBytes: number;
  /** The number of nodes in its cluster. */
  readonly members: number;
}

const quotaText = ({ quotaBytes, groups }: Machine): string =>
  `a quota of ${sizeText(quotaBytes)}${groups > 1 ? ` in each of ${groups} groups` : ''}`;

export function judgeMachine(to: Diagnosis, subject: Machine): void {
  const { node, machine } = subject;
  judgeSyncs(to, subject);
  judgeDisk(to, subject);
  judgeLimits(to, subject);
  const { memoryBytes } = machine;
  const memory = `${sizeText(memoryBytes)}, of which keys may take ${sizeText(fullBytesOf(memoryBytes))}`;
  if (memoryBytes >= MEMORY_LIMIT_BYTES_MIN) to.note('memory', node, memory);
  else
    to.find(
      'MEMORY_SMALL',
      node,
      `the memory is ${memory}; a node needs ${sizeText(MEMORY_LIMIT_BYTES_MIN)}`,
    );
}

function judgeSyncs(to: Diagnosis, { node, machine: { syncs } }: Machine): void {
  if (syncs === null) return;
  const { count, medianMs, p99Ms } = syncs;
  const text = `${count} syncs: median ${medianMs} ms, p99 ${p99Ms} ms`;
  const isSlow =
    (count >= SYNCS_MIN.median && medianMs > SYNC_MEDIAN_MS_MAX) ||
    (count >= SYNCS_MIN.p99 && p99Ms > SYNC_P99_MS_MAX);
  const limits = `the limits are ${SYNC_MEDIAN_MS_MAX} and ${SYNC_P99_MS_MAX} ms`;
  if (isSlow) to.find('SYNC_SLOW', node, `${text}; ${limits}`);
  else to.note('sync', node, text);
}

function judgeDisk(to: Diagnosis, subject: Machine): void {
  const { node, machine, quotaBytes, groups, storedBytes } = subject;
  const { directory, fileSystem, freeBytes } = machine;
  const { type = 'an unknown file system', options = [] } = fileSystem ?? {};
  const option = options.find((one) => UNSAFE_OPTIONS.includes(one));
  const flaw =
    UNSAFE_FILE_SYSTEMS.find(([pattern]) => pattern.test(type))?.[1] ??
    (option && `where ${option} keeps syncs from reaching the disk`);
  if (flaw) to.find('FILE_SYSTEM_UNSAFE', node, `${directory} is on ${type}, ${flaw}`);
  else if (type === 'overlay') {
    const detail = `${directory} is on overlay, which goes away with its container`;
    to.find('FILE_SYSTEM_UNSAFE', node, detail, { severity: 'warning' });
  }
  // What the node stores already takes a part of that space.
  const needed =
    diskQuotasOf(subject.members) * groups * quotaBytes + DISK_RESERVE_BYTES - storedBytes;
  const free = `${sizeText(freeBytes)} free`;
  if (freeBytes >= needed) to.note('disk', node, `${type}, ${free}`);
  else {
    const need = `${quotaText(subject)} needs ${sizeText(needed)}`;
    to.find('DISK_SMALL', node, `${directory} has ${free}; ${need}`);
  }
}

function judgeLimits(to: Diagnosis, { node, machine, quotaBytes }: Machine): void {
  const { openFiles, addressSpaceBytes, fileSizeBytes, cores } = machine;
  const before = to.findings.length;
  if (openFiles !== null && openFiles < OPEN_FILES_WANTED) {
    const detail = `the limit of open files is ${openFiles}; all clients need ${OPEN_FILES_WANTED}`;
    to.find('FEW_OPEN_FILES', node, detail);
  }
  if (addressSpaceBytes !== null) {
    const detail = `the address space is limited to ${sizeText(addressSpaceBytes)}`;
    to.find('ADDRESS_SPACE_LIMITED', node, `${detail}; a node reserves far more than it uses`);
  }
  if (fileSizeBytes !== null && fileSizeBytes < 2 * quotaBytes + GIB) {
    const detail = `files are limited to ${sizeText(fileSizeBytes)}; a snapshot holds all data`;
    to.find('FILE_SIZE_LIMITED', node, detail);
  }
  if (cores < 2) to.find('FEW_CORES', node, 'the process may use only one core');
  if (to.findings.length > before) return;
  to.note('limits', node, `${openFiles ?? 'unlimited'} open files, ${cores} cores`);
}

/** `others` names what the clock was compared with. */
export function judgeClock(to: Diagnosis, node: number, clock: ClockOffset, others: string): void {
  const { aheadMs, errorMs } = clock;
  const leastMs = Math.abs(aheadMs) - errorMs;
  if (leastMs <= CLOCK_MS_MAX) {
    to.note(
      'clock',
      node,
      `within ${Math.ceil((leastMs + 2 * errorMs + 1) / 100) / 10} s of ${others}`,
    );
    return;
  }
  const offset = `${(Math.abs(aheadMs) / 1000).toFixed(1)} s ${aheadMs > 0 ? 'ahead of' : 'behind'}`;
  const own = leastMs > CLOCK_MS_FATAL ? ({ severity: 'error' } as const) : {};
  to.find('CLOCK_OFF', node, `the clock is ${offset} ${others}`, own);
}

export function judgeTls(to: Diagnosis, node: number, tls: TlsFacts | null): void {
  if (tls === null) {
    to.note('certificates', node, 'TLS is off');
    return;
  }
  const { mode, lifetimes, problem, missingName } = tls;
  if (problem !== null) {
    to.find('CERTIFICATE_UNUSABLE', node, `${problem}; the node could not restart`);
  }
  if (missingName !== null) {
    const detail = `clients are sent to ${missingName}, but the certificate lacks that name`;
    to.find('CERTIFICATE_LACKS_NAME', node, detail);
  }
  const ending = lifetimes.filter(({ daysLeft }) => daysLeft < CERTIFICATE_DAYS_MIN);
  for (const { path, daysLeft } of ending) {
    if (daysLeft > 0) {
      to.find('CERTIFICATE_EXPIRING', node, `${path} expires in ${daysLeft.toFixed(1)} days`);
    } else to.find('CERTIFICATE_EXPIRING', node, `${path} has expired`, { severity: 'error' });
  }
  const days = Math.floor(Math.min(...lifetimes.map(({ daysLeft }) => daysLeft)));
  if (ending.length === 0) to.note('certificates', node, `--tls ${mode}, ${days} days left`);
}
