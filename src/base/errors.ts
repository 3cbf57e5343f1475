/**
 * The error table: every fault of a peer, a user or the host has a code here.
 *
 * 1. Scripts and clients rely on the codes. A code is never renamed and never changes its outcome.
 * 2. `outcome` says what happened to the command: not applied (a retry is safe), unknown (a blind
 *    retry may apply it twice), or applied. An error without a command counts as not applied.
 * 3. `exit` is the exit status of the `kv` command.
 * 4. docs/errors.md has the same table. A test keeps the two equal.
 *
 * Our own bugs are assertions instead (assert.ts).
 */

/** Process exit statuses. A status above 128 means that a signal ended the process. */
export const EXIT = {
  OK: 0,
  ERROR: 1,
  USAGE: 2,
  NOT_FOUND: 3,
  PRECONDITION_FAILED: 4,
  UNAVAILABLE: 5,
  OUTCOME_UNKNOWN: 6,
  NOT_AUTHORISED: 7,
  OVERLOADED: 8,
  CLUSTER_UNHEALTHY: 9,
  VIOLATION_FOUND: 10,
} as const;
export type ExitStatus = (typeof EXIT)[keyof typeof EXIT];

export type Outcome = 'not-applied' | 'unknown' | 'applied';

export interface ErrorRow {
  readonly outcome: Outcome;
  readonly exit: ExitStatus;
  /** What it means and why it happens. */
  readonly meaning: string;
  /** What the reader can do about it. */
  readonly remedy: string;
}

/** What went wrong: a stable code for programs and a sentence for people. */
export interface Failure {
  readonly code: ErrorCode;
  readonly detail: string;
}

const notApplied = (exit: ExitStatus, meaning: string, remedy: string): ErrorRow => ({
  outcome: 'not-applied',
  exit,
  meaning,
  remedy,
});

const unknown = (exit: ExitStatus, meaning: string, remedy: string): ErrorRow => ({
  outcome: 'unknown',
  exit,
  meaning,
  remedy,
});

const applied = (exit: ExitStatus, meaning: string, remedy: string): ErrorRow => ({
  outcome: 'applied',
  exit,
  meaning,
  remedy,
});

/** No node can serve the request, or its reply is lost. */
const AVAILABILITY = {
  NOT_LEADER: notApplied(
    EXIT.UNAVAILABLE,
    'This node is not the leader of the group and was asked not to forward.',
    'Follow the redirect, or let the node forward.',
  ),
  NO_LEADER: notApplied(
    EXIT.UNAVAILABLE,
    'This node knows no leader of the group: an election is in progress or the quorum is lost.',
    'Retry after a pause. If the error persists, check how many nodes are up with `kv status`.',
  ),
  QUORUM_LOST: notApplied(
    EXIT.UNAVAILABLE,
    'A quorum of the stores that hold the data is missing. The cluster serves no requests and discards no data.',
    'Start one of the nodes named in the message on its original directory. Do not empty any directory, and do not restart the nodes that run. If those are destroyed, `kv recover` makes a backup from the rest.',
  ),
  UNAVAILABLE: notApplied(
    EXIT.UNAVAILABLE,
    'The node is not serving: it lost its leader or quorum, is starting, joining or stopping, or was removed.',
    'Try another node, or retry when `/readyz` returns 200.',
  ),
  UNCERTAIN: unknown(
    EXIT.OUTCOME_UNKNOWN,
    'The request timed out, or lost its leader or its connection while in flight.',
    'Read the key before you retry. A retry within a session is applied at most once.',
  ),
  OVERLOADED: notApplied(
    EXIT.OVERLOADED,
    'A queue on the request path is full or stalled.',
    'Retry after the suggested pause and keep fewer requests in flight.',
  ),
  CLOCK_SKEW: notApplied(
    EXIT.CLUSTER_UNHEALTHY,
    "This node's clock is far from the median of the voters' clocks, so it does not campaign.",
    'Repair time synchronisation on the machine; the node recovers by itself.',
  ),
  STATE_DIVERGED: notApplied(
    EXIT.CLUSTER_UNHEALTHY,
    'Replicas differ at the same index. Either this one is in the minority and is rebuilding its state, or there is no majority.',
    'Try another node. If all return this error, keep all data directories and compare the nodes at the reported index.',
  ),
} as const;

