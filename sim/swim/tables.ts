/**
 * Checks full table syncs, which repair what gossip missed.
 *
 * swim-completeness
 *   1. A table's pieces contain every confirmed record (incarnation above 0) in its current state.
 *   2. After a start or rejoin, a process requests a table every period until it receives one.
 *   3. After that it requests one from a live member every `syncEveryPeriods`.
 */
import { assert } from '../../src/base/assert.ts';
import type { NodeId } from '../../src/base/units.ts';
import type { Message } from '../../src/core/swim/message.ts';
import { isLive, type SwimEvent } from '../../src/core/swim/state.ts';
import type { SwimMember } from './member.ts';

interface Exchange {
  readonly epoch: number;
  /** Whether the process has received a table since it started or rejoined. */
  isJoined: boolean;
  period: number;
  /** Periods since its last request to a live member, while it knew one. */
  silentPeriods: number;
}

export class Tables {
  private readonly syncEveryPeriods: number;
  private readonly exchanges = new Map<NodeId, Exchange>();

  constructor(syncEveryPeriods: number) {
    this.syncEveryPeriods = syncEveryPeriods;
  }

  /** Checks a step. `heard` is the message that the member accepted, if any. */
  check(
    member: SwimMember,
    { event }: { readonly event: SwimEvent },
    heard: Message | null,
    sent: readonly Message[],
  ): void {
    const exchange = this.exchangeOf(member);
    const isTable = ({ kind }: Message): boolean => kind === 'sync' || kind === 'table';
    const pieces = sent.filter(isTable);
    for (const target of new Set(pieces.map((piece) => piece.target))) {
      checkWhole(member, target, pieces);
    }
    if (event.kind === 'join') exchange.isJoined = false;
    if (heard?.kind === 'table') exchange.isJoined = true;
    if (event.kind === 'tick' && !member.hasLeft) this.checkAsks(member, exchange, pieces);
  }

  /** Rules 2 and 3. */
  private checkAsks(member: SwimMember, exchange: Exchange, pieces: readonly Message[]): void {
    const { members, round, period } = member.state;
    if (period === exchange.period) return;
    exchange.period = period;
    const asked = pieces.filter(({ kind }) => kind === 'sync').map(({ target }) => target);
    const isAlone = round.length === 0;
    const mayWait = exchange.isJoined || isAlone || asked.length > 0;
    assert(mayWait, 'swim-completeness', `${member.id} has no table and requests none`);
    const hasAsked = asked.some((id) => isLive(members.get(id)?.state ?? 'dead'));
    exchange.silentPeriods = hasAsked || isAlone ? 0 : exchange.silentPeriods + 1;
    const claim = `${member.id} has requested no table for ${exchange.silentPeriods} periods`;
    const isDue = exchange.silentPeriods > this.syncEveryPeriods;
    assert(!isDue || !exchange.isJoined, 'swim-completeness', claim);
  }

  private exchangeOf(member: SwimMember): Exchange {
    const known = this.exchanges.get(member.id);
    if (known !== undefined && known.epoch === member.epoch) return known;
    const exchange = { epoch: member.epoch, isJoined: false, period: 0, silentPeriods: 0 };
    this.exchanges.set(member.id, exchange);
    return exchange;
  }
}

/** Rule 1. */
function checkWhole(member: SwimMember, target: NodeId, pieces: readonly Message[]): void {
  const gossiped = new Map<NodeId, string>();
  for (const piece of pieces) {
    if (piece.target !== target) continue;
    for (const { id, state, incarnation } of piece.updates)
      gossiped.set(id, `${state}@${incarnation}`);
  }
  for (const { id, state, incarnation } of member.state.members.values()) {
    if (incarnation === 0) continue;
    const isSent = gossiped.get(id) === `${state}@${incarnation}`;
    const claim = `${member.id} sends ${target} a table without ${id} ${state}@${incarnation}`;
    assert(isSent, 'swim-completeness', claim);
  }
}
