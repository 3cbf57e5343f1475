/** What `kv member` prints. */

import { movesLeftText, moveText } from '../../operator/groups/texts.ts';
import type { Moves } from '../../operator/groups/types.ts';
import type {
  MemberPlan,
  MemberProgress,
  MembersView,
  MemberView,
} from '../../operator/membership/types.ts';
import { type Column, column, type OutputForm, textIn } from '../../terminal/output.ts';
import { sizeText } from '../../terminal/progress.ts';
import { escapeControls } from '../../terminal/quoting.ts';

const MEMBER_COLUMNS: readonly Column[] = [
  column('ID', true),
  column('ADDRESS'),
  column('ROLE'),
  { title: 'STATE', isNumber: false, isGood: (state) => state === 'active' },
  { title: 'REACHABLE', isNumber: false, isGood: (cell) => cell === 'yes' },
  column('LAG', true),
  column('PROGRESS'),
];

const STEP_COLUMNS = [column('STEP'), column('VOTERS'), column('SURVIVES')];

function progressText({ bytesSent, bytesTotal, secondsLeft }: MemberProgress): string {
  const sent = `${sizeText(bytesSent)} of ${sizeText(bytesTotal)} sent`;
  if (secondsLeft === null) return sent;
  const left = secondsLeft < 120 ? `${secondsLeft} s` : `${Math.ceil(secondsLeft / 60)} min`;
  return `${sent}, ${left} left`;
}

/** Null: no group is to move. */
export function movesText({ move, movesLeft }: Moves): string | null {
  if (move === null) return movesLeft === 0 ? null : movesLeftText(movesLeft);
  const isCopying = move.step === 'copying' && move.bytesTotal > 0;
  const step = isCopying ? progressText({ ...move, secondsLeft: null }) : move.step;
  return `${moveText(move)} (${step}), ${movesLeftText(movesLeft)}`;
}

export function survivesText(survives: number): string {
  if (survives < 0) return 'has no majority';
  return survives === 0 ? 'no failure' : `${survives} failure${survives === 1 ? '' : 's'}`;
}

function cellsOf(member: MemberView): string[] {
  const { id, address, role, state, isLeader, isReachable, lag, progress } = member;
  const reachable = isReachable === null ? '-' : isReachable ? 'yes' : 'no';
  const sent = progress === null ? '-' : progressText(progress);
  return [`${id}`, address, isLeader ? 'leader' : role, state, reachable, `${lag ?? '-'}`, sent];
}

export function viewText(view: MembersView, form: OutputForm): string {
  const { members } = view;
  const listing = { columns: MEMBER_COLUMNS, rows: members.map(cellsOf), items: members };
  const rows = textIn(form, { ...listing, whole: view });
  if (form !== 'table') return rows;
  const waits = view.blocked === null ? '' : `Waiting: ${escapeControls(view.blocked)}.\n`;
  const survives =
    view.survives < 0 ? '' : `The cluster survives ${survivesText(view.survives)}.\n`;
  const moves = view.moves && movesText(view.moves);
  return `${rows}\n${survives}${moves ? `Moves: ${escapeControls(moves)}.\n` : ''}${waits}`;
}

export function planText(plan: MemberPlan, form: OutputForm): string {
  if (plan.steps.length === 0 && form === 'table') return 'No vote changes.\n';
  const rows = plan.steps.map(({ text, voters, survives }) => [
    text,
    voters.join(','),
    form === 'raw' ? `${survives}` : survivesText(survives),
  ]);
  return textIn(form, { columns: STEP_COLUMNS, rows, items: plan.steps, whole: plan });
}

/** One line about the members that a command waits for. */
export function waitingText(view: MembersView, ids: readonly number[]): string {
  const { members, blocked } = view;
  const moves = view.moves ? movesText(view.moves) : null;
  const parts = members
    .filter(({ id, state }) => ids.includes(id) && (moves === null || state !== 'active'))
    .map(({ id, state, progress, lag }) => {
      const sent = progress === null ? '' : `, ${progressText(progress)}, ${lag} entries behind`;
      return `node ${id}: ${state}${sent}`;
    });
  return escapeControls([...parts, moves, blocked].filter((it) => it !== null).join('; '));
}
