/** Bugs that other servers of etcd's API have had, or that break its promises in the same way. */
import { mutantsOf } from './mutant.ts';

export const ETCD_MUTANTS = mutantsOf('cluster', [
  {
    id: 'ETCD1',
    tier: 2,
    violates: [],
    also: ['watch'],
    note: 'progress on request does not wait for the watchers that are behind',
    edits: [{ file: 'src/node/etcd/progress.ts', find: 'stream.behind > 0 || ', replace: '' }],
  },
  {
    id: 'ETCD2',
    tier: 2,
    violates: [],
    also: ['watch'],
    note: 'a response ends at a size, even within a revision',
    edits: [
      {
        file: 'src/node/etcd/watch-streams.ts',
        find: 'watch.allowsFragments && at < batch.length',
        replace: 'at < batch.length',
      },
      {
        file: 'src/node/etcd/watch-streams.ts',
        find: 'bytes <= REQUEST_BYTES_MAX || at === from',
        replace: 'bytes <= 1000 || at === from',
      },
    ],
  },
  {
    id: 'ETCD3',
    tier: 2,
    violates: ['LIN'],
    also: ['watch'],
    note: 'a follower answers a write before it has applied it',
    edits: [{ file: 'src/node/etcd/writes.ts', find: 'this.#isApplied(write);', replace: 'true;' }],
  },
  {
    id: 'ETCD19',
    tier: 'directed',
    violates: [],
    also: ['state-machine-safety', 'watch'],
    note: 'a copy of an etcd accepts a watch from its last revision, whose events it lacks',
    edits: [
      {
        file: 'src/core/features/etcd/copy.ts',
        find: 'reached + 1;\n  space.sweptRevision = reached + 1;',
        replace: 'reached;\n  space.sweptRevision = reached;',
      },
      {
        file: 'src/core/features/etcd/copy.ts',
        find: 'sweptRevision <= space.revision',
        replace: 'sweptRevision < space.revision',
      },
    ],
  },
  {
    id: 'ETCD20',
    tier: 'directed',
    violates: [],
    also: ['state-machine-safety'],
    note: 'a copy of an etcd drops a lease that still has keys',
    edits: [
      {
        file: 'src/core/features/etcd/mirror.ts',
        find: 'if (!names.seekWithin(cell.of(LIST.ATTACHED).lease(id), ATTACHED_PREFIX_BYTES))',
        replace: '',
      },
    ],
  },
  {
    id: 'ETCD4',
    tier: 2,
    violates: ['SMS'],
    also: ['watch'],
    note: 'a compaction sweeps its own revision, so a watch from there misses deletes',
    edits: [
      {
        file: 'src/core/features/etcd/compaction.ts',
        find: 'sweptRevision < compacted',
        replace: 'sweptRevision <= compacted',
      },
    ],
  },
  {
    id: 'ETCD14',
    tier: 'directed',
    violates: ['SMS'],
    note: "the leader evicts keys to make room for etcd's history",
    edits: [
      {
        file: 'src/node/cache/evictor.ts',
        find: 'countedBytes(store, target)',
        replace: 'logicalBytes(store)',
      },
    ],
  },
  {
    id: 'ETCD15',
    tier: 'directed',
    violates: ['SMS'],
    note: "other keys take etcd's reserve",
    edits: [
      {
        file: 'src/core/features/etcd/share.ts',
        find: 'Math.max(0, limitBytes - this.unreservedQuotaBytes)',
        replace: '0',
      },
    ],
  },
  {
    id: 'ETCD30',
    tier: 'directed',
    violates: ['SMS'],
    note: 'a write takes effect although its response is too large',
    edits: [
      {
        file: 'src/core/features/etcd/txn.ts',
        find: 'if (isMeasured && ',
        replace: 'if (false && ',
      },
    ],
  },
  {
    id: 'ETCD31',
    tier: 'directed',
    violates: ['SMS'],
    note: 'a restored key loses its lease, and never expires',
    edits: [
      {
        file: 'src/core/features/etcd/restore.ts',
        find: 'restored, lease.id)',
        replace: 'restored)',
      },
    ],
  },
  {
    id: 'ETCD16',
    tier: 'directed',
    violates: ['SMS'],
    note: 'history is compacted before it has its age',
    edits: [
      {
        file: 'src/node/etcd/operators/compactor.ts',
        find: 'isOlder(samples[0], ageMs) ?',
        replace: 'true ?',
      },
    ],
  },
]);
