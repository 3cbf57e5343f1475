/**
 * What to tell someone who uses an option of redis-server or etcd. The same advice answers a flag
 * of `kv serve`, a key of its file, and a line that `kv config translate` cannot carry over.
 */
import { suggestion } from '../options/suggestion.ts';

export type Product = 'Redis' | 'etcd';

/** Names with spaces between them, in which `*` stands for any text. The first match counts. */
type Row = readonly [names: string, advice: string, kind?: 'security'];

const LOGS =
  'A node logs to standard output. Let the service manager collect it, and choose --log-format.';
const LOG_LEVEL = 'There is one level of logging, and --debug adds details.';
const DATA = 'Use --wal-dir. The data is in its folder apex-ID.';
const CIPHERS =
  'A node always offers TLS 1.3, and TLS 1.2 with ECDHE and AES-GCM or ChaCha20. Check that your policy allows these.';
const CLIENT_CERTIFICATES =
  '--tls-client-auth require refuses a client without a certificate. Otherwise it is the user default, which --admin-password-file turns off. With --tls-users common-name, a certificate logs in as the user that it names: add those with `kv user add`.';
const PEER_CERTIFICATES =
  "Peers need certificates that name their node's id. Make them with `kv tls init`, for --tls-cert, --tls-key and --tls-ca.";
const LIMITS = 'This limit is fixed. Compare yours with docs/reference/limits.md.';
const TIMERS = 'The nodes choose their own timers and socket options. There is nothing to set.';

