/** The errors of running a cluster, and of its tools. */
import { EXIT } from '../exit.ts';
import { applied, notApplied, unknown } from './row.ts';

/** Cluster membership and bootstrap. */
export const MEMBERSHIP = {
  NOT_A_MEMBER: notApplied(
    EXIT.ERROR,
    'The node is not a member of the cluster: it was never added, or it was removed.',
    'Correct `--id`, or add the node with `kv member add`. A removed node needs an empty directory first.',
  ),
  BAD_MEMBER_CHANGE: notApplied(
    EXIT.USAGE,
    'A change of members names an unknown id or a bad address, or would leave no voter.',
    'See `kv member list` for the members and their addresses.',
  ),
  CHANGE_PENDING: applied(
    EXIT.CLUSTER_UNHEALTHY,
    'The cluster has recorded a change of members, but the command stopped waiting before the change was complete.',
    'See `kv member list` for the progress. The cluster continues the recorded change by itself.',
  ),
  GROUP_UNAVAILABLE: notApplied(
    EXIT.CLUSTER_UNHEALTHY,
    'Some groups have no leader, so their keys are not served. The other groups still serve their keys.',
    'Start the nodes that `kv group list` names on their original directories. Do not empty any directory.',
  ),
  HEALING_STOPPED: notApplied(
    EXIT.CLUSTER_UNHEALTHY,
    'A dead node holds replicas, and the cluster does not replace them by itself.',
    'Start the dead nodes, or add a node. Remove nodes that will not return with `kv member remove`. If healing is paused, run `kv group resume-healing`.',
  ),
  PLACEMENT_BLOCKED: notApplied(
    EXIT.CLUSTER_UNHEALTHY,
    'Some groups have fewer replicas than the setting `replicas` asks for, or no node can take the replicas of a node that is leaving.',
    'Add nodes in further zones or with more memory, or lower the number of replicas with `kv config set replicas`.',
  ),
  UNSAFE_CHANGE: notApplied(
    EXIT.PRECONDITION_FAILED,
    'A change of members would leave the cluster without a reachable majority, or a member uses the certificate that is to be revoked.',
    'Start the nodes that are down, or remove them before you make this change. Before a revocation, give the member a new certificate.',
  ),
  WRONG_CLUSTER: notApplied(
    EXIT.ERROR,
    'The peer belongs to another cluster. A data directory always stays with the cluster that it first joined.',
    'Correct the addresses in `--peers` or `--join`, or start the node on its own directory. Only an empty directory joins another cluster. Empty it only while the other nodes are ready.',
  ),
  WRONG_VERSION: notApplied(
    EXIT.ERROR,
    'The two ends of the connection have no protocol version in common.',
    'Upgrade the older node or client, one release at a time.',
  ),
  FORMATION_LISTS_DIFFER: notApplied(
    EXIT.USAGE,
    'The empty nodes were not all started with the same set of ids in `--peers`.',
    'Start every node with the same list in `--peers`. A node may omit itself.',
  ),
  FORMATION_PREFIXES_DIFFER: notApplied(
    EXIT.USAGE,
    'The empty nodes were not all started with the same `--spread-prefixes`.',
    'Start every node with the same prefixes, or all without any. They are fixed when the cluster forms.',
  ),
  FORMATION_INCOMPLETE: notApplied(
    EXIT.UNAVAILABLE,
    'A new cluster forms only when every listed peer responds, and some have not.',
    'Start the nodes named in the message with this one in their `--peers`, and check that they are reachable.',
  ),
  FORMATION_REFUSED: notApplied(
    EXIT.ERROR,
    'A listed peer already has data, or an unlisted node has called, so this empty node does not form a new cluster.',
    'Wait: if the other nodes have a quorum, their leader adds this node in place of the one that lost its data. If the message names a caller, start this node with `--join` and the flags for TLS of the members. To form a new cluster, stop the old nodes, and start every node on an empty directory.',
  ),
  STORES_MISSING: notApplied(
    EXIT.UNAVAILABLE,
    'The cluster was formed, but not every initial member has stored the first log entry yet.',
    'Start the initial members on their original directories. The cluster accepts commands once all of them have its first log entry.',
  ),
} as const;

