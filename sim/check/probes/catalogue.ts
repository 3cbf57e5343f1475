/**
 * The situations that a range of seeds should cover. The simulator proves nothing about a situation
 * it never reaches. Each probe names one situation and describes it in one sentence.
 *
 * 1. Probes only observe. They do not change a run's digest.
 * 2. Hits are counted per run and summed over `--seeds A..B`. `missedProbes` lists the probes that
 *    no run hit. A miss is not a failure: the fault mix or the seed range is too small.
 * 3. To add a probe, add a line here and call `sometimes` in the file that detects the situation.
 */
type World = 'cluster' | 'swim' | 'moves';

export interface Probe {
  readonly name: string;
  readonly world: World;
  /** What has happened when it is hit. */
  readonly sentence: string;
}

const CLUSTER = {
  // elections and leadership
  'election-during-install': 'A leader was elected while a snapshot was on its way to a member.',
  'candidate-again': 'A candidate failed to win and campaigned again in a later term.',
  'pre-vote-in-vain': 'A node lost a pre-vote.',
  'two-leaders-at-once': 'A leader was elected before an older leader had stepped down.',
  'inherited-uncommitted': 'A new leader started with entries not known to be committed.',
  'transfer-under-partition':
    'A leader tried to transfer leadership to a member that it was partitioned from.',
  'transfer-done': 'The target of a leadership transfer became the next leader.',
  'groups-led-apart': 'Two groups had different leaders at once.',
  'clock-skew-seen': 'A node detected a large clock skew and did not campaign.',
  'vote-lost-unsynced': 'A power failure lost a vote before it was synced.',
  'vote-kept-unsent': 'A vote survived a crash on disk but had never been sent.',
  // logs
  truncation: 'A member truncated entries that conflicted with the leader’s log.',
  'configuration-truncated': 'A member truncated the entry that held its configuration.',
  'conflict-over-terms': 'A member truncated entries of several terms at once.',
  'sync-after-truncation': 'A sync completed for entries that had been truncated in the meantime.',
  'crash-between-persist-and-send':
    'A node crashed after it persisted entries and before it acknowledged them.',
  'committed-before-own-disk': 'A leader committed an entry before it was durable on its own disk.',
  'read-for-member': 'A leader read entries from its disk for a member that lagged.',
  'read-for-store': 'A node applied entries that it had read from its disk.',
  'read-for-copy': 'The log read entries back in order to copy them forward.',
  'read-for-repair': 'A node read entries from its disk for a peer with a damaged log.',
  'read-pinned': 'A node read entries from a segment that a snapshot had freed.',
  'read-slow': 'A read of entries took longer than a heartbeat.',
  'read-repeated': 'A read of entries failed or returned wrong bytes, and was repeated.',
  'read-failed': 'A running node found that an entry on its disk was damaged.',
  'whole-cluster-down': 'All nodes were down at once.',
  // members
  'joint-leader-crashed': 'A leader crashed in the middle of a change of voters.',
  'leader-voted-out': 'A leader stepped down because it was no longer a voter.',
  'learner-promoted': 'A learner became a voter.',
  'store-replaced': 'A new store replaced a lost store as a voter.',
  'member-moved': 'A member was restarted at the address that a command had given it.',
  'replica-dropped': 'A node gave up its replica of a group.',
  'replica-returned': 'A group returned to a node that had dropped it.',
  'group-healed': 'A group got a new replica in place of that on a dead node.',
  'member-change-refused': 'A change of members was refused, because no majority would be left.',
  'removed-node-refused': 'A removed node refused a stale read.',
  // snapshots
  'snapshot-installed': 'A member installed a leader’s snapshot.',
  'snapshot-abandoned': 'A snapshot was abandoned because too much changed between two slices.',
  'snapshot-save-failed': 'Saving a snapshot to disk failed.',
  'state-lost': 'A node found its snapshot damaged, and asked a leader for its state.',
  'state-freed': "A member freed its state to load a leader's snapshot.",
  'state-rebuilt': 'A member rebuilt its lost state.',
  // disks
  'torn-tail-cut': 'Recovery truncated the torn tail of a log.',
  'damage-found': 'Recovery found damage in the middle of a log.',
  'damage-repaired': 'A damaged log was repaired with entries from other nodes.',
  'damage-given-up': 'A log was damaged beyond repair, and the store was discarded.',
  'sync-in-turn': 'A node waited for a sync inside its turn.',
  'follower-sync-in-turn': 'A follower waited for a sync inside its turn.',
  'spare-follower': 'An append to a follower that the quorum did not need outlasted its turn.',
  'crash-in-turn': 'A node crashed while its turn waited for a sync.',
  'fsync-eio': 'A sync failed.',
  enospc: 'A disk ran out of space during a write.',
  'disk-failure-stop': 'A node stopped because its disk had failed.',
  'store-set-back': 'A node learned that its disk had been put back to an earlier copy.',
  'follower-short-of-room': 'A leader learned that a follower was low on disk space.',
  'memory-full-refused': 'A client received MEMORY_FULL.',
  'ceiling-refused': 'Apply refused a request at the pinned ceiling of its entry.',
  'blocked-by-disk': 'A node stopped applying, because its disk took no more values.',
  'disk-full-refused': 'A client received DISK_FULL.',
  'log-full': 'A log was so long that writers were slowed down.',
  // value files
  'value-read-ahead': 'A request used a cold value that had been read ahead.',
  'value-read-in-script': 'A script used a cold value.',
  'value-read-blocking': 'A store waited for a value that had not been read ahead.',
  'value-awaited': 'A request waited at admission for its values, with another one behind it.',
  'value-awaited-by-entry': "A follower's next entry waited for its values.",
  'value-file-removed': 'A node removed a value file.',
  'value-damage-scrubbed': 'The scrub found a damaged value.',
  'value-damage-read': 'A read or an entry met a damaged value, and waited for its repair.',
  'value-damage-repaired': 'A node replaced a damaged value by a good copy.',
  'stubs-loaded': 'A node started from a snapshot with stubs.',
  'snapshot-exported': 'A node made a snapshot with all values from one with stubs.',
  'snapshot-imported': 'A node wrote the values of an arriving snapshot into value files.',
  // clients
  'session-retry-over-failover':
    'A leader elected after the first attempt answered a session retry.',
  'session-retry-over-restore':
    'A store restored from a snapshot after the first attempt answered a session retry.',
  'session-lost': 'A session was unknown to the store.',
  'quota-refused': 'A client received QUOTA_EXCEEDED.',
  'quota-recovered': 'A write that adds data succeeded after the quota had refused one.',
  'expiry-over-failover': 'A deadline set under one leader passed under another.',
  'fields-expired-in-parts':
    'A hash was stored with expired fields, which later entries must remove.',
  'watched-lock-failed-exec':
    'An EXEC failed after a WATCH of a lock that other clients take and free.',
  'transaction-condition-failed': 'A client’s transaction did not run, because a condition failed.',
  'transaction-across-groups': 'A client received CROSSSLOT.',
  'call-retried': 'A CALL whose outcome was unknown got its result after a retry.',
  'script-stopped': 'A script of a client exceeded its budget.',
  'function-called': "A client's function ran as far as an error.",
  'script-missing': 'A client received NOSCRIPT.',
  'script-across-groups': 'A script named a key of another group.',
  'index-installed': 'A member installed a snapshot that held an index.',
  'range-read': 'A client read keys from an index.',
  'hashes-found': "A client's search found hashes.",
  'documents-found': "A client's search found JSON documents.",
  'nearest-found': "A client's search returned the distances of the nearest vectors.",
  'search-outlasted-write': 'A search went on at its moment after its index had changed.',
  'reply-streamed': 'A client has got a part of a streamed reply.',
  'reply-outlasted-write': 'A streamed reply went on at its moment after the store had changed.',
  'reply-awaited-reader': 'A streamed reply waited for its client to read.',
  'reply-pulled': 'A node pulled the pieces of a reply from another one.',
  'replies-merged': 'A node joined the streamed replies of several groups.',
  'rows-aggregated': "A client's aggregation returned groups.",
  'collection-written': 'A client added to a hash, a list, a set, a sorted set or a stream.',
  'element-awaited': 'A blocking command got an element.',
  'pop-behind-push': "A waiter's pop was sent right behind a push.",
  'pop-behind-push-at-follower': "A follower sent a waiter's pop right behind a push.",
  'pop-behind-push-in-groups':
    "A node with several groups sent a waiter's pop right behind a push.",
  'pop-behind-push-of-several':
    'A pop was sent right behind a push while its key had more waiters.',
  'wait-assumed': 'A worker that waited again blocked without a probe.',
  'assumption-probed': 'A waiter that had blocked without a probe sent one after all.',
  'held-element-taken': 'A consumer got an element from a key whose pops are redelivered.',
  'etcd-written': "A write of etcd's API was acknowledged.",
  'etcd-range-in-parts': "A Range of etcd's API was sent in parts.",
  'etcd-progress': "Watchers of etcd's API were told their progress on request.",
  'etcd-watch-compacted': "A compaction ended a watcher of etcd's API.",
  'change-watched': 'A watcher got a change.',
  'message-received': 'A subscriber got a message.',
  'groups-scanned': 'A scan of several groups reached its end.',
  'pieces-committed': 'A request whose long words had come in pieces was acknowledged.',
  'pieces-client-gone': 'A client vanished between two pieces of its request.',
  'pieces-node-crashed': "A client's node crashed between two pieces of a request.",
  'pieces-leader-crashed': 'The leader crashed between two pieces that a follower forwarded.',
  'pieces-expired': 'Pieces that their node had not removed expired.',
  'guard-failed': 'A guard with an old token kept a later command from running.',
  'scripts-installed': 'A member installed a snapshot that held loaded scripts.',
  'scan-continued': 'A client continued a scan from the cursor of an earlier reply.',
  'read-refused-cut-off': 'A leader that had lost touch with a quorum refused its reads.',
  'read-over-leader-change': 'A leader saw a higher term while reads waited for confirmation.',
  'read-under-lease': 'A leader confirmed a read by its lease.',
  'read-at-follower': 'A follower answered a linearizable read from its own state.',
  'direct-read-sole-voter': 'The reader answered under the permit of a sole voter.',
  'direct-read-lease': 'The reader answered under the permit of a leader with a read lease.',
  'direct-read-leader-ticket': 'The reader of a leader answered under a ticket.',
  'direct-read-follower-ticket': 'The reader of a follower answered under a ticket.',
  'direct-read-leader-round': 'The reader of a leader answered after a round of the readers.',
  'direct-read-follower-round': 'The reader of a follower answered after a round of the readers.',
  'confirmed-read-leader': 'The core of a leader ran a read that its reader had confirmed.',
  'confirmed-read-follower': 'The core of a follower ran a read that its reader had confirmed.',
  'reader-round-failed': 'A round of the readers failed, and its reads asked for a ticket.',
  'reader-round-relayed': 'The reader of a leader ran a round for a question of a follower.',
  'reader-old-answer': 'A reader ignored an answer to another round than its open one.',
  'reader-commit-wanted': 'A reader gave a follower an index beyond the commit that it knew.',
  'direct-read-mid-turn': 'The reader answered in the middle of a turn.',
  'direct-read-stalled': 'The reader answered while its core was stalled.',
  'direct-read-deadline': 'The reader answered with a key that had a deadline.',
  'loan-void': 'A loan was void, because more input was on its way to the core.',
  'reads-returned-late': 'Reads returned to the core, because no permit or ticket came in time.',
  'reads-returned-expiring': 'A read returned to the core, because its key was about to expire.',
  'reads-returned-revoked': 'Waiting reads returned to the core, because all loans ended.',
  'forward-lost': 'A leader failed or went silent before it answered forwarded requests.',
  'forward-outlived-term': 'A Redis request at a follower waited for the log of a later term.',
  'request-parked': 'A request waited for a leader.',
  'slow-reader-closed': 'A client that did not read its replies was disconnected.',
  'reader-evicted':
    'A client was disconnected because all clients together had too many unsent bytes.',
  'answer-short': 'A turn had no capacity left for the value of a read.',
  'command-paused': 'A turn ended in the middle of a transaction, at its budget.',
  'script-paused': 'A turn ended in the middle of a long script.',
  'script-replayed': 'A follower replayed the effects of a script instead of running it.',
  'script-compared': 'A follower ran a script of the sample, and compared its effects.',
  'record-missed': 'A follower ran a script in Lua after it had replayed others.',
  'record-awaited': 'A follower waited for the effects of an entry’s scripts.',
  'input-waited': 'A connection’s input waited for a later turn, because of the budget.',
  'settings-changed': 'The cluster settings changed.',
  'level-raised': 'A group rose to a higher feature level while it had keys with a deadline.',
  'clock-offset': 'Log time got an offset, because the clocks were set back.',
  'key-evicted': 'A key was evicted to make room.',
  'evicted-without-scope': 'A key was evicted under a policy without a scope.',
  'cache-exhausted': 'A leader found nothing to evict.',
  'record-moved': 'A record was moved in memory so that a page could be freed.',
  // network and failure detection
  'append-repeated': 'A frame between nodes was delivered twice.',
  'core-served': 'Some nodes agreed and served requests while the others were permanently lost.',
  'swim-refutation': 'A node refuted a suspicion.',
} as const;

