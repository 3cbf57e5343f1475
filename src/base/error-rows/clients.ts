/** The errors that a program gets for its requests. */
import { EXIT } from '../exit.ts';
import { applied, notApplied, unknown } from './row.ts';

/** No node can serve the request, or its reply is lost. */
export const AVAILABILITY = {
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
    'Too few nodes run with their data to form a quorum. The cluster serves no requests and discards no data.',
    'Start one of the nodes named in the message on its original directory. Do not empty any directory, and do not restart the nodes that run. If the missing directories are destroyed, `kv recover` makes a backup from the remaining ones.',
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
    "This node's clock is far from the median of the voters' clocks, so the node does not stand for election.",
    'Repair time synchronisation on the machine; the node recovers by itself.',
  ),
  STATE_DIVERGED: notApplied(
    EXIT.CLUSTER_UNHEALTHY,
    'Replicas hold different data at the same log index. Either this replica is in the minority and is rebuilding its state, or no majority agrees.',
    'Try another node. If all return this error, keep all data directories and compare the nodes at the reported index.',
  ),
} as const;

/** The request is invalid or exceeds a limit. */
export const REQUESTS = {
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
    'No index of this database covers the prefix, so its keys have no order. RANGE reports this error as NOINDEX.',
    'Add an index with `kv index add PREFIX`, or list the keys with SCAN.',
  ),
  INDEX_BUILDING: notApplied(
    EXIT.PRECONDITION_FAILED,
    'The index that covers the prefix is still being built. RANGE reports this error as BUILDING.',
    'Retry when the index is complete. `kv index add PREFIX` waits until it is.',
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
    'The value is, or would become, longer than its limit. That is at most `proto-max-bulk-len`, and 8 MiB in an append or a swap of our libraries.',
    'Split it over several keys, or raise the setting that the error names.',
  ),
  TRANSACTION_TOO_LARGE: notApplied(
    EXIT.ERROR,
    'The request exceeds 16 MiB, its reply a third of `request-memory`, the data that it writes or lists 128 MiB, the memory that `request-memory` allows, or the limit on its work for search indexes.',
    'Split it into several requests. If the nodes have got more memory, raise `request-memory`.',
  ),
  DOCUMENT_TOO_LARGE: notApplied(
    EXIT.ERROR,
    'A hash or JSON document of the request is too large for a search index that covers its key. An index takes at most 65,536 different words, stems, tags and numbers of one document, 256 KiB in one word or tag, 1,000,000 words, about 8 MiB of text, and 64 MiB of vectors. The request changed nothing.',
    'Split the document over several keys, or keep the large value in a field that is not indexed. FT._LIST and FT.INFO show the indexes, with their prefixes and fields.',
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
  LIBRARY_STATE_CHANGED: notApplied(
    EXIT.ERROR,
    'A function changed a number that its library keeps in a variable or a table, and the next call would not see that. The request changed nothing.',
    'Keep counters in keys, as with INCR. Declare a variable that only one call needs inside the function.',
  ),
  FEATURE_LEVEL_TOO_LOW: notApplied(
    EXIT.ERROR,
    'The cluster runs at a feature level that is too low for this request. docs/operate/upgrades.md says what the raise changes.',
    'Upgrade every node, then run `kv config set feature-level 9`.',
  ),
  CROSSSLOT: notApplied(
    EXIT.ERROR,
    'The keys of one command belong to different groups.',
    'Send one command for each key, or give the keys a common tag in braces, as in `{user1}.name`. With `--spread-prefixes`, a tag joins only keys that are all spread.',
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
    "Check the command's spelling and the version of the server.",
  ),
  QUOTA_EXCEEDED: notApplied(
    EXIT.OVERLOADED,
    'The command would raise the logical bytes of the group past its quota or `maxmemory`, and no key may be evicted.',
    'Delete keys, let them expire, raise the limit with `kv config set quota` or `maxmemory`, or allow eviction.',
  ),
  DISK_FULL: notApplied(
    EXIT.OVERLOADED,
    'Too few nodes have enough free disk space to form a quorum. If only the leader is low, this lasts a few seconds, until it transfers leadership.',
    'Free or add disk space on the nodes that `kv status` names; deletes still work.',
  ),
  MEMORY_FULL: notApplied(
    EXIT.OVERLOADED,
    'The write does not fit into the memory of a node, beside the keys and other data that cannot move to disk or be evicted.',
    'Delete keys, allow eviction, or give more memory to the nodes that `kv status` names. Reads, deletes and pops still work.',
  ),
  BAD_SETTING: notApplied(
    EXIT.USAGE,
    'A setting does not exist, cannot be changed after formation, or has a value out of range.',
    'See `kv config get` for the settings and their values.',
  ),
} as const;

/** Watchers and cursors. */
export const WATCHES = {
  COMPACTED: notApplied(
    EXIT.PRECONDITION_FAILED,
    "The node's history of changes no longer reaches back to the watch's cursor.",
    'Read the keys again, and start a new watch from that read. If this error is frequent, raise `--watch-history`.',
  ),
  BAD_CURSOR: notApplied(
    EXIT.PRECONDITION_FAILED,
    "The watch's cursor is malformed, comes from another cluster, or is ahead of this cluster's revision.",
    'Read the keys again, and start a new watch from that read.',
  ),
  WATCH_DISABLED: notApplied(
    EXIT.ERROR,
    'The node keeps no history of changes, which watches and client tracking need.',
    'Restart the node with a `--watch-history` above 0.',
  ),
} as const;

/** Exactly-once sessions. */
export const SESSIONS = {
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
export const SECURITY = {
  AUTH_REQUIRED: notApplied(
    EXIT.NOT_AUTHORISED,
    'The cluster has turned anonymous access off, and the connection has not logged in.',
    'Give a user and a password, or a client certificate.',
  ),
  PROTECTED_MODE: notApplied(
    EXIT.NOT_AUTHORISED,
    'From a public address, this node admits only clients with a password or a certificate. Set a password, or start the node with `--protected-mode off`.',
    'Log in as a user who has a password. To give the cluster its first one, start the nodes with `--requirepass-file FILE`.',
  ),
  AUTH_FAILED: notApplied(
    EXIT.NOT_AUTHORISED,
    'The password is wrong, or the user does not exist or is disabled. Spaces in a password file are part of the password.',
    'Check the name and the password. An admin can set a new password with `kv user passwd`.',
  ),
  FORBIDDEN: notApplied(
    EXIT.NOT_AUTHORISED,
    'The user lacks the right for a key, a channel or a command.',
    'Ask an admin to give the user the missing right with `kv user grant`.',
  ),
  PEER_SECRET_NEEDED: notApplied(
    EXIT.NOT_AUTHORISED,
    "The cluster needs a login, and a node has neither its peers' secret nor a certificate. That node gets no data.",
    "Start that node with an admin's current login in `--join-user` and `--join-password-file`.",
  ),
  TLS_REQUIRED: notApplied(
    EXIT.NOT_AUTHORISED,
    'The node runs with `--tls require`, and the connection is not encrypted.',
    "Connect with TLS, and give the cluster's CA certificate with `--tls-ca`.",
  ),
  TLS_FAILED: notApplied(
    EXIT.NOT_AUTHORISED,
    "The TLS handshake failed: one side does not trust the other's certificate, or does not speak TLS.",
    "Check the CA certificate, the certificate's names and dates, and the node's `--tls`.",
  ),
  BAD_CERTIFICATE: notApplied(
    EXIT.USAGE,
    'A certificate, private key or CA file cannot be used. The message names the file and the cause.',
    'Correct the file, or make a new one with `kv tls issue`.',
  ),
} as const;
