/**
 * Rounds, turns and ratios. This file measures nothing and prints nothing.
 *
 * 1. In a round, each side has one run while the others are idle.
 * 2. The order changes from round to round, so that no side always follows the same other one.
 * 3. A ratio divides runs of the same round, which met similar noise. The result is the median of
 *    those ratios, and not the ratio of the medians.
 */

/** For each order: which of `count` sides has the given turn of a round. */
const ORDERS = {
  /** Each round starts one side later. */
  rotating: (turn, round, count) => (turn + round) % count,
  /** Every second round runs backwards, so neighbours stay neighbours. */
  mirrored: (turn, round, count) => (round % 2 === 0 ? turn : count - 1 - turn),
  /** No side ever runs twice in a row, so none finds its own data in the processor's caches. */
  fixed: (turn) => turn,
} satisfies Record<string, (turn: number, round: number, count: number) => number>;

export interface Schedule {
  readonly rounds: number;
  /** So many rounds come first and do not count. They let V8 compile. Default: 0. */
  readonly warmUps?: number;
  /** Default: `rotating`. */
  readonly order?: keyof typeof ORDERS;
}

export interface Ratio {
  readonly median: number;
  readonly lowest: number;
  readonly highest: number;
}

const ROUNDS_FACTOR_MAX = 3;

/** Runs each side once, in the order of that round. The results have the order of `sides`. */
export async function takeTurns<Side, Run>(
  sides: readonly Side[],
  { round, order = 'rotating' }: { readonly round: number } & Pick<Schedule, 'order'>,
  run: (side: Side) => Run | Promise<Run>,
): Promise<Run[]> {
  const runs: Run[] = [];
  for (const turn of sides.keys()) {
    const at = ORDERS[order](turn, round, sides.length);
    runs[at] = await run(sides[at]!);
  }
  return runs;
}

/**
 * Takes rounds until enough of them count, but at most three times as many. Returns all that came
 * after the warm-up, also those that do not count. The rounds' numbers include the warm-up.
 */
export async function takeRounds<Round>(
  { rounds, warmUps = 0 }: Schedule,
  take: (round: number) => Promise<Round>,
  counts: (round: Round) => boolean = () => true,
): Promise<Round[]> {
  for (let round = 0; round < warmUps; round++) await take(round);
  const taken: Round[] = [];
  while (taken.filter(counts).length < rounds && taken.length < ROUNDS_FACTOR_MAX * rounds) {
    taken.push(await take(warmUps + taken.length));
  }
  return taken;
}

/** Returns the runs that count, by side and then by round. */
export async function inTurns<Side, Run>(
  sides: readonly Side[],
  schedule: Schedule,
  run: (side: Side, round: number) => Run | Promise<Run>,
): Promise<Run[][]> {
  const rounds = await takeRounds(schedule, (round) =>
    takeTurns(sides, { ...schedule, round }, (side) => run(side, round)),
  );
  return sides.map((_, at) => rounds.map((runs) => runs[at]!));
}

export const sum = (values: readonly number[]): number => values.reduce((all, it) => all + it, 0);

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((left, right) => left - right);
  const middle = Math.floor(sorted.length / 2);
  if (sorted.length === 0) return 0;
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2;
}

/** Both lists have a figure for each round. A round that lacks one of them is left out. */
export function ratioOf(
  above: readonly (number | null | undefined)[],
  below: readonly (number | null | undefined)[],
): Ratio | null {
  const each = above.map((it, at) => (it ?? Number.NaN) / (below[at] ?? 0)).filter(Number.isFinite);
  if (each.length === 0) return null;
  return { median: median(each), lowest: Math.min(...each), highest: Math.max(...each) };
}
