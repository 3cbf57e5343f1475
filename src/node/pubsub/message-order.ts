/**
 * Groups run a connection's requests side by side. But a message often says that an earlier write is done.
 * So a PUBLISH that goes to the group of messages waits for the connection's earlier requests in other groups.
 */

import { NEVER } from '../../base/units.ts';
import type { Connection } from '../clients/connection.ts';
import { SEVERAL } from '../clients/slots.ts';
import type { CommonView } from '../common.ts';
import type { RoutedRequest } from '../group-state/batch.ts';
import { messageGroupOf } from '../requests/summary.ts';
import type { Reason, Route } from '../route.ts';

/** For a request that only publishes. Returns null if it need not wait. */
export function awaitOtherGroups(
  { ring }: CommonView,
  { id }: Route,
  { slots }: Connection,
  { slot }: RoutedRequest,
): Reason | null {
  const hasEarlier = (): boolean => {
    for (let earlier = slots.head; earlier < slot; earlier++)
      if (slots.isOpen(earlier) && slots.group[slots.at(earlier)] !== id) return true;
    return false;
  };
  if (id !== messageGroupOf(ring!) || !hasEarlier()) return null;
  // Now it is refused if one of those requests is lost, and the connection's later messages wait for it.
  slots.group[slots.at(slot)] = SEVERAL;
  return { name: 'other groups', letsOthersPass: true, endsAt: () => (hasEarlier() ? NEVER : 0) };
}