// biome-ignore format: a table
const REDIS: readonly Row[] = [
  ['bind', 'Use --listen, with one address.'],
  ['dir', DATA],
  ['requirepass', 'Use --requirepass-file, or the variable APEX_REQUIREPASS.', 'security'],
  ['user aclfile', 'Users are stored in the cluster. Start it with --admin-password-file, and give each user\'s rules to ACL SETUSER.', 'security'],
  ['acl-pubsub-default', 'A new user has no channels. Give them with `kv user grant --channel`.', 'security'],
  ['rename-command', 'Commands keep their names. Take this one from each user with `kv user grant NAME --except COMMAND`.', 'security'],
  ['include', 'A node reads one file. `kv config translate` makes it of a redis.conf and the files that it includes.', 'security'],
  ['masterauth masteruser primaryauth primaryuser', `Peers have no password. ${PEER_CERTIFICATES}`, 'security'],
  ['tls-port', 'TLS uses the same --port. Turn it on with --tls require.', 'security'],
  ['tls-cert-file', 'Use --tls-cert, with --tls require.', 'security'],
  ['tls-key-file', 'Use --tls-key, with --tls require.', 'security'],
  ['tls-ca-cert-file tls-ca-cert-dir', 'Use --tls-ca, with all authorities in one file.', 'security'],
  ['tls-auth-clients*', CLIENT_CERTIFICATES, 'security'],
  ['tls-*-pass', 'A node cannot read an encrypted key. Decrypt it with `openssl pkey`.', 'security'],
  ['tls-auto-reload-interval', 'A node reloads its certificates within two seconds of a change.'],
  ['tls-replication tls-cluster tls-client-*', PEER_CERTIFICATES, 'security'],
  ['tls-protocols tls-cipher* tls-prefer-* tls-dh-* tls-session-*', CIPHERS, 'security'],
  ['unixsocket*', 'A node has no Unix socket. Connect to --port on 127.0.0.1, which every local user can reach.', 'security'],
  ['rdma-* gopher-enabled', 'A node serves its clients only over TCP, at --port.', 'security'],
  ['enable-*-command enable-protected-configs', 'No command loads a module or changes a path. Limit other commands with `kv user grant NAME --except COMMAND`.'],
  ['loadmodule', 'There are no modules. Look for the commands that you need in docs/reference/commands.md.'],
  ['replicaof slaveof', 'The nodes elect their leader: name them in --peers. To copy a running Redis, use `kv import redis://HOST:PORT --follow`.'],
  ['sentinel', 'The nodes fail over by themselves, and answer clients of Sentinel. See docs/develop/redis-failover.md.'],
  ['cluster-enabled', 'Use --cluster-mode on for clients of Redis Cluster, and --groups to spread the keys.'],
  ['cluster-announce-ip cluster-announce-hostname replica-announce-ip slave-announce-ip', 'Use --advertise.'],
  ['availability-zone', 'Use --zone.'],
  ['lazyfree-* *-lazy-flush active* jemalloc-* *-listpack-* *-ziplist-* *-intset-* list-compress-depth hll-* stream-node-* array-* vset-* hz dynamic-hz hash-seed lookahead prefetch-* key-memory-histograms', 'The store lays out and frees its memory by itself. There is nothing to set.'],
  ['repl-* replica-* slave-* min-replicas-* min-slaves-* cluster-* dual-channel-* propagation-* slot-migration-* lua-replicate-commands', 'Raft copies every write to a majority of the nodes. Name them in --peers.'],
  ['import-mode', 'A cluster leaves expiry to its source while `kv import --follow` runs. There is nothing to set.'],
  ['extended-redis-compatibility', 'A node always answers as Redis does. There is nothing to set.'],
  ['stream-idmp-*', 'Set this for each stream, with XCFGSET.'],
  ['append* aof-* auto-aof-* no-appendfsync-*', 'The log is always on, and a write is synced before its reply. --durability changes that.'],
  ['save dbfilename rdb* stop-writes-* sanitize-dump-payload key-load-delay', 'A node takes its own snapshots. Load an RDB file with `kv import`, and make backups with `kv backup`.'],
  ['daemonize supervised pidfile oom-score-* disable-thp *cpulist *proc-title* shutdown-* use-exit-on-panic watchdog-period', 'A node runs in the foreground. Leave its process to the service manager: see docs/operate/systemd.md.'],
  ['loglevel', LOG_LEVEL],
  ['logfile log-format log-timestamp-format syslog-* always-show-logo crash-* ignore-warnings hide-user-data-from-log', LOGS],
  ['slowlog-* latency-monitor-threshold latency-tracking', 'Each node keeps this only until it stops. Set it there with CONFIG SET.'],
  ['commandlog-* latency-tracking-*', 'Use SLOWLOG and LATENCY, as docs/operate/redis-operations.md describes them.'],
  ['lua-time-limit busy-reply-threshold', 'Scripts are limited by their work, not by time. Use --script-budget.'],
  ['maxmemory-samples maxmemory-eviction-* lfu-*', 'Eviction needs no tuning. Choose --maxmemory-policy.'],
  ['io-threads* events-per-io-thread', 'Use --net-thread, which is on by default with four cores or more.'],
  ['databases', 'There are always 16 databases. Use prefixes in keys if you need more.'],
  ['locale-collate', 'Texts are compared by their bytes. Sort them in the client for another order.'],
  ['client-*-buffer-limit maxmemory-clients tracking-table-* acllog-max-len', LIMITS],
  ['tcp-* mptcp max-new-*connections-per-cycle socket-mark-id bind-source-addr', TIMERS],
];