/** Errors that stop a node or keep it from starting. */
export const NODES = {
  BAD_CONFIG: notApplied(
    EXIT.USAGE,
    'A configuration file cannot be read, or has an unknown key or an invalid value.',
    'Correct the line that the message names. `kv config check` tests a file, and `kv config translate` converts a file from Redis or etcd.',
  ),
  BAD_FLAG: notApplied(
    EXIT.USAGE,
    'A flag is unknown or has an invalid value.',
    'See `kv serve --help`; the message suggests the nearest name.',
  ),
  PORT_TAKEN: notApplied(
    EXIT.ERROR,
    "Another process listens on one of the node's ports: `--port`, that port + 1000 (gossip) or that port + 2000 (HTTP).",
    'Stop the process that uses the port, or choose another `--port`.',
  ),
  DATA_DIR_LOCKED: notApplied(
    EXIT.ERROR,
    'Another process uses the data directory.',
    'Stop the process that uses the directory. Two nodes need different ids or a different `--wal-dir`. Never remove `lock.sqlite` by hand: a second process could then open the directory.',
  ),
  DATA_DIR_FOREIGN: notApplied(
    EXIT.ERROR,
    'The directory contains unrecognised files, or the data of another node id.',
    'Point `--wal-dir` at the right directory; nothing was changed in this one.',
  ),
  DATA_DIR_UNWRITABLE: notApplied(
    EXIT.ERROR,
    'The data directory, or a file in it, cannot be created, read or written.',
    "Check the data directory's owner and permissions, and whether the file system is mounted read-only.",
  ),
  DATA_DIR_IN_MEMORY: notApplied(
    EXIT.ERROR,
    'The data directory is on a file system in memory, so a restart of the machine would lose its acknowledged writes.',
    'Put --wal-dir on a disk. For data that may be lost, use a folder below /tmp, /dev/shm or TMPDIR.',
  ),
  DATA_DIR_TOO_NEW: notApplied(
    EXIT.ERROR,
    'A later version wrote the data, with a format or rules that this version does not support.',
    'Run the version that wrote the data, or a later one.',
  ),
  DATA_DIR_TOO_OLD: notApplied(
    EXIT.ERROR,
    'The data is at a feature level below 8, at which this version does not serve.',
    'Start the nodes once with `--raise-level`. That cannot be undone: releases before 0.8.0 cannot open the data afterwards.',
  ),
  WAL_DAMAGED: notApplied(
    EXIT.CLUSTER_UNHEALTHY,
    'A synced part of the log is unreadable, and no peer could supply or replace it.',
    'Start the nodes that are down, then restart this one. Empty its directory only if the others are serving.',
  ),
  STORE_SET_BACK: notApplied(
    EXIT.CLUSTER_UNHEALTHY,
    "The node's data directory is an older copy, so it has lost writes and votes that it had synced.",
    'Keep the other nodes running: the node replaces its store and gets the data from them. If they have no quorum, follow docs/operate/runbooks.md#a-volume-was-put-back.',
  ),
  SNAPSHOT_DAMAGED: notApplied(
    EXIT.CLUSTER_UNHEALTHY,
    'A snapshot does not match its recorded hash, or a bug has written one that does not load. The message says which.',
    'A node with peers fetches a new snapshot from the leader. For a single node, restore a backup.',
  ),
  VALUE_DAMAGED: notApplied(
    EXIT.CLUSTER_UNHEALTHY,
    'The request needs a value that is damaged on disk, and no member has supplied a good copy. Other values are served.',
    'Start any member that is down. Otherwise drop the value with DEL, HDEL, XDEL or LTRIM, or replace it with SET, HSET or LSET.',
  ),
  APPLY_FAILED: notApplied(
    EXIT.ERROR,
    'A bug in APEX-KV made an entry of the log fail. Every replica runs that entry, and none skips it by itself.',
    'Keep the data directories, report the bug, and follow docs/operate/runbooks.md#an-entry-stops-every-node.',
  ),
  DISK_FAILED: unknown(
    EXIT.ERROR,
    'A file operation failed: an I/O error, a failed sync, no space, or a system limit. The state of the disk is unknown, so the node stops.',
    'Fix the cause that the message names, then restart the node; it catches up from its peers.',
  ),
  HELPER_DOWN: notApplied(
    EXIT.ERROR,
    'A listener failed, or a thread of the native helper ended or did not start. The node transferred leadership and stopped.',
    'Find the cause at `helper.failed` in the log (port in use, too few descriptors or threads), then restart.',
  ),
  HTTP_FORBIDDEN: notApplied(
    EXIT.NOT_AUTHORISED,
    'An HTTP request comes from a page of another origin, lacks the required header, names an unknown Host, or asks without a login for keys, the console, logs, backups or a change of members from another machine or through a proxy.',
    "Log in as a user, or send the request from the node's own machine; docs/reference/api.md has the rules.",
  ),
  HTTP_TIMEOUT: notApplied(
    EXIT.UNAVAILABLE,
    'The body of an HTTP request stopped arriving, or arrived too slowly.',
    'Check the connection to the node, and send the request again.',
  ),
  SETTING_IGNORED: notApplied(
    EXIT.OK,
    "A flag differs from the cluster's replicated setting, which applies instead.",
    'Change the setting with `kv config set`, or remove the flag.',
  ),
} as const;

