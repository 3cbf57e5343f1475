/**
 * The directory tells Redis clients about the other nodes: where they are, which one is the master,
 * and who is connected there (ADR 0023). None of it is replicated, and nothing else depends on it.
 *
 *   topology.ts: master and replicas      cards.ts: what each node tells the others of itself
 *   polls.ts: CLIENT LIST and KILL        step.ts: messages, timers, and a change of the master
 *   failover.ts: SENTINEL FAILOVER
 */
import type { NodeId } from '../../base/units.ts';
import type { Answers, Asks, Place, Question } from '../../core/protocol/resp/directory.ts';
import type { ConnectionId } from '../../ports/net.ts';

/** A request whose reply waits for other nodes. */
export interface Held {
  readonly connection: ConnectionId;
  readonly slot: number;
  readonly reply: Asks['reply'];
}

export interface Poll {
  readonly question: Question;
  readonly held: Held[];
  /** Null for each node that is still awaited. */
  readonly answers: Map<number, string | null>;
  /** Null: it waits for an earlier poll with the same question. */
  sent: { readonly number: number; readonly until: number } | null;
}

export class DirectoryState {
  /** What peers advertise, and when they last said so. */
  readonly addresses = new Map<NodeId, { readonly address: string; at: number }>();
  /** Names of Sentinel's services, the oldest first: those asked for here, and on any node. */
  readonly ownServices = new Set<string>();
  readonly services = new Set<string>();
  nextCardAt = 0;
  /** The last leader that this node has known. */
  announced: Place | null = null;
  wasCutOff = true;
  /** SENTINEL FAILOVER has asked this leader to hand over, which the next sweep starts. */
  isFailoverWanted = false;
  polls: Poll[] = [];
  pollsSent = 0;
  /** The requests that have their answers, and wait for a turn with room for the reply. */
  readonly answered: { readonly held: Held; readonly answers: Answers }[] = [];
}
