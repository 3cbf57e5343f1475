/** What a node that was removed from its cluster does with its clients. */
import type { NodeState } from '../state.ts';
import type { Connection } from './connection.ts';

/**
 * A Redis client looks for another node only when its connection ends, so it is closed after its
 * replies. The libraries move when they are refused.
 */
export function dismiss({ connections }: NodeState, { id, protocol }: Connection): void {
  if (protocol.resp !== null) connections.close(id, 'removed');
}
