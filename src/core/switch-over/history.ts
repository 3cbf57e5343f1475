/** Whether a source cluster still has the history that its standby has copied (ADR 0076). */
import { type Evidence, type Verdict, verdictOn } from '../lineage.ts';
import type { GroupFacts, Mark, Marks } from './marks.ts';

type Groups = readonly { readonly marks: Marks }[];

/** What a group of the source tells of the entry that a mark names. */
export interface HistoryAnswer {
  /** It is null if the group's log ends before that entry. */
  readonly evidence: Evidence | null;
  /** How far the group's log time is ahead of its clocks. */
  readonly clockOffset: number;
}

export type Revisions = Pick<GroupFacts, 'revision' | 'etcdRevision'>;

export const NO_REVISIONS: Revisions = { revision: 0, etcdRevision: 0 };

/** The last entry of which the standby has any effect. A round that is not whole is half an index lower. */
export const entryOf = ({ offset }: Mark): number => Math.ceil(offset);

export const hasDiverged = ({ facts }: Mark): boolean => facts?.hasDiverged === true;

/**
 * Returns the distinct marks of a source cluster. Usually a group's highest implies the others. But an
 * importer that could not compare the histories may have updated only some groups of the standby.
 */
export function marksToCheck(groups: Groups): Mark[] {
  const all = groups.flatMap(({ marks }) => [...marks.values()]);
  const ofCluster = all.filter(({ facts }) => facts !== undefined);
  return [...new Map(ofCluster.map((mark) => [JSON.stringify(mark), mark])).values()];
}

/** A mismatch that an importer has recorded stands until the source proves that it has the entry. */
export function verdictOnMark(mark: Mark, { evidence, clockOffset }: HistoryAnswer): Verdict {
  const { term = null, stamp, time } = mark.facts!;
  // An earlier version has stored only the time by the clocks.
  const kept = { term, earliest: stamp ?? time, latest: stamp ?? time + clockOffset };
  const verdict = verdictOn(kept, evidence);
  return verdict === 'unknown' && hasDiverged(mark) ? 'other' : verdict;
}

/** Returns the least favourable verdict on the marks of each group of the source, by `Mark.source`. */
export function verdictsOn(
  marks: readonly Mark[],
  histories: readonly HistoryAnswer[],
): Map<string, Verdict> {
  const verdicts = new Map<string, Verdict>();
  for (const [at, mark] of marks.entries()) {
    const verdict = verdictOnMark(mark, histories[at]!);
    const isWorse = verdict === 'other' || (verdicts.get(mark.source) ?? 'same') === 'same';
    if (isWorse) verdicts.set(mark.source, verdict);
  }
  return verdicts;
}

/**
 * Returns the revisions up to which an opened standby has every write of one group of its former source.
 * Another history gives the same revisions to other writes, so they count only if it is the same one.
 */
export function sharedRevisions(active: Groups, source: string, verdict: Verdict): Revisions {
  if (verdict !== 'same') return NO_REVISIONS;
  const stored = active.map(({ marks }) => marks.get(source)?.facts);
  return {
    revision: Math.min(...stored.map((it) => (it?.whole ?? it ?? NO_REVISIONS).revision)),
    etcdRevision: (stored[0] ?? NO_REVISIONS).etcdRevision,
  };
}