const SWIM = {
  'suspicion-refuted': 'A member refuted a suspicion.',
  'death-declared': 'A member was declared dead.',
  'accused-returned': 'A member that was suspected or dead was seen alive again.',
  'tombstone-forgotten': 'The tombstone of a member was removed.',
} as const;

const MOVES = {
  'importer-resumed': 'An importer went on from a stored position.',
  'history-unknown': 'An importer sent all keys, because the source could not prove its history.',
  'standby-replaced': 'A forced importer replaced the copy of a history that the source had lost.',
  'cut-over-met-other-history': 'A cut-over found that the source had been put back.',
  'takeover-refused': 'A takeover failed, because another run had come between.',
  'seal-kept-by-claim': 'A seal stayed, because another run had claimed it.',
  'claim-refused': 'A claim failed, because its seal had been lifted.',
  'opening-refused': 'A cut-over could not open a group, because that had a new attempt.',
  'cut-over-met-promotion': 'A cut-over found that a promotion had begun.',
  'sealed-for-other-standby': 'A run found the source sealed for another standby.',
  'move-left-half-open': 'Faults left only some groups of a standby open.',
  'went-back-after-promotion': 'A site became the standby of the cluster that was promoted for it.',
} as const;

export type MoveProbe = keyof typeof MOVES;
export type ClusterProbe = keyof typeof CLUSTER;
export type SwimProbe = keyof typeof SWIM;

const of = (world: World, sentences: Readonly<Record<string, string>>): Probe[] =>
  Object.entries(sentences).map(([name, sentence]) => ({ name, world, sentence }));

export const PROBES: readonly Probe[] = [
  ...of('cluster', CLUSTER),
  ...of('swim', SWIM),
  ...of('moves', MOVES),
];
