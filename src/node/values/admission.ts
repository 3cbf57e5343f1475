/**
 * Keeps a write that needs a damaged value out of the log, where it would make every replica wait.
 *
 * 1. The leader refuses a write that needs an overdue value (repair.ts). If that is an element, it refuses every
 *    write that opens its collection, because only apply knows which elements a command meets.
 * 2. A write is otherwise checked by the node that receives it, which holds it until its values are read (prefetch.ts).
 *    A sole member has the only copy, so it also reads what was not read there, such as the elements of concurrent pops.
 * 3. Nobody can know the keys that a script did not name, nor the elements that it or a search such as LREM will meet.
 */
import { valueText } from '../../core/engine/cold/damage.ts';
import { needsNoValue } from '../../core/engine/cold/hot-requests.ts';
import { lastIndex } from '../../core/raft/log.ts';
import { isRead } from '../../core/types.ts';
import type { Group } from '../group.ts';
import { peersOf } from './damage.ts';
import { Fetcher } from './fetcher.ts';
import { isHot } from './prefetch.ts';
import type { ValuesView } from './view.ts';

/** Gives the group its check of writes while it needs one. */
export function guardWrites(node: ValuesView, group: Group): void {
  const { store } = group;
  const { stubs, damaged } = store.slab.cold;
  if (stubs === 0 || (damaged.size === 0 && peersOf(node, group).length > 0)) {
    group.damageOf = null;
    return;
  }
  group.damageOf ??= (request) => {
    if (isRead(request.operation) || needsNoValue(request.operation)) return null;
    if (damaged.size === 0 && store.paused === null && isHot(node, group, request)) return null;
    const isAlone = peersOf(node, group).length === 0;
    const fetcher = new Fetcher(node, store, isAlone ? 'read now' : 'known');
    fetcher.nextIndex = lastIndex(group.raft.log) + 1;
    const { damage } = fetcher.request(request);
    if (damage === null || !(damage.isOverdue || isAlone)) return null;
    const text = valueText(damage.id, damage.owner);
    if (damage.mayPass) return { code: 'UNAVAILABLE', detail: `${text} is being repaired` };
    return { code: 'VALUE_DAMAGED', detail: text };
  };
}
