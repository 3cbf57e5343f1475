/**
 * Explains why a key's history is not linearizable: the longest valid order found, and the
 * operation that cannot be placed after it.
 */
import { type Model, type Operation, UNKNOWN } from './model.ts';
import type { Plan } from './plan.ts';

/** Enough to see the conflict; the history itself holds the rest. */
const LINES_SHOWN = 8;

export interface Failure<Call> {
  readonly plan: Plan<Call>;
  /** The first operation, in return order, that the search could not place. */
  readonly farthest: number;
  /** The moves that lead to `farthest`, in the search's numbering. */
  readonly moves: Int32Array;
  readonly model: Model<Call>;
}

export function explain<Call>({ plan, farthest, moves, model }: Failure<Call>): string {
  const { operations, frontCount } = plan.table;
  const stuck = operations[farthest]!;
  const open = operations.filter(
    (other, index) =>
      index !== farthest && other.callAt <= stuck.returnAt && stuck.callAt <= other.returnAt,
  );
  return [
    `${farthest} of ${frontCount} answered operations can be placed; this one cannot:`,
    `  ${describe(stuck, model)}`,
    ...describePath(plan, moves, model),
    `open at the same time: ${open.length}`,
    ...open.slice(0, LINES_SHOWN).map((operation) => `  ${describe(operation, model)}`),
  ].join('\n');
}

export function explainOrphan<Call>(plan: Plan<Call>, orphan: number, model: Model<Call>): string {
  const operation = describe(plan.table.operations[orphan]!, model);
  return `no operation called before this one returned could have written the value it saw:\n  ${operation}`;
}

function describePath<Call>(plan: Plan<Call>, moves: Int32Array, model: Model<Call>): string[] {
  const spent = new Int32Array(plan.pools.length);
  let state = model.initial;
  const lines = Array.from(moves, (move) => {
    const operation = plan.table.operations[numberOf(plan, move, spent)]!;
    state = model.apply(state, operation.call).next;
    return `  ${describe(operation, model)}; leaves ${model.show(model.visible(state))}`;
  });
  if (lines.length === 0) return [`nothing changed ${model.show(model.visible(state))} before`];
  return [
    lines.length > LINES_SHOWN
      ? `the last ${LINES_SHOWN} of ${lines.length} changes in an order that gets there:`
      : 'the changes in an order that gets there:',
    ...lines.slice(-LINES_SHOWN),
  ];
}

function numberOf(plan: Plan<unknown>, move: number, spent: Int32Array): number {
  if (move >= 0) return move;
  const pool = -1 - move;
  return plan.pools[pool]!.operations[spent[pool]!++]!;
}

function describe<Call>(operation: Operation<Call>, model: Model<Call>): string {
  const { process, callAt, returnAt, call, result } = operation;
  const answer = returnAt === UNKNOWN ? 'unknown' : model.show(result);
  const until = returnAt === UNKNOWN ? '∞' : returnAt;
  return `[${callAt}…${until}] process ${process}: ${model.describe(call)} → ${answer}`;
}
