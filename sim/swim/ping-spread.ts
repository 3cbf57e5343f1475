/**
 * swim-bounds: members do not ping in lockstep, even if they started together. Otherwise one queue
 * would have to hold the whole cluster's traffic for a period, and would drop the excess.
 *
 * A few members may align by chance. For eight, the odds are one in a hundred million.
 */
import { assert } from '../../src/base/assert.ts';
import type { NodeId } from '../../src/base/units.ts';
import type { Message } from '../../src/core/swim/message.ts';
import type { SwimEvent } from '../../src/core/swim/state.ts';
import type { SwimMember } from './member.ts';

const MEMBERS_MIN = 8;
/** The members' pings must span at least this fraction of a period. */
const SHARE_MIN = 1 / 20;

export class PingSpread {
  private readonly leastMs: number;
  private readonly membersMin: number;
  /** The time of each member's last ping, oldest first. */
  private readonly pingedAtMs = new Map<NodeId, number>();

  constructor(probePeriodMs: number, worldSize: number) {
    this.leastMs = probePeriodMs * SHARE_MIN;
    this.membersMin = Math.max(worldSize, MEMBERS_MIN);
  }

  check(member: SwimMember, event: SwimEvent, sent: readonly Message[]): void {
    // Ignore indirect pings: the requester determines their timing.
    if (event.kind !== 'tick' || !sent.some(({ kind }) => kind === 'ping')) return;
    const nowMs = member.trueMs();
    this.pingedAtMs.delete(member.id);
    this.pingedAtMs.set(member.id, nowMs);
    const { size } = this.pingedAtMs;
    if (size < this.membersMin) return;
    const [firstAtMs] = this.pingedAtMs.values();
    const claim = `all ${size} members ping within ${nowMs - firstAtMs!} ms`;
    assert(nowMs - firstAtMs! >= this.leastMs, 'swim-bounds', claim);
  }
}