/** Backup and restore. */
export const BACKUPS = {
  READ_ONLY: notApplied(
    EXIT.UNAVAILABLE,
    'The cluster follows another server, or its clients have moved to another cluster.',
    'Write to the other one. To make this one take writes, finish the move with `kv import --cut-over`, or use `kv standby` with switch-over, promote or reopen.',
  ),
  IMPORTER_SILENT: notApplied(
    EXIT.CLUSTER_UNHEALTHY,
    'No importer reports to this standby, so it may be falling behind.',
    'Start the importer (`kv standby follow` or `kv import --follow`). If it already runs, read its log, and upgrade it if it is older than the cluster.',
  ),
  SOURCE_SILENT: notApplied(
    EXIT.CLUSTER_UNHEALTHY,
    'The importer runs, but the source does not answer it.',
    'Check the source, and the network to it. If the source is lost, run `kv standby promote apex://SOURCE --to STANDBY`.',
  ),
  SOURCE_DIVERGED: notApplied(
    EXIT.CLUSTER_UNHEALTHY,
    'The source has gone back to an earlier state. The standby has writes that the source has lost, and lacks its later ones.',
    "To go on with the source's data, run `kv standby follow apex://SOURCE --to STANDBY --force`. To go on with the standby's, run `kv standby promote apex://SOURCE --to STANDBY --force`, and then `kv standby go-back apex://STANDBY --to SOURCE --save FILE`.",
  ),
  STANDBY_LAGS: notApplied(
    EXIT.CLUSTER_UNHEALTHY,
    'The standby may lack more than a minute of writes.',
    'Read the log of the importer, and check its CPU, its network and the disks of the standby.',
  ),
  STANDBY_UNFIT: notApplied(
    EXIT.CLUSTER_UNHEALTHY,
    'The standby lacks data of its source, or room for it, so a switch-over would be refused.',
    'Run `kv standby status`, which names the cause. To accept missing data, give the importer `--allow-missing`.',
  ),
  RESTORING: notApplied(
    EXIT.UNAVAILABLE,
    'A restore is awaited, is filling the cluster, or was interrupted. Clients are refused until one ends.',
    'Wait for `kv restore`, or run it again.',
  ),
  BAD_PLACE: notApplied(
    EXIT.USAGE,
    'The file, folder or bucket cannot be used for this command.',
    'Correct what the message names; docs/reference/backups.md#places describes where backups can be stored.',
  ),
  PLACE_FAILED: notApplied(
    EXIT.UNAVAILABLE,
    'Reading or writing the file, folder or bucket failed.',
    'Check the space, the permissions and the connection, and run the command again.',
  ),
  CREDENTIALS_EXPIRED: notApplied(
    EXIT.NOT_AUTHORISED,
    'The credentials for S3 have expired, and their source gives no new ones.',
    'Run the command again with new credentials, or with a source that renews them (`--s3-credentials`).',
  ),
  BACKUP_COLD: notApplied(
    EXIT.PRECONDITION_FAILED,
    'A file that is needed is in cold storage, such as Glacier, and cannot be read now.',
    'Retrieve the file from cold storage (`aws s3api restore-object`), and run the command again.',
  ),
  BACKUP_ENCRYPTED: notApplied(
    EXIT.NOT_AUTHORISED,
    'A file that is needed is encrypted, and no given private key fits it.',
    'Name the file of a fitting private key with `--identity`. `age-keygen -y FILE` shows its public key.',
  ),
  BAD_BACKUP_KEY: notApplied(
    EXIT.USAGE,
    'A key for backups is invalid or cannot be read, or a plain backup would go into a place with encrypted ones.',
    'Give `--encrypt-to` a public key (`age1…`), and `--identity` the file that `age-keygen` has written.',
  ),
  BACKUP_NOT_FOUND: notApplied(
    EXIT.NOT_FOUND,
    'The file, folder or bucket has no backup of the requested cluster, or none for the requested time.',
    'Run `kv backup list PLACE` to see what can be restored.',
  ),
  REPLAY_FAILED: notApplied(
    EXIT.ERROR,
    'A tool could not apply an entry of the log. The files are intact: the entry triggers a bug, or needs more memory.',
    'Run `kv recover` or `kv restore` with a flag from the message, and report the bug. See docs/operate/runbooks.md#an-entry-stops-every-node.',
  ),
  BACKUP_AMBIGUOUS: notApplied(
    EXIT.USAGE,
    'The folder or bucket has backups of several clusters, or the clocks showed the requested time more than once.',
    'Run the command again with one of the choices that the message lists.',
  ),
  BACKUP_DAMAGED: notApplied(
    EXIT.VIOLATION_FOUND,
    'A file of the backup is damaged, cut off or missing.',
    'Use another copy of the file, or restore a time that `kv backup verify` finds intact.',
  ),
  NOT_A_BACKUP: notApplied(
    EXIT.USAGE,
    'The file is a snapshot of etcd, a file of Redis or an export, and no backup of `kv backup`.',
    'Load it with `kv import`. A cluster that awaits a restore refuses that, so first empty its data directories and start it without `--await-restore`.',
  ),
  SOURCE_INCOMPLETE: notApplied(
    EXIT.PRECONDITION_FAILED,
    'The cluster or the backup holds less than what was acknowledged, so the command has not copied it.',
    'Follow the advice in the message. docs/reference/backups.md#incomplete-sources lists the causes.',
  ),
  BACKUP_GAP: notApplied(
    EXIT.PRECONDITION_FAILED,
    'The node has already discarded the log entries that the archive needs next.',
    'Give `kv backup follow` faster storage or a larger `--buffer`. It records the gap and takes a new snapshot by itself.',
  ),
  BACKUP_DIVERGED: notApplied(
    EXIT.PRECONDITION_FAILED,
    'The log of the cluster does not continue the archive: the cluster has gone back to an earlier state.',
    'Keep the archive, and run `kv backup follow` with a new folder or bucket prefix.',
  ),
  CLUSTER_NOT_EMPTY: notApplied(
    EXIT.PRECONDITION_FAILED,
    'A whole backup is restored only into a cluster without keys.',
    'Start a new cluster on empty directories, or bring back some keys with `--match`.',
  ),
  CLOCK_BEHIND: notApplied(
    EXIT.PRECONDITION_FAILED,
    "The cluster's clock is before the end of the backup, so new revisions might be too low.",
    "Correct the nodes' clocks. If the clocks of the cluster that was backed up were wrong, add `--trust-clock`.",
  ),
  RESTORE_FAILED: unknown(
    EXIT.OUTCOME_UNKNOWN,
    'The cluster refused a part of a restore, or does not hold what was written.',
    'Remove the cause that the message names, and run `kv restore` again.',
  ),
  RESTORE_QUEUES_IN_USE: notApplied(
    EXIT.PRECONDITION_FAILED,
    'Lists, sorted sets or streams have changed since the moment of the restore. If they are queues, an undo in place loses jobs.',
    'Restore into an empty database with `--db` and `--to-db`. If they are no queues, or their jobs may be lost, add `--allow-job-loss`.',
  ),
  RESTORE_INDEX_REFUSED: notApplied(
    EXIT.ERROR,
    'The cluster cannot hold a search index of the backup.',
    'Restore into a cluster with the same groups as the backed-up one, or with one group. To restore the keys without such indexes, add `--allow-missing search-indexes`.',
  ),
  RESTORE_OLD_USERS: notApplied(
    EXIT.PRECONDITION_FAILED,
    'The users of the restored moment may have been removed or changed since, and the latest ones cannot be read.',
    'Add `--keep-users` to set no users, or `--old-users` to take those of that moment and then repeat every later change.',
  ),
  RESTORE_CONFLICT: applied(
    EXIT.PRECONDITION_FAILED,
    'Some keys exist with other values than in the backup, and were left as they are.',
    'Check the listed keys. `--overwrite` replaces them. For lists, sorted sets and streams it needs `--allow-job-loss` too.',
  ),
} as const;

