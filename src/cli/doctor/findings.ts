/**
 * What `kv doctor` can find, and the remedy for each. docs/operate/doctor.md lists the codes.
 */

import { errorRow } from '../../base/errors.ts';
import { FILL_REMEDIES } from '../../operator/health/fill-texts.ts';
import { DAMAGE_REMEDIES } from '../../operator/status/capacity-texts.ts';
import { ADDRESS_REMEDY } from '../../runtime/members/standing.ts';
import { withTarget } from '../../terminal/advice.ts';

export const CHECKS = [
  'sync',
  'disk',
  'clock',
  'limits',
  'memory',
  'ports',
  'certificates',
  'versions',
  'groups',
  'store',
  'standby',
  'health',
] as const;

export type Check = (typeof CHECKS)[number];
export type Severity = 'error' | 'warning';

export const raiseLevelText = (level: number | 'LEVEL'): string =>
  `Upgrade every node, then raise it with \`kv config set feature-level ${level}\`. That cannot be undone.`;

// biome-ignore format: a table
export const FINDINGS = {
  SYNC_SLOW: ['sync', 'warning', 'Every write waits for a sync. Use an SSD that the node has to itself.'],
  DIRECTORY_UNWRITABLE: ['disk', 'error', "Give the node's user a --wal-dir that it can write to, and run this as that user."],
  FILE_SYSTEM_UNSAFE: ['disk', 'error', 'Put --wal-dir on ext4, XFS or btrfs, on a local disk and with barriers.'],
  DISK_SMALL: ['disk', 'warning', 'Add space, or lower the quota with `kv config set quota`.'],
  VALUE_FILE_DAMAGED: ['disk', 'error', DAMAGE_REMEDIES.VALUE_FILE_DAMAGED],
  VALUE_LOST: ['disk', 'error', DAMAGE_REMEDIES.VALUE_LOST],
  CLOCK_OFF: ['clock', 'warning', 'Run NTP, and check it with `timedatectl`. Keys expire by these clocks.'],
  FEW_OPEN_FILES: ['limits', 'warning', 'Raise the hard limit: LimitNOFILE in systemd, --ulimit nofile in Docker.'],
  ADDRESS_SPACE_LIMITED: ['limits', 'warning', 'Remove LimitAS or `ulimit -v`. Limit the memory with a cgroup instead.'],
  FILE_SIZE_LIMITED: ['limits', 'error', 'Remove LimitFSIZE or `ulimit -f`.'],
  FEW_CORES: ['limits', 'warning', 'Give the node two cores or more, and no CPU limit.'],
  MEMORY_SMALL: ['memory', 'warning', 'Give the node more memory.'],
  MEMORY_NEARLY_FULL: ['memory', 'warning', FILL_REMEDIES.MEMORY_NEARLY_FULL],
  CANNOT_LISTEN: ['ports', 'error', 'Stop the program that has the port, or correct --port and --listen.'],
  LISTENS_ON_LOOPBACK: ['ports', 'error', 'Set --listen to an address that the members reach, or to 0.0.0.0.'],
  PORT_CLOSED: ['ports', 'error', "Check the name, the firewalls of both machines, and the other node's --listen."],
  GOSSIP_BLOCKED: ['ports', 'warning', "Let UDP pass in both directions, at each node's client port + 1000."],
  CERTIFICATE_UNUSABLE: ['certificates', 'error', 'Correct the file. `kv tls issue node ID --host NAME` makes a certificate.'],
  CERTIFICATE_EXPIRING: ['certificates', 'warning', 'Replace the file. A running node loads the new one by itself.'],
  CERTIFICATE_LACKS_NAME: ['certificates', 'warning', 'Issue it again with that name in --host, or correct --advertise.'],
  TLS_REFUSED: ['certificates', 'error', 'Give all nodes the same --tls, the same authorities, and certificates of one cluster.'],
  TLS_MODES_DIFFER: ['certificates', 'warning', 'Restart the nodes with the same --tls, one at a time.'],
  VERSIONS_DIFFER: ['versions', 'warning', 'Upgrade the older nodes, one at a time.'],
  LEVEL_LOW: ['versions', 'warning', raiseLevelText('LEVEL')],
  OUTAGE_REPLY_OLD: ['versions', 'warning', 'Run `kv config set outage-reply loading`, unless a program of yours looks for the word CLUSTERDOWN or TRYAGAIN.'],
  GROUP_UNAVAILABLE: ['groups', 'error', 'Start the missing nodes on their original directories. Do not empty any directory.'],
  HEALING_STOPPED: ['groups', 'warning', 'Start the dead nodes, add a node, or take those that are gone for good out with `kv member remove`.'],
  HEALING_PAUSED: ['groups', 'warning', 'Run `kv group resume-healing` when the maintenance is over.'],
  PLACEMENT_BLOCKED: ['groups', 'warning', 'Add nodes in further zones or with more memory, or lower the number with `kv config set replicas`.'],
  FEW_REPLICAS: ['groups', 'warning', 'Run `kv config set replicas 3`.'],
  ZONE_MISSING: ['groups', 'warning', 'Restart those nodes with --zone. Until then each counts as a zone of its own.'],
  HOME_GROUP_CROWDED: ['groups', 'warning', 'Find its large prefixes with `kv memory`. Raise the quota, or move to a new cluster whose --spread-prefixes name them.'],
  QUOTA_NEARLY_FULL: ['store', 'warning', FILL_REMEDIES.QUOTA_NEARLY_FULL],
  STORE_FULL: ['store', 'error', FILL_REMEDIES.QUOTA_NEARLY_FULL],
  WRITES_REFUSED: ['store', 'error', "Read the event writes.refused in the node's log."],
  REBUILD_WAITS: ['store', 'warning', 'Raise the quota, and maxmemory if it is set, or delete data. The rebuild then goes on by itself.'],
  EVICTION_SCOPE_EMPTY: ['store', 'warning', FILL_REMEDIES.EVICTION_SCOPE_EMPTY],
  IMPORTER_SILENT: ['standby', 'error', errorRow('IMPORTER_SILENT').remedy],
  SOURCE_SILENT: ['standby', 'error', errorRow('SOURCE_SILENT').remedy],
  SOURCE_DIVERGED: ['standby', 'error', errorRow('SOURCE_DIVERGED').remedy],
  STANDBY_LAGS: ['standby', 'warning', errorRow('STANDBY_LAGS').remedy],
  STANDBY_UNFIT: ['standby', 'warning', errorRow('STANDBY_UNFIT').remedy],
  WRONG_CLUSTER: ['health', 'error', errorRow('WRONG_CLUSTER').remedy],
  ADDRESS_OUTDATED: ['health', 'warning', ADDRESS_REMEDY],
  NO_ANSWER: ['health', 'error', 'Start the node, or repair the network. If it is gone for good, replace it.'],
  NOT_READY: ['health', 'error', "Read the node's log."],
} as const satisfies Record<string, readonly [Check, Severity, remedy: string]>;

export type Code = keyof typeof FINDINGS;

export interface Finding {
  readonly code: Code;
  readonly check: Check;
  readonly severity: Severity;
  /** The node that has it. Null: the cluster as a whole. */
  readonly node: number | null;
  readonly detail: string;
  readonly remedy: string;
}

/** What one run has found and measured. */
export class Diagnosis {
  readonly findings: Finding[] = [];
  /** What each check has seen. A check without an entry could not run. */
  readonly seen = new Map<Check, Map<string, (number | null)[]>>();

  find(code: Code, node: number | null, detail: string, own: Partial<Finding> = {}): void {
    const [check, severity, remedy] = FINDINGS[code];
    const advised = { detail: withTarget(detail), remedy: withTarget(own.remedy ?? remedy) };
    this.findings.push({ code, check, severity, node, ...own, ...advised });
  }

  note(check: Check, node: number | null, text: string): void {
    const texts = this.seen.getOrInsertComputed(check, () => new Map());
    texts.getOrInsert(text, []).push(node);
  }
}
