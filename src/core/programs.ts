/**
 * All that the core and the node know of named programs. Other files take their values from here, and name no program.
 *
 * `test` names a file of test/system and the start of a title in it. That test runs the real `programs`.
 * A row also serves its `untested` programs, which no test runs. test/tree/programs.test.ts checks both.
 *
 * Apply reads no value of this table, so a row can change without a feature level. What apply does for a
 * program at a released level never changes, and stays in the folder that `releasedIn` names.
 */

// biome-ignore format: a table
export const PROGRAMS = {
  resetsOnClose: { programs: ['Jedis'], untested: ['valkey-java'], test: 'queues/redelivery calm',
    why: 'It sets SO_LINGER to 0, so its reset shows no unread reply. Unless it names itself, it speaks RESP2 and spells commands in capitals.',
    library: /^jedis|^valkey-java/i, unnamed: { isResp3: false, popsInLowerCase: false } },
  popsWithoutBlocking: { programs: ['RQ'], untested: ['Resque'], test: 'queues/redelivery rolling',
    why: 'It takes a job with LPOP from PREFIX:queue:NAME, so that pop is held like a blocking one.',
    keyInfix: ':queue:' },
  schedulesByScript: { programs: ['Sidekiq'], test: 'queues/redelivery restarts',
    why: 'A script pops each due job from one of two sorted sets, and a later SADD and LPUSH queue it. A crash in between would lose it.',
    keys: ['schedule', 'retry'] },
  recordsJobs: { programs: ['Sidekiq', 'Celery', 'RQ'], test: 'queues/redelivery margin',
    why: 'A worker loses a popped job if a full quota refuses its record. The first two quote an id near the end of the job. RQ pops a bare id, and names a stream after it.',
    idFields: ['jid', 'delivery_tag'] },
  exitsOnErrors: { programs: ['Celery', 'RQ'], test: 'queues/queues workers: five programs outlive',
    why: 'A worker exits on any error but LOADING. So an outage says that word, and a pop without room or a write in doubt waits instead of failing.' },
  queueKeys: { programs: ['BullMQ', 'asynq', 'RQ', 'Celery', 'Sidekiq'], untested: ['arq', 'Resque', 'Laravel'], test: 'queues/queues eviction',
    why: 'Jobs lie in plain hashes, sets and strings with these prefixes, which a cache must not evict.',
    prefixes: ['bull:', 'asynq:', 'rq:', 'arq:', 'resque:', 'celery', '_kombu.', 'unacked', 'queues'] },
  queueUnderAnyPrefix: { programs: ['BullMQ'], test: 'queues/queues eviction',
    why: 'Users choose its prefix. So a cache knows the keys of PREFIX:NAME by two that every queue has.',
    counter: 'id', meta: 'meta' },
  keysWithoutTags: { programs: ['BullMQ'], test: 'groups/tag-patterns twelve',
    why: 'Its scripts span all keys of a queue, which have no braces by default. So the help of tag-patterns shows its pattern.',
    pattern: 'bull:*:' },
  asksForMasters: { programs: ['redis-py'], untested: ['valkey-py', 'StackExchange.Redis', 'RedisInsight'], test: 'redis/redis failover',
    why: 'The Python clients find their master only by SENTINEL MASTERS, and name themselves from version 5 on. The other two take a server that answers it for one without keys, and name their connections.',
    library: /^(redis|valkey)-py/ },
  hearsOfFailovers: { programs: ['node-redis'], untested: ['Lettuce'], test: 'redis/redis failover',
    why: "It subscribes to Sentinel's events by these patterns before it logs in. Lettuce uses the first, and also waits for any node that CLUSTER NODES lists.",
    patterns: ['*', 'switch-master', '[-+]sdown', '[-+]odown'] },
  repeatsPipelines: { programs: ['go-redis', 'redis-py'], test: 'redis/redis programs',
    why: 'go-redis sends a whole pipeline again if its first reply is LOADING, CLUSTERDOWN or TRYAGAIN, and redis-py if any reply is LOADING.' },
  trustsWatches: { programs: ['Kubernetes'], test: 'etcd/kubernetes-api kubernetes',
    why: "It trusts a watch's progress only from etcd 3.5.13 on, and expects no previous value at the compacted revision." },
  searchesNamespaces: { programs: ['LangGraph'], untested: ['Redis OM', 'Jedis'], test: 'langgraph/langgraph store',
    why: "Its store gets and deletes whatever a search for a namespace finds, so that search must be exact. Search also has the spellings and errors that the others expect.",
    releasedIn: 'src/core/features/search/' },
} as const;
