/** Invariants of one node's etcd services. They hold between turns. */
import { assert } from '../../../src/base/assert.ts';
import type { EtcdView } from '../../../src/node/etcd/view.ts';
import type { Outlet, Watchers } from '../../../src/node/etcd/watchers.ts';

export function checkEtcd({ etcd }: EtcdView): void {
  if (etcd === null) return;
  const { writes, waiting, streams, progress, reads } = etcd;
  assert(writes.countBytes() === writes.bytes, 'memory-bound', 'miscounted bytes of writes');
  const waitingBytes = [...waiting.values()].reduce((sum, { bytes }) => sum + bytes, 0);
  assert(waitingBytes === etcd.waitingBytes, 'memory-bound', 'miscounted bytes of waiting calls');
  const streamBytes = [...streams.values()].reduce((sum, bytes) => sum + bytes, 0);
  assert(streamBytes === etcd.streamBytes, 'memory-bound', 'miscounted bytes of streams');
  for (const stream of streams.keys())
    assert(stream.call.owner === stream, 'watch', 'a stream has no call');
  for (const stream of progress.asking)
    assert(streams.has(stream), 'watch', 'an ended stream asks');
  for (const save of etcd.snapshots.saves.values())
    assert(streams.has(save), 'memory-bound', 'a snapshot has outlived its stream');
  for (const { owner } of reads.stalled.keys()) {
    assert(owner !== null, 'memory-bound', 'a read waits for an ended call');
  }
  checkWatchers(etcd.watchers, streams);
}

/** A watcher that is nowhere gets nothing more. A wrong count of those behind overstates progress. */
function checkWatchers(
  { all, due, search, touched, bytes }: Watchers,
  streams: ReadonlyMap<object, number>,
): void {
  const behind = new Map<Outlet, number>();
  let counted = 0;
  for (const watcher of all) {
    const { outlet, cursor, batch } = watcher;
    const isBehind = cursor !== null;
    const places = [due, search, outlet.stalled].filter((place) => place.has(watcher)).length;
    assert(places === Number(isBehind), 'watch', 'a watcher is not in exactly one place');
    const isOwed = isBehind ? cursor.position > 0 : touched.has(watcher);
    assert(batch.length === 0 || isOwed, 'watch', 'a batch that no turn will send');
    assert(streams.has(outlet), 'memory-bound', 'a watcher has outlived its stream');
    behind.set(outlet, (behind.get(outlet) ?? 0) + Number(isBehind));
    counted += watcher.bytes;
  }
  const unfinished = [...all].filter(({ cursor }) => (cursor?.position ?? 0) > 0);
  assert(unfinished.length <= 1, 'memory-bound', 'several watchers collect a large revision');
  assert(counted === bytes, 'memory-bound', 'miscounted bytes of watchers');
  for (const [outlet, count] of behind) {
    assert(outlet.behind === count, 'watch', 'miscounted watchers that are behind');
  }
}