/** The request is invalid or exceeds a limit. */
const REQUESTS = {
  NOT_FOUND: notApplied(EXIT.NOT_FOUND, 'The key does not exist.', 'No action is needed.'),
  CONDITION_FAILED: notApplied(
    EXIT.PRECONDITION_FAILED,
    'The current value is not the expected one, or the key unexpectedly exists or is missing.',
    'Read the current value, then decide whether to retry.',
  ),
  NOT_AN_INTEGER: notApplied(
    EXIT.ERROR,
    'The value, or the amount to add, is not a decimal 64-bit integer.',
    'Set the key to an integer first.',
  ),
  WRONG_TYPE: notApplied(
    EXIT.ERROR,
    'The key holds another type of value than the operation needs.',
    'Check the key with TYPE, and use the commands of that type or another key.',
  ),
  NO_INDEX: notApplied(
    EXIT.PRECONDITION_FAILED,
    'No index of this database covers the prefix, so its keys have no order. RANGE calls it NOINDEX.',
    'Add one with `kv index add PREFIX`, or list the keys with SCAN.',
  ),
  INDEX_BUILDING: notApplied(
    EXIT.PRECONDITION_FAILED,
    'The index that covers the prefix is still being built. RANGE calls it BUILDING.',
    'Retry when it is complete. `kv index add PREFIX` waits for that.',
  ),
  NOT_A_FLOAT: notApplied(
    EXIT.ERROR,
    'The value, or the amount to add, is not a decimal number.',
    'Set the key to a number first.',
  ),
  OUT_OF_RANGE: notApplied(
    EXIT.ERROR,
    'The result would not fit a signed 64-bit integer or would be infinite, or a number in the request is out of range.',
    'Use a smaller number.',
  ),
  KEY_TOO_LARGE: notApplied(
    EXIT.ERROR,
    'The key is longer than 64 KiB.',
    'Use a shorter key: a hash of the long one, for example.',
  ),
  VALUE_TOO_LARGE: notApplied(
    EXIT.ERROR,
    'The value is, or would become, longer than 8 MiB.',
    'Split it over several keys.',
  ),
  TRANSACTION_TOO_LARGE: notApplied(
    EXIT.ERROR,
    'The request exceeds 16 MiB, its result 15 MiB, or the data that it writes or lists 128 MiB.',
    'Split it into several requests.',
  ),
  SCRIPT_WORK_LIMIT: notApplied(
    EXIT.ERROR,
    'A script exceeded its budget of work. The request changed nothing.',
    'Check for an endless loop, and do less in one script. Or raise the budget with `kv config set script-budget`.',
  ),
  SCRIPT_MEMORY_LIMIT: notApplied(
    EXIT.ERROR,
    'A script needed too much memory or nested too deeply. The request changed nothing.',
    'Keep less data in the script, and check its recursion.',
  ),
  FEATURE_LEVEL_TOO_LOW: notApplied(
    EXIT.ERROR,
    'The cluster runs at a feature level that lacks this. Expiry and transactions need 3; databases, bitmaps and generic calls need 4; HGETDEL needs 5.',
    'Upgrade every node, then run `kv config set feature-level 5`.',
  ),
  CROSSSLOT: notApplied(
    EXIT.ERROR,
    'The keys of one command belong to different groups.',
    'Give them a common part in braces, `{user1}.name`, or send one command for each.',
  ),
  MALFORMED: notApplied(
    EXIT.ERROR,
    'The command is known, but its arguments are not valid in this version.',
    "Check them against the command's documentation, or upgrade the older side.",
  ),
  BAD_FRAME: notApplied(
    EXIT.ERROR,
    'The bytes on the connection are not a frame: wrong magic, or a length beyond the limit.',
    'Check that the client speaks this protocol; the connection is closed.',
  ),
  UNKNOWN_COMMAND: notApplied(
    EXIT.ERROR,
    'The command does not exist in this version.',
    'Check its spelling and the version of the server.',
  ),
  QUOTA_EXCEEDED: notApplied(
    EXIT.OVERLOADED,
    'The command would raise the logical bytes of the group past its quota.',
    'Delete keys, let them expire, or raise the quota with `kv config set quota`.',
  ),
  DISK_FULL: notApplied(
    EXIT.OVERLOADED,
    'Too few nodes have enough free disk space to form a quorum. If only the leader is low, this lasts a few seconds, until it transfers leadership.',
    'Free or add disk space on the nodes that `kv status` names; deletes still work.',
  ),
  BAD_SETTING: notApplied(
    EXIT.USAGE,
    'A setting does not exist, cannot be changed after formation, or has a value out of range.',
    'See `kv config get` for the settings and their values.',
  ),
} as const;

