/** Only the daemon has a node's whole state. The runtime and the operator's side name what they read. */
import type { NodeState } from '../node/state.ts';

/** These fields of the live state. They change only in the node's turns. */
export type NodeFacts<Field extends keyof NodeState> = Readonly<Pick<NodeState, Field>>;

/** The node's replicas, which is all that most questions about data and settings need. */
export type Replicas = NodeFacts<'groups'>;
