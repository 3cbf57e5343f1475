/**
 * A member that keeps reading datagrams late. Lifeguard exists for this case.
 *
 * Its input is blocked for a random time. It then reads its mailbox and blocks again. Its timers
 * fire on time, so it blames the other members for the silence.
 */
import type { Scheduler } from '../world/scheduler.ts';
import type { Delay, Stream } from '../world/streams.ts';
import { eventKind } from '../world/trace.ts';
import type { SwimMember } from './member.ts';

const READ_EVENT = eventKind('swim-read');

export interface SlownessOptions {
  readonly member: SwimMember;
  readonly scheduler: Scheduler;
  readonly stream: Stream;
  readonly lateUs: Delay;
}

/** Starts the fault and returns a function that ends it. A restart of the member also ends it. */
export function startSlowReads({ member, scheduler, stream, lateUs }: SlownessOptions): () => void {
  const { epoch } = member;
  let isOver = false;
  const turn = (): void => {
    if (isOver || member.epoch !== epoch) return;
    member.unblockInput();
    member.blockInput();
    scheduler.after(stream.delay(lateUs), READ_EVENT, member.id, turn);
  };
  turn();
  return () => {
    isOver = true;
    if (member.epoch === epoch) member.unblockInput();
  };
}