/** Exactly-once sessions. */
const WATCHES = {
  COMPACTED: notApplied(
    EXIT.PRECONDITION_FAILED,
    "The node's history of changes no longer reaches back to the watch's cursor.",
    'Read the keys again, and watch from there. If that happens often, raise `--watch-history`.',
  ),
  BAD_CURSOR: notApplied(
    EXIT.PRECONDITION_FAILED,
    "The watch's cursor is malformed, from another cluster, or ahead of this one.",
    'Read the keys again, and watch from there.',
  ),
  WATCH_DISABLED: notApplied(
    EXIT.ERROR,
    'The node keeps no history of changes, which watches and client tracking need.',
    'Restart it with a `--watch-history` above 0.',
  ),
} as const;

const SESSIONS = {
  SESSION_EXPIRED: unknown(
    EXIT.OUTCOME_UNKNOWN,
    'The session is unknown or has ended. An earlier attempt may have been applied.',
    'Open a new session. Read the keys before you retry the commands that were in flight.',
  ),
  SEQUENCE_BELOW_FLOOR: unknown(
    EXIT.OUTCOME_UNKNOWN,
    'The client already acknowledged this sequence number, so it is never applied again.',
    'Do not reuse sequence numbers. Use the first reply.',
  ),
  SEQUENCE_BEYOND_WINDOW: notApplied(
    EXIT.ERROR,
    'More than 1,024 sequences of the session would be in flight.',
    'Wait for replies, and raise the lowest unacknowledged sequence.',
  ),
  SESSIONS_FULL: notApplied(
    EXIT.OVERLOADED,
    'The group holds as many sessions as its settings allow and none may be evicted.',
    'Close sessions that are not used, or share one between requests.',
  ),
  APPLIED_RESULT_DROPPED: applied(
    EXIT.ERROR,
    'This attempt or an earlier one was applied, but the result was too large to keep or forward.',
    'Read the key; do not repeat the command.',
  ),
  CONDITION_FAILED_VALUE_DROPPED: notApplied(
    EXIT.PRECONDITION_FAILED,
    'An earlier attempt found an unexpected value, which was too large to keep for this retry.',
    'Read the current value, decide again, and send a new command.',
  ),
} as const;

