/** Waits until the leaders have made a recorded change, and shows how far they are. */

import type { Failure } from '../../base/errors.ts';
import { asFailure, CommandError } from '../../client/access.ts';
import { growingPauses } from '../../client/polling.ts';
import type { MemberRequest, MembersView, MemberView } from '../../operator/membership/types.ts';
import { escapeControls } from '../../terminal/quoting.ts';
import { isFailure, type MemberApi } from './cluster.ts';
import { waitingText } from './texts.ts';

export const POLL_MS = 250;
const LINE_EVERY_MS = 1000;

/** For `catch`: returns a failure that may pass, and throws any other error again. */
export function ifPassing(error: unknown): Failure {
  const failure = asFailure(error);
  if (['UNAVAILABLE', 'OVERLOADED', 'NOT_A_MEMBER'].includes(failure.code)) return failure;
  throw error;
}

interface Goal {
  readonly id: number;
  /** Whether the record has the change. The member is undefined if it is not listed. */
  readonly isWanted: (member: MemberView | undefined) => boolean;
}

function goalsOf(request: MemberRequest): Goal[] {
  if ('remove' in request) {
    const isWanted = (member?: MemberView): boolean => (member?.state ?? 'leaving') === 'leaving';
    return request.remove.map((id) => ({ id, isWanted }));
  }
  if ('move' in request) {
    const { id, address } = request.move;
    return [{ id, isWanted: (it) => it?.address === address && it.state !== 'leaving' }];
  }
  return request.add.map(({ id, role }) => ({
    id,
    isWanted: (it) => it?.role === (role ?? 'voter') && it.state !== 'leaving',
  }));
}

/** `timeoutMs` null: for as long as it takes. */
export async function awaitChange(
  api: MemberApi,
  request: MemberRequest,
  timeoutMs: number | null,
): Promise<MembersView> {
  const goals = goalsOf(request);
  const ids = goals.map(({ id }) => id);
  const giveUpAt = performance.now() + (timeoutMs ?? Number.POSITIVE_INFINITY);
  const show = newProgressLine();
  let newest = 0;
  let wasWanted = false;
  for (const pause = growingPauses(POLL_MS); ; await pause()) {
    const view = await api.view().catch(ifPassing);
    if (!isFailure(view) && view.survives >= 0 && view.revision >= newest) {
      newest = view.revision;
      const members = ids.map((id) => view.members.find((member) => member.id === id));
      const isWanted = goals.every((goal, at) => goal.isWanted(members[at]));
      if (wasWanted && !isWanted)
        throw new CommandError('CHANGE_PENDING', 'another command has undone it');
      wasWanted = isWanted;
      const isDone = (it?: MemberView) =>
        it === undefined || (it.state === 'active' && isThere(it));
      const isThere = (it: MemberView): boolean => !('move' in request) || it.isReachable === true;
      const areMoved = 'move' in request || (view.moves?.movesLeft ?? 0) === 0;
      if (isWanted && members.every(isDone) && areMoved) return view;
    }
    const state = isFailure(view) ? escapeControls(view.detail) : waitingText(view, ids);
    if (performance.now() >= giveUpAt) throw new CommandError('CHANGE_PENDING', state);
    show(state);
  }
}

export function newProgressLine(): (text: string) => void {
  let last = '';
  let lastAt = Number.NEGATIVE_INFINITY;
  return (text) => {
    if (text === last || text === '' || performance.now() - lastAt < LINE_EVERY_MS) return;
    [last, lastAt] = [text, performance.now()];
    process.stderr.write(`${text}\n`);
  };
}
