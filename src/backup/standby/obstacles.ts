/**
 * What would stop a switch-over (ADR 0076). The importer says it at once, and stores it with its position.
 * So the standby's status can tell it, and a switch-over or a promotion finds the gaps without a replica.
 */
import type { Gap } from '../../core/features/gap.ts';
import { type Obstacle, obstaclesIn } from '../../core/switch-over/marks.ts';
import { marksOf, type Statuses } from '../../core/switch-over/status.ts';
import { type Account, PARTS, wordOfPart } from '../../transfer/account.ts';
import { carriageOf, type Path } from '../../transfer/paths.ts';

/** A position has the marks of up to 32 groups in 64 KiB. */
const TEXT_LENGTH_MAX = 250;

/** Returns one obstacle for each part, with the text of its first gap. */
export const obstaclesOf = (gaps: readonly Gap[], account: Account): Obstacle[] =>
  Array.from(
    Map.groupBy(gaps, ({ part }) => part),
    ([part, all]) => ({
      text: all[0]!.text!.slice(0, TEXT_LENGTH_MAX),
      part: wordOfPart(part),
      count: all.reduce((sum, { count }) => sum + (count ?? 1), 0),
      isTolerated: account.allows(part),
    }),
  );

/** Enters the gaps among the obstacles into the account, if `path` promises to carry their parts. */
export function missAll(obstacles: readonly Obstacle[], path: Path, account: Account): void {
  for (const { part: word, text, count = 1 } of obstacles) {
    // The importer may be of a later version, which knows more parts.
    const part = PARTS.find((it) => wordOfPart(it) === word) ?? 'keys';
    if (word !== undefined && carriageOf(path, part) === 'carried')
      account.miss({ part, text, count });
  }
}

export const storedObstacles = (statuses: Statuses): Obstacle[] => obstaclesIn(marksOf(statuses));