/** TLS, logins and rights. */
const SECURITY = {
  AUTH_REQUIRED: notApplied(
    EXIT.NOT_AUTHORISED,
    'The cluster has turned anonymous access off, and the connection has not logged in.',
    'Give a user and a password, or a client certificate.',
  ),
  AUTH_FAILED: notApplied(
    EXIT.NOT_AUTHORISED,
    'The password is wrong, or the user does not exist or is disabled. Spaces in a password file count.',
    'Check the name and the password. An admin sets a new one with `kv user passwd`.',
  ),
  FORBIDDEN: notApplied(
    EXIT.NOT_AUTHORISED,
    'The user lacks the right for a key, a channel or a command.',
    'An admin gives the right with `kv user grant`.',
  ),
  TLS_REQUIRED: notApplied(
    EXIT.NOT_AUTHORISED,
    'The node runs with `--tls require`, and the connection is not encrypted.',
    "Connect with TLS, and give the cluster's authority with `--tls-ca`.",
  ),
  TLS_FAILED: notApplied(
    EXIT.NOT_AUTHORISED,
    "The TLS handshake failed: one side does not trust the other's certificate, or does not speak TLS.",
    "Check the authority, the certificate's names and dates, and the node's `--tls`.",
  ),
  BAD_CERTIFICATE: notApplied(
    EXIT.USAGE,
    'A certificate, key or authority file cannot be used. The message names the file and the cause.',
    'Correct the file, or make a new one with `kv tls issue`.',
  ),
} as const;

/** Cluster membership and bootstrap. */
const MEMBERSHIP = {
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
    'A change of members is recorded, but the wait for it has ended before it was done.',
    'See `kv member list`. The cluster goes on with what is recorded.',
  ),
  GROUP_UNAVAILABLE: notApplied(
    EXIT.CLUSTER_UNHEALTHY,
    'Some of several groups have no leader, so their keys are not served. The other groups are.',
    'Start the nodes that `kv group list` names on their original directories. Do not empty any directory.',
  ),
  HEALING_STOPPED: notApplied(
    EXIT.CLUSTER_UNHEALTHY,
    'A dead node holds replicas, and the cluster does not replace them by itself.',
    'Start the dead nodes, or add a node. Take those that are gone for good out with `kv member remove`. End a pause with `kv group resume-healing`.',
  ),
  PLACEMENT_BLOCKED: notApplied(
    EXIT.CLUSTER_UNHEALTHY,
    'Groups have fewer replicas than the setting, or a leaving node cannot hand its groups over.',
    'Add nodes in further zones or with more memory, or lower the number with `kv config set replicas`.',
  ),
  UNSAFE_CHANGE: notApplied(
    EXIT.PRECONDITION_FAILED,
    'A change of members would leave the cluster without a reachable majority.',
    'Start the nodes that are down, or remove those first.',
  ),
  WRONG_CLUSTER: notApplied(
    EXIT.ERROR,
    'The peer belongs to another cluster. A store never changes its cluster.',
    'Correct the addresses in `--peers`, or start the node on its own directory. Start it on an empty one only while the other nodes are ready.',
  ),
  WRONG_VERSION: notApplied(
    EXIT.ERROR,
    'The two sides have no protocol version in common.',
    'Upgrade the older side, one release at a time.',
  ),
  STORE_IN_USE: notApplied(
    EXIT.ERROR,
    'A node with this id and another store was active recently, so it cannot be replaced.',
    'Stop the old node permanently, or give the new one its own id.',
  ),
  FORMATION_LISTS_DIFFER: notApplied(
    EXIT.USAGE,
    'The empty nodes were not all started with the same set of ids in `--peers`.',
    'Start every node with the same list. A node may omit itself.',
  ),
  FORMATION_INCOMPLETE: notApplied(
    EXIT.UNAVAILABLE,
    'A new cluster forms only when every listed peer responds, and some have not.',
    'Start the nodes named in the message with this one in their `--peers`, and check that they are reachable.',
  ),
  FORMATION_REFUSED: notApplied(
    EXIT.ERROR,
    'A listed peer already has data, so this empty node does not form a new cluster with it.',
    'Wait: if the other nodes have a quorum, their leader adds this node in place of the lost store. To form a new cluster, use empty nodes.',
  ),
  STORES_MISSING: notApplied(
    EXIT.UNAVAILABLE,
    'The cluster was formed, but not every initial member has its first entry yet.',
    'Start the initial members on their original directories. Commands are accepted once all have the entry.',
  ),
} as const;

