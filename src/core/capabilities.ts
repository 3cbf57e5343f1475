/**
 * What each feature level adds. Code asks for a capability, as in `level >= SINCE.geo`, and never
 * for a number; scripts/lint/feature-levels.grit rejects that.
 *
 * A released level never changes. A change to what apply does, or to a format, gets a new row with
 * FEATURE_LEVEL_MAX's number. Each row's comment is its text in docs/internals/formats/levels.md, which
 * `vitest run test/manual/feature-levels -u` writes.
 */

/** A higher level needs a later version: see node/replication/feature-level.ts. */
export const FEATURE_LEVEL_MAX = 9;

/** A node serves only from this level on. It reads and replays the data of every lower one. */
export const SERVED_LEVEL_MIN = 8;

const FIRST_LEVELS = {
  /** Session ids do not repeat in a recreated cluster. */
  sessionIds: 2,
  /** Sessions outlive a jump of the clocks. */
  sessionTime: 2,

  /** Transactions, expiry, conditions, float counters, scans, several keys at once, Redis' other commands on strings and keys, and keys over HTTP. */
  transactions: 3,

  /** Redis' commands are logged as their words. */
  commandWords: 4,
  /** Sessions keep results of any size for retries. */
  wholeResults: 4,
  /** Several databases. */
  databases: 4,
  /** Lists, hashes, sets, sorted sets and streams. */
  collections: 4,
  /** Bitmaps and bit fields. */
  bitmaps: 4,
  /** Indexes of ordered ranges. */
  ranges: 4,
  /** Leases and locks. */
  leases: 4,
  /** Lua scripts and their budget. */
  scripts: 4,
  /** Blocking commands. */
  blocking: 4,
  /** Pub/sub, watches, notifications and client tracking. */
  changeFeeds: 4,
  /** Users and their rights. */
  users: 4,
  /** Adding and removing members. */
  memberChanges: 4,
  /** Several groups. */
  groups: 4,
  /** Restoring a backup. */
  restores: 4,
  /** Read leases, follower reads and direct reads. */
  fastReads: 4,
  /** Times to live keep running when the clocks are set back. */
  clockOffset: 4,
  /** The removal of expired keys raises the revision. */
  expiryRevisions: 4,
  /** The state hash covers values. */
  hashedValues: 4,
  /** Replicas take their snapshots one after the other. */
  staggeredSnapshots: 4,

  /** etcd's API. */
  etcdKeys: 5,
  /** Fields of hashes that expire, and HGETDEL. */
  expiringFields: 5,
  /** HyperLogLog. */
  hyperLogLog: 5,
  /** Geo commands. */
  geo: 5,
  /** Libraries of functions. */
  functions: 5,
  /** DUMP and RESTORE. */
  dumps: 5,
  /** MSETEX, SWAPDB, OBJECT REFCOUNT, SORT's patterns, and NOVALUES and NOSCORES in scans. */
  moreKeyCommands: 5,
  /** RANDOMKEY and the samples of collections are spread evenly. */
  uniformSamples: 5,
  /** Hashes stay compact up to more fields. */
  largerSmallHashes: 5,
  /** XREAD, XREADGROUP, XAUTOCLAIM and the scans of collections return what fits into a reply. */
  shorterReplies: 5,
  /** A long script pauses between turns. */
  longScripts: 5,
  /** Scripts take quoted flags and commands about nodes, and report the keys that they read. */
  moreInScripts: 5,
  /** Scripts and SORT cannot store a key above the limit. */
  keyLimitEverywhere: 5,
  /** Eviction. */
  eviction: 5,
  /** The log and snapshots can hold further settings. */
  namedSettings: 5,
  /** Tag patterns. */
  tagPatterns: 5,
  /** Clients of Sentinel and Cluster, and the clients of other nodes in CLIENT. */
  discovery: 5,
  /** LATENCY, CROSSSLOT, WAITAOF, ROLE and MEMORY STATS. */
  serverReports: 5,
  /** Following Redis or another cluster. */
  following: 5,
  /** `--await-restore`. */
  awaitedRestore: 5,
  /** The audit trail. */
  auditTrail: 5,
  /** Rights for single commands. */
  commandRights: 5,
  /** Leases do not run while their group has no leader. */
  leaseClock: 5,
  /** The client's node draws a session's id. */
  drawnSessionIds: 5,

  /** The commands and options of Redis 8. */
  redis8: 6,
  /** Moving from etcd, and keeping its leases in a restore. */
  etcdMove: 6,
  /** etcd's users and roles. */
  etcdUsers: 6,
  /** etcd's options are settings. */
  etcdLimits: 6,
  /** etcd's history takes no room from other keys. */
  etcdHistoryRoom: 6,
  /** The reply to a write of etcd's API is measured before the write changes anything. */
  measuredEtcdReplies: 6,
  /** A standby's status, users and settings, and going back. */
  standby: 6,
  /** Revoked certificates. */
  revocations: 6,
  /** A removed node stays out until an admin adds it again. */
  barredMembers: 6,
  /** Immediate failover when the leader's process ends. */
  immediateFailover: 6,
  /** CLIENT PAUSE and NO-TOUCH, killing several clients of other nodes, and ACL GENPASS. */
  clientControl: 6,
  /** SENTINEL FAILOVER and CKQUORUM, CLUSTER REPLICAS, and the settings of Sentinel. */
  sentinelControl: 6,
  /** SETTINGS, and CONFIG SET for the settings that had no command. A new cluster can form with `notify-keyspace-events`. */
  allSettings: 6,
  /** The settings `timeout`, `maxclients`, `cluster-name` and `election-timeout`. */
  serverSettings: 6,
  /** A `*` at the end of a prefix in `maxmemory-prefixes` is ignored. */
  starInPrefixes: 6,
  /** Collections count less towards the quota. */
  leanCollections: 6,
  /** No command stores a field and value that together exceed the limit. */
  pairLimit: 6,
  /** A stored key above the limit can be read, renamed and deleted. */
  storedLongKeys: 6,
  /** Only the quota limits the scripts that a restore or an importer loads. */
  restoreBeyondMaxmemory: 6,
  /** A restore learns its target's feature level. */
  levelInBackupStatus: 6,

  /** Standbys, archives and restores check that two copies of the data have the same history, also where the log was compacted. */
  lineage: 7,
  /** An older copy of a volume is noticed also after an election. */
  setBackReports: 7,
  /** Redis and etcd move into one cluster in either order. */
  movesByApi: 7,
  /** A standby needs no more quota than its source. */
  standbyMargin: 7,
  /** Search indexes, and the commands `FT.*`. */
  search: 7,
  /** Valkey's rule `alldbs`. */
  valkeyRules: 7,
  /** Followers replay the effects of scripts instead of running their Lua. */
  scriptEffects: 7,
  /** JSON documents, and rights for commands with a dot in their names. */
  json: 7,
  /** The setting `outage-reply`. */
  outageReply: 7,
  /** At a full quota, the writes that follow a pop may use half of the margin. */
  marginAfterPop: 7,
  /** The scripts that only EVAL has loaded take little room from keys. */
  fewQueuedScripts: 7,
  /** Bloom filters, and the modules in MODULE LIST and INFO. */
  bloomFilters: 7,
  /** Popped elements come back if their reply does not reach the client. */
  redelivery: 7,
  /** A cluster can form with a home group. */
  homeGroup: 7,

  /** Redelivery needs no setting, and covers the jobs that a scheduler pops by a script. An element that returns keeps its key's expiry, and a flush removes it. */
  defaultRedelivery: 8,
  /** At a full quota, a job stays in its queue if its worker could not record it. */
  popsNeedRoom: 8,
  /** WATCH sees a key that was created and deleted again. */
  watchedAbsence: 8,
  /** A library's transaction changes nothing if one of its writes fails. */
  requiredWrites: 8,
  /** The peers of a secured cluster prove a secret. */
  peerSecret: 8,
  /** The last admin also survives changes of users that race with each other. */
  securedEntrances: 8,
  /** Scripts count subscribers, and can walk more collections. In cluster mode, PUBSUB counts one node's subscribers. */
  fullerScripts: 8,
  /** The raise to this level sets `outage-reply` to `loading`, as a new cluster has it. */
  loadingAfterRaise: 8,
  /** The home group may hold all of `maxmemory`, as a single group does. */
  homeMaxmemory: 8,
  /** JSON.MERGE, JSON.MSET, and indexes beyond the ends of a JSON array act as in Redis. */
  jsonAsInRedis: 8,
  /** A restore or a standby takes whatever its source has accepted, also with search indexes, and starts without held pops. A standby can remove one of etcd's leases. */
  wholeCopies: 8,
  /** COPY and the set operations that store their result fill whole pages, and sorting skips what is in order. That takes less time, and less of a script's fuel. */
  wholePages: 8,
  /** Old values leave memory for files, and a node's own snapshots name those files. */
  valueFiles: 8,
  /** FT.HYBRID, FT.PROFILE, HIGHLIGHT, SUMMARIZE and synonyms. Search has the errors and the syntax that more libraries expect, and FT.DROPINDEX DD enters the audit trail. */
  fullerSearch: 8,
  /** Search indexes are packed, and FT.ALTER indexes only the new fields. Older indexes are rebuilt in the background. */
  packedIndexes: 8,
  /** A group's quota may be up to 1 TiB instead of 16 GiB. */
  largeQuotas: 8,
  /** The setting `cache-size`. A cache without it or `maxmemory` stays within the leader's memory. */
  cacheSize: 8,
  /** The setting `request-memory`. While memory is full, commands such as INCR and HSET still run if they add nothing. A new cluster takes its quota from its disks. */
  memoryLimits: 8,

  /** EXPIRE with GT or LT compares milliseconds. */
  exactExpire: 9,
  /** A call of a function fails if it changes a number of its library. */
  libraryCounters: 9,
  /** A cluster that forms at this level has a hash under which chosen names do not collide. A raise does not change the hash. */
  ownHashSecrets: 9,
  /** A document that is too large for a search index is refused, and a stored one is indexed by its other attributes. A word that is split into pieces is one word for prefixes and HIGHLIGHT. */
  completeSearches: 9,
  /** An entry says how far it may grow the store, so no burst of writes exceeds the memory, the disks or `maxmemory`. */
  ceilings: 9,
  /** A node asks the other members for their limits, so a tool learns the cluster's room at any node. */
  askingForRoom: 9,
  /** Members repair each other's damaged values one by one, and an entry declares a value lost if none has a good copy. */
  valueRepair: 9,
  /** A change of a key's expiry reads no value from disk. */
  expiryWithoutValue: 9,
  /** Strings may have 512 MiB, and other values a quarter of `request-memory`. They are sent and stored in pieces. */
  largeValues: 9,
  /** Removals and searches in a collection do not count towards `request-memory`, and compare long elements by their CRC first. */
  leanRemovals: 9,
  /** Changing or removing the expiry of a hash's field takes less time, and less of a script's fuel. */
  leanFieldExpiry: 9,
};

/** The first feature level that has each capability. */
export const SINCE: Readonly<typeof FIRST_LEVELS> = FIRST_LEVELS;
