/** Bugs at the places where one feature meets another. Each feature has three. */
import { mutantsOf } from './mutant.ts';

export const MIXED_FEATURE_MUTANTS = mutantsOf('cluster', [
  {
    id: 'JSON1',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'JSON.SET of a whole document drops the expiry of its key',
    edits: [
      {
        file: 'src/core/features/json/setting.ts',
        find: 'if (text === null) return call.out.null();',
        replace:
          'if (text === null) return call.out.null(); if (path.steps.length === 0) call.keys.remove(call.keys.anyKey(call.args, 1));',
      },
      {
        file: 'src/core/features/json/setting.ts',
        find: 'storeText(document, text, call.keys);',
        replace: 'storeText(call.document(), text, call.keys);',
      },
    ],
  },
  {
    id: 'JSON2',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'the error of a JSON command replaces the earlier replies of its transaction or script',
    edits: [
      {
        file: 'src/core/features/json/call.ts',
        find: 'out.cut(mark);',
        replace: 'out.cut(0);',
      },
    ],
  },
  {
    id: 'JSON3',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'a search index keeps a JSON document whose key was removed or has another type',
    edits: [
      {
        file: 'src/core/features/search/index/draft-search.ts',
        find: '!isIndexable(record.bytes[record.valueAt]!)',
        replace: 'record.bytes[record.valueAt] !== KEY_TYPES.HASH',
      },
    ],
  },
  {
    id: 'BLOOM1',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'BF.LOADCHUNK drops the expiry of the filter that it replaces',
    edits: [
      {
        file: 'src/core/features/bloom/whole.ts',
        find: '  const filter = keys.collection(args, 1, BLOOM);',
        replace:
          '  const old = iterator === FIRST_ITERATOR && readChunk(args.view(3), keys) && keys.collection(args, 1, BLOOM);\n  if (old?.exists) keys.remove(keys.anyKey(args, 1));\n  const filter = keys.collection(args, 1, BLOOM);',
      },
    ],
  },
  {
    id: 'BLOOM2',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'BF.ADD overwrites a key of another type, such as a JSON document',
    edits: [
      {
        file: 'src/core/features/bloom/items.ts',
        find: '  const filter = keys.collection(args, 1, BLOOM);\n  if (filter?.exists === false)',
        replace:
          '  if (keys.collection(args, 1, BLOOM) === null) keys.remove(keys.anyKey(args, 1));\n  const filter = keys.collection(args, 1, BLOOM);\n  if (filter?.exists === false)',
      },
    ],
  },
  {
    id: 'BLOOM3',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'DUMP leaves out the first block of a Bloom filter',
    edits: [
      {
        file: 'src/core/features/bloom/chunks.ts',
        find: 'yield chunkAtRank(filter, rank);',
        replace: 'yield chunkAtRank(filter, Math.min(rank + 1, filter.cells.count));',
      },
    ],
  },
  {
    id: 'SEARCH3',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'a search index follows the keys of other databases',
    edits: [
      {
        file: 'src/core/features/search/index/draft-search.ts',
        find: 'key.database !== 0 || (',
        replace: '(',
      },
    ],
  },
  {
    id: 'SEARCH4',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'after a snapshot is loaded, vectors no longer count towards the quota',
    edits: [
      {
        file: 'src/core/features/search/index/search-indexes.ts',
        find: 'this.#addBytes(vectorBytes + correctionBytes);',
        replace: 'this.#addBytes(correctionBytes);',
      },
    ],
  },
  {
    id: 'SEARCH5',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'a search index keeps the keys that have expired or were evicted',
    edits: [
      {
        file: 'src/core/features/search/index/search-indexes.ts',
        find: 'if (held === null) continue;',
        replace: 'if (held === null || hashHigh === null) continue;',
      },
    ],
  },
  {
    id: 'INDEX2',
    tier: 2,
    violates: ['SMS', 'LIN'],
    also: ['internal'],
    note: 'an index of ranges gets the keys of other databases',
    edits: [
      {
        file: 'src/core/features/ranges/key-indexes.ts',
        find: 'index.database === database && hashHigh < index.built',
        replace: 'hashHigh < index.built',
      },
    ],
  },
  {
    id: 'INDEX3',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'RANGE lists a key that has expired, until an entry removes it',
    edits: [
      {
        file: 'src/core/features/ranges/draft-order.ts',
        find: 'if (hasPassed(deadline, this.#draft.logTime)) return false;',
        replace: '',
      },
    ],
  },
  {
    id: 'INDEX4',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'a flush of one database empties the indexes of all',
    edits: [
      {
        file: 'src/core/features/ranges/key-indexes.ts',
        find: 'if (index.database === database) this.tree.clear(index);',
        replace: 'this.tree.clear(index);',
      },
    ],
  },
  {
    id: 'LUA6',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: "a script's effects lack its SELECT, so followers write to another database",
    edits: [
      {
        file: 'src/core/features/scripts/host.ts',
        find: ' || draft.database !== database;',
        replace: ';',
      },
    ],
  },
  {
    id: 'LUA7',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'a script reaches the keys of another group',
    edits: [
      {
        file: 'src/core/features/scripts/host.ts',
        find: 'return !someKey(command, words, isForeign);',
        replace: 'return true;',
      },
    ],
  },
  {
    id: 'LUA8',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: "a script's effects lack its writes to JSON documents and Bloom filters",
    edits: [
      {
        file: 'src/core/features/scripts/host.ts',
        find: 'const isRecorded = effects !== null && hasFlag(command, COMMAND.WRITES);',
        replace:
          "const isRecorded = effects !== null && hasFlag(command, COMMAND.WRITES) && !command.name.includes('.');",
      },
    ],
  },
  {
    id: 'HELD4',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'an element returns to database 0, wherever it was popped',
    edits: [
      {
        file: 'src/core/features/redelivery/draft-pops.ts',
        find: 'draft.find(key.source, key.at, key.bytes, database)',
        replace: 'draft.find(key.source, key.at, key.bytes, 0)',
      },
    ],
  },
  {
    id: 'HELD5',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'a key that a returned element creates again has no expiry',
    edits: [
      {
        file: 'src/core/features/redelivery/draft-pops.ts',
        find: 'if (deadline !== null) draft.setDeadline(found, deadline);',
        replace: '',
      },
    ],
  },
  {
    id: 'HELD6',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'a flush of one database leaves its held pops',
    edits: [
      {
        file: 'src/core/features/redelivery/draft-pops.ts',
        find: 'if ((database ?? its) === its)',
        replace: 'if (database === null)',
      },
    ],
  },
  {
    id: 'EVICT3',
    tier: 2,
    violates: ['AVAIL'],
    also: ['internal'],
    note: "the census takes a database's number for its place in the list of tables",
    edits: [
      {
        file: 'src/core/features/eviction/census.ts',
        find: 'mayEvict(eviction, table, record)',
        replace: 'mayEvict(eviction, state.tables[database]!, record)',
      },
    ],
  },
  {
    id: 'EVICT4',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'a volatile policy evicts a hash of which only fields expire',
    edits: [
      {
        file: 'src/core/features/eviction/scope.ts',
        find: 'keyDeadlineOf(record) === NO_DEADLINE',
        replace: 'record.deadline === NO_DEADLINE',
      },
    ],
  },
  {
    id: 'EVICT5',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'an evicted collection, document or filter leaves its pages behind',
    edits: [
      {
        file: 'src/core/features/eviction/evict.ts',
        find: '    dropStoredTrees(state);\n',
        replace: '',
      },
    ],
  },
  {
    id: 'ETCD5',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: "after a snapshot is loaded, etcd's leases do not expire until one changes",
    edits: [
      {
        file: 'src/core/features/etcd/space.ts',
        find: '    this.findLeaseDeadline();\n',
        replace: '',
      },
    ],
  },
  {
    id: 'ETCD6',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: "time without a leader counts against etcd's leases, unlike against other leases",
    edits: [
      {
        file: 'src/core/features/etcd/leases.ts',
        find: 'state.logTime - state.leaseClock.lagMs;',
        replace: 'state.logTime;',
      },
    ],
  },
  {
    id: 'ETCD7',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: "etcd's history counts against the quota and the `maxmemory` of other keys",
    edits: [
      {
        file: 'src/core/features/etcd/share.ts',
        find: 'this.unreservedQuotaBytes) - this.uncountedHistoryBytes;',
        replace: 'this.unreservedQuotaBytes);',
      },
    ],
  },
]);