/** Errors that stop a node or keep it from starting. */
const NODES = {
  BAD_FLAG: notApplied(
    EXIT.USAGE,
    'A flag is unknown or has an invalid value.',
    'See `kv serve --help`; the message suggests the nearest name.',
  ),
  PORT_TAKEN: notApplied(
    EXIT.ERROR,
    'Another process listens on one of the ports: P, P + 1000 (gossip) or P + 2000 (HTTP).',
    'Stop that process, or choose another `--port`.',
  ),
  DATA_DIR_LOCKED: notApplied(
    EXIT.ERROR,
    'Another process uses the data directory.',
    'Stop it first. Two nodes need different ids or a different `--wal-dir`. Never remove `lock.sqlite` by hand: a second process could then open the directory.',
  ),
  DATA_DIR_FOREIGN: notApplied(
    EXIT.ERROR,
    'The directory contains unrecognised files, or the data of another node id.',
    'Point `--wal-dir` at the right directory; nothing was changed in this one.',
  ),
  DATA_DIR_UNWRITABLE: notApplied(
    EXIT.ERROR,
    'The data directory, or a file in it, cannot be created, read or written.',
    'Check owner, permissions and whether the file system is mounted read-only.',
  ),
  DATA_DIR_TOO_NEW: notApplied(
    EXIT.ERROR,
    'A later version wrote the data, with a format or rules that this version does not support.',
    'Run the version that wrote it, or a later one.',
  ),
  WAL_DAMAGED: notApplied(
    EXIT.CLUSTER_UNHEALTHY,
    'A synced part of the log is unreadable, and no peer could supply or replace it.',
    'Start the nodes that are down, then restart this one. Empty its directory only if the others are serving.',
  ),
  SNAPSHOT_DAMAGED: notApplied(
    EXIT.CLUSTER_UNHEALTHY,
    'A snapshot does not match its recorded hash.',
    'A node with peers fetches a new one from the leader. For a single node, restore a backup.',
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
    'An HTTP request comes from a page of another origin, lacks the required header, names an unknown Host, or asks without a login for keys, the console or logs from another machine or through a proxy.',
    'Log in, use `kv`, or send the request from the same machine; docs/api.md has the rules.',
  ),
  HTTP_TIMEOUT: notApplied(
    EXIT.UNAVAILABLE,
    'The body of an HTTP request stopped arriving, or arrived too slowly.',
    'Check the connection to the node, and send the request again.',
  ),
  SETTING_IGNORED: notApplied(
    EXIT.OK,
    "A flag differs from the cluster's replicated setting, which applies instead.",
    'Change the setting with `kv config set`, or drop the flag.',
  ),
} as const;

