/** The part of a turn that watches the replies to held pops, and sends what settles them. */
import { NEVER } from '../../base/units.ts';
import type { RedeliveryView } from './view.ts';

/** Call it at `redelivery.dueAt`, after the turn's requests are routed. It adds to the same batches. */
export function serveRedelivery(node: RedeliveryView): void {
  const { redelivery, now } = node;
  if (node.phase !== 'serving') return;
  if (now >= redelivery.reviewAt) {
    redelivery.reviewAt = NEVER;
    for (const receipts of redelivery.receipts) {
      const reviewAt = receipts.review();
      if (reviewAt === NEVER) redelivery.receipts.delete(receipts);
      else redelivery.reviewAt = Math.min(redelivery.reviewAt, reviewAt);
    }
  }
  redelivery.dueAt = redelivery.reviewAt;
  for (const settlements of redelivery.settlements.values()) {
    if (now >= settlements.sendAt) settlements.send();
    redelivery.dueAt = Math.min(redelivery.dueAt, settlements.sendAt);
  }
}