/** Findings of diagnostic tools. */
export const TOOLS = {
  CLUSTER_UNHEALTHY: notApplied(
    EXIT.CLUSTER_UNHEALTHY,
    'A health check found a node or a group that does not make progress.',
    'See `/readyz?verbose` on the node named in the message.',
  ),
  KUBERNETES_FAILED: notApplied(
    EXIT.UNAVAILABLE,
    'A Job of the Helm chart could not reach the API server of Kubernetes, or was refused by it.',
    'Check that the pod of the Job may reach the API server and has its Role. Then run `helm upgrade` again.',
  ),
  ROLLOUT_REFUSED: notApplied(
    EXIT.PRECONDITION_FAILED,
    'A Job of the Helm chart found that the values do not fit the cluster or its secrets.',
    'Take the steps in the message, or change the values. Then run `helm upgrade` again.',
  ),
  ROLLOUT_STALLED: notApplied(
    EXIT.CLUSTER_UNHEALTHY,
    'A Job of the Helm chart waited for `hooks.waitSeconds`, and its next step was still not safe or not done.',
    'See `kubectl describe pods` and remove the cause. Then run `helm upgrade` again, or `helm rollback`.',
  ),
  LOCK_HELD: notApplied(
    EXIT.PRECONDITION_FAILED,
    'Another client holds the lock, so `kv lock` did not run the program.',
    'Try again later, or wait longer with `--wait`.',
  ),
  LOCK_LOST: unknown(
    EXIT.OUTCOME_UNKNOWN,
    'The lock was lost while the program ran. `kv lock` stopped the program if it had not ended.',
    'Check what the program has done. With a longer `--ttl`, the lock survives a longer outage.',
  ),
  VIOLATION_FOUND: notApplied(
    EXIT.VIOLATION_FOUND,
    'A simulation or a verification found a violated guarantee.',
    'Keep the printed seed or history: it reproduces the violation.',
  ),
} as const;
