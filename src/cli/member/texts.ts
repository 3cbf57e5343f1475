/** What `kv member` prints. */
import type {
  MemberPlan,
  MemberProgress,
  MembersView,
  MemberView,
} from '../../runtime/api/membership/types.ts';
import { movesLeftText, moveText } from '../../runtime/groups/texts.ts';
import type { Moves } from '../../runtime/groups/types.ts';
import { type Column, tableText } from '../../terminal/output.ts';
import { escapeControls, printableJson } from '../../terminal/quoting.ts';
import type { OutputForm } from '../options/arguments.ts';

export const column = (title: string, isNumber = false): Column => ({
  title,
  isNumber,
  isGood: null,
});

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

export function sizeText(bytes: number): string {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const unit = ['B', 'KiB', 'MiB', 'GiB', 'TiB'][power];
  return `${(bytes / 1024 ** power).toFixed(power === 0 ? 0 : 1)} ${unit}`;
}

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

export function rowsText(columns: readonly Column[], rows: string[][], form: OutputForm): string {
  const safe = rows.map((row) => row.map((cell) => escapeControls(cell)));
  if (form === 'table') return tableText(columns, safe, process.stdout);
  return safe.map((row) => `${row.join('\t')}\n`).join('');
}

export const linesOf = (items: readonly object[]): string =>
  items.map((item) => `${printableJson(item)}\n`).join('');

export function viewText(view: MembersView, form: OutputForm): string {
  if (form === 'json') return `${printableJson(view, 2)}\n`;
  if (form === 'jsonl') return linesOf(view.members);
  const rows = rowsText(MEMBER_COLUMNS, view.members.map(cellsOf), form);
  if (form === 'raw') return rows;
  const waits = view.blocked === null ? '' : `Waiting: ${escapeControls(view.blocked)}.\n`;
  const survives =
    view.survives < 0 ? '' : `The cluster survives ${survivesText(view.survives)}.\n`;
  const moves = view.moves && movesText(view.moves);
  return `${rows}\n${survives}${moves ? `Moves: ${escapeControls(moves)}.\n` : ''}${waits}`;
}

export function planText(plan: MemberPlan, form: OutputForm): string {
  if (form === 'json') return `${printableJson(plan, 2)}\n`;
  if (form === 'jsonl') return linesOf(plan.steps);
  if (plan.steps.length === 0) return form === 'table' ? 'No vote changes.\n' : '';
  const rows = plan.steps.map(({ text, voters, survives }) => [
    text,
    voters.join(','),
    form === 'raw' ? `${survives}` : survivesText(survives),
  ]);
  return rowsText(STEP_COLUMNS, rows, form);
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
