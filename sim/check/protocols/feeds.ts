/** Invariants of one node's feeds and journals. They hold between the turns of a serving node. */
import { assert } from '../../../src/base/assert.ts';
import { CATALOG_GROUP } from '../../../src/core/types.ts';
import type { FeedsView } from '../../../src/node/feeds/view.ts';
import type { Route } from '../../../src/node/route.ts';

export function checkFeeds(node: FeedsView): void {
  let bytes = 0;
  for (const route of node.routes) {
    checkFeed(node, route);
    checkJournal(node, route);
    bytes += route.routing.journal.bytes;
  }
  assert(bytes <= node.config.messageBytesMax, 'memory-bound', 'the journals exceed their limit');
}

function checkFeed({ feeds }: FeedsView, { id, routing: { feed } }: Route): void {
  const { isRemote, pull, answer, pieces, asker } = feed;
  assert(asker.asked <= feeds.round, 'monotonic', 'a question for a round that has not begun');
  const isAsked = Math.max(asker.answer.round, asker.refused) <= asker.asked;
  assert(isAsked, 'linearizable', 'an answer to a round that was not asked for');
  assert(!isRemote || id !== CATALOG_GROUP, 'delivery', 'the catalog is pulled from elsewhere');
  assert(!isRemote || feeds.busyUntil > 0, 'liveness', 'a feed that no turn pulls');
  const isPulling = pull !== null || pieces.length > 0;
  assert(isRemote || !isPulling, 'delivery', 'a feed has two sources');
  assert(answer === null || pull !== null, 'delivery', 'an answer without a PULL');
}

/** `Journal.add` keeps the reports without a gap, so the newest one places them all. */
function checkJournal({ pausedJob }: FeedsView, { replica, routing: { journal } }: Route): void {
  if (replica === null) {
    const isEmpty = journal.bytes === 0 && journal.pulls.size === 0;
    assert(isEmpty, 'memory-bound', 'a journal has outlived its replica');
    return;
  }
  if (journal.bytes === 0 || replica.rebuild !== null || pausedJob?.group === replica) return;
  const { appliedIndex, revision } = replica.store;
  const newest = journal.find(appliedIndex);
  const isCurrent = newest?.index === appliedIndex && journal.find(appliedIndex + 1) === null;
  assert(isCurrent, 'delivery', 'a journal does not end at the applied index');
  assert(newest.revision === revision, 'delivery', 'a report ends at a wrong revision');
  const before = journal.find(newest.previous)?.revision ?? newest.previousRevision;
  assert(before === newest.previousRevision, 'delivery', 'changes are missing between reports');
}
