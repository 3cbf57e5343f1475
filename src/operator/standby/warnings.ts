/** A node that is being restored or follows a source stays ready, since the tool must reach it. It warns instead. */
import { incompletenessOf } from '../../core/features/follow/completeness.ts';
import type { NodeState } from '../../node/state.ts';
import { standbyWarnings } from './own-view.ts';

export function restoreWarnings(node: NodeState): string[] {
  const states = node.groups.map(({ store }) => incompletenessOf(store));
  const isClosed = states.includes('awaiting') || states.includes('restoring');
  if (isClosed) return ['RESTORING: clients are refused until a restore ends'];
  return standbyWarnings(node);
}