// biome-ignore format: a table
const ETCD: readonly Row[] = [
  ['config-file', 'Use --config, with the file that `kv config translate` makes of that one.', 'security'],
  ['name', 'A node has a number in place of a name. Use --id.'],
  ['data-dir', DATA],
  ['wal-dir', 'The log and the snapshots share one folder. Put --wal-dir on the faster disk.'],
  ['listen-client-urls', 'Use --listen for the address and --port for the port.'],
  ['listen-client-http-urls', 'A node serves gRPC and JSON at the same --listen and --port.', 'security'],
  ['listen-peer-urls', 'Peers use --listen and --port too, unless you give --peer-port.'],
  ['advertise-client-urls', 'Use --advertise, with the host alone.'],
  ['initial-cluster initial-advertise-peer-urls discovery*', 'Name all nodes in --peers, as HOST:PORT:ID.'],
  ['initial-cluster-state', "Empty nodes form a new cluster, and cannot join etcd's. A later node uses --join."],
  ['initial-cluster-token', 'A cluster draws its own id. Use --cluster-name to give it a name.'],
  ['force-new-cluster', 'After a lost quorum, use `kv recover`.'],
  ['quota-backend-bytes', 'Use --quota.'],
  ['cert-file', 'Use --tls-cert, with --tls require.', 'security'],
  ['key-file', 'Use --tls-key, with --tls require.', 'security'],
  ['trusted-ca-file', "Use --tls-ca, with the clients' and the peers' authorities in one file.", 'security'],
  ['*crl-file', 'Nodes read no revocation list. Revoke each certificate with `kv tls revoke`.', 'security'],
  ['peer-*cert* peer-*-file peer-*allowed-* *auto-tls *skip-client-san* client-*-file', PEER_CERTIFICATES, 'security'],
  ['client-cert-* allowed-*', CLIENT_CERTIFICATES, 'security'],
  ['self-signed-cert-validity', 'A node makes no certificate itself. Use `kv tls init --days`.'],
  ['cipher-suites tls-*-version', CIPHERS, 'security'],
  ['root-password*', 'The first user is admin, whom --admin-password-file creates.', 'security'],
  ['auth-token* bcrypt-cost', 'Tokens and the hashes of passwords have fixed forms. Add users with `kv user add`.', 'security'],
  ['cors host-whitelist', 'There is no list of origins or hosts. See docs/reference/api.md for who may use HTTP.', 'security'],
  ['auto-compaction-*', 'Use --etcd-history-age with a unit, or --etcd-history-revisions.'],
  ['snapshot-* max-snapshots max-wals backend-* compaction-*', 'A node takes its own snapshots and trims its log. There is nothing to set.'],
  ['unsafe-no-fsync', 'Use --durability unsafe.'],
  ['election-timeout', 'Use --election-timeout with a unit, from 500ms to 5s.'],
  ['heartbeat-interval initial-election-* grpc-keepalive-* socket-reuse-* raft-*-timeout', TIMERS],
  ['pre-vote strict-reconfig-check enable-grpc-gateway *corrupt-check* compact-hash-check-*', 'This is always on. There is nothing to set.'],
  ['max-request-bytes', 'Use --etcd-max-request.'],
  ['max-txn-ops', 'Use --etcd-max-txn-ops.'],
  ['max-concurrent-streams max-learners', LIMITS],
  ['listen-metrics-urls metrics enable-pprof', 'Metrics and health are at the HTTP port, which is --port + 2000.'],
  ['log-level log-package-levels', LOG_LEVEL],
  ['logger log-output* log-format *log-rotation* warning-*-duration', LOGS],
  ['enable-distributed-tracing distributed-tracing-*', 'A node exports no traces. Its metrics have the latencies.'],
  ['proxy* enable-v2 v2-*', "Only version 3 of etcd's API is served. Connect to any node: it forwards requests."],
  ['experimental-* feature-gates watch-progress-* memory-mlock bootstrap-defrag-* downgrade-check-time', "This tunes etcd's own code. There is nothing to set."],
];

export interface Advice {
  readonly text: string;
  /** The operator must act on it, as on every lost rule of security. */
  readonly needsAction: boolean;
}

export function adviceOn(product: Product, name: string): Advice | null {
  const row = (product === 'Redis' ? REDIS : ETCD).find(([names]) =>
    new RegExp(`^(${names.replaceAll(' ', '|').replaceAll('*', '.*')})$`).test(name),
  );
  return row === undefined ? null : { text: row[1], needsAction: row[2] === 'security' };
}

/** Explains a name that is not among `ours`. Null: it is a misspelling of ours, or nobody's. */
export function foreignHint(name: string, ours: readonly string[]): string | null {
  const isListed = [...REDIS, ...ETCD].some(([names]) => names.split(' ').includes(name));
  if (!isListed && suggestion(name, ours) !== null) return null;
  for (const product of ['Redis', 'etcd'] as const) {
    const advice = adviceOn(product, name);
    if (advice !== null) return `It is an option of ${product}. ${advice.text}`;
  }
  return null;
}