/** Backup and restore. */
const BACKUPS = {
  RESTORING: notApplied(
    EXIT.UNAVAILABLE,
    'A restore is awaited, is filling the cluster, or was interrupted. Clients are refused until one ends.',
    'Wait for `kv restore`, or run it again.',
  ),
  BAD_PLACE: notApplied(
    EXIT.USAGE,
    'The file, folder or bucket cannot be used for this command.',
    'Correct what the message names; docs/backup.md describes the places.',
  ),
  PLACE_FAILED: notApplied(
    EXIT.UNAVAILABLE,
    'Reading or writing the file, folder or bucket failed.',
    'Check the space, the permissions and the connection, and run the command again.',
  ),
  CREDENTIALS_EXPIRED: notApplied(
    EXIT.NOT_AUTHORISED,
    'The credentials for S3 have expired, and their source gives no new ones.',
    'Start the command with new ones, or with a source that renews them (`--s3-credentials`).',
  ),
  BACKUP_COLD: notApplied(
    EXIT.PRECONDITION_FAILED,
    'A file that is needed is in cold storage, such as Glacier, and cannot be read now.',
    'Have the store bring it back (`aws s3api restore-object`), and run the command again.',
  ),
  BACKUP_NOT_FOUND: notApplied(
    EXIT.NOT_FOUND,
    'The place has no backup of that cluster, or none for that time.',
    'Run `kv backup list` to see what can be restored.',
  ),
  BACKUP_AMBIGUOUS: notApplied(
    EXIT.USAGE,
    'The place has backups of several clusters, or the clocks showed that time more than once.',
    'Add one of the choices in the message.',
  ),
  BACKUP_DAMAGED: notApplied(
    EXIT.VIOLATION_FOUND,
    'A file of the backup is damaged, cut off or missing.',
    'Use another copy of the file, or restore a time that `kv backup verify` finds intact.',
  ),
  BACKUP_GAP: notApplied(
    EXIT.PRECONDITION_FAILED,
    'The node no longer has the log entries that follow the archive.',
    'Give `kv backup follow` a faster place or more buffer. It records the gap and takes a snapshot.',
  ),
  BACKUP_DIVERGED: notApplied(
    EXIT.PRECONDITION_FAILED,
    'The log of the cluster does not continue the archive: the cluster has lost committed entries.',
    'Keep the archive, and follow into a new place.',
  ),
  CLUSTER_NOT_EMPTY: notApplied(
    EXIT.PRECONDITION_FAILED,
    'A whole backup is restored only into a cluster without keys.',
    'Start a new cluster on empty directories, or bring back some keys with `--match`.',
  ),
  CLOCK_BEHIND: notApplied(
    EXIT.PRECONDITION_FAILED,
    "The cluster's clock is before the end of the backup, so new revisions might be too low.",
    "Set the nodes' clocks. If the old cluster's were wrong, add `--trust-clock`.",
  ),
  RESTORE_FAILED: unknown(
    EXIT.OUTCOME_UNKNOWN,
    'The cluster refused a part of a restore, or does not hold what was written.',
    'Remove the cause that the message names, and run `kv restore` again.',
  ),
  RESTORE_CONFLICT: applied(
    EXIT.PRECONDITION_FAILED,
    'Some keys exist with other values than in the backup, and were left as they are.',
    'Check the listed keys. `--overwrite` replaces them.',
  ),
} as const;

/** Findings of diagnostic tools. */
const TOOLS = {
  CLUSTER_UNHEALTHY: notApplied(
    EXIT.CLUSTER_UNHEALTHY,
    'A health check found a node or a group that does not make progress.',
    'See `/readyz?verbose` on the node named in the message.',
  ),
  LOCK_HELD: notApplied(
    EXIT.PRECONDITION_FAILED,
    'Another client holds the lock, so `kv lock` did not run the program.',
    'Try again later, or wait longer with `--wait`.',
  ),
  LOCK_LOST: unknown(
    EXIT.OUTCOME_UNKNOWN,
    'The lock was lost while the program ran. `kv lock` stopped the program if it had not ended.',
    'Check what the program has done. A longer `--ttl` outlasts a longer outage.',
  ),
  VIOLATION_FOUND: notApplied(
    EXIT.VIOLATION_FOUND,
    'A simulation or a verification found a violated guarantee.',
    'Keep the printed seed or history: it reproduces the violation.',
  ),
} as const;

export const ERRORS = {
  ...AVAILABILITY,
  ...REQUESTS,
  ...WATCHES,
  ...SESSIONS,
  ...SECURITY,
  ...MEMBERSHIP,
  ...NODES,
  ...BACKUPS,
  ...TOOLS,
} as const;

export type ErrorCode = keyof typeof ERRORS;

export const ERROR_CODES = Object.keys(ERRORS) as readonly ErrorCode[];

export function isErrorCode(text: string): text is ErrorCode {
  return Object.hasOwn(ERRORS, text);
}

export function errorRow(code: ErrorCode): ErrorRow {
  return ERRORS[code];
}

export function failure(code: ErrorCode, detail: string): Failure {
  return { code, detail };
}
