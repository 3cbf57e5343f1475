/** Bugs of the switch-over between two clusters. */
import type { CheckerName } from '../../src/base/assert.ts';
import { type Edit, type Mutant, type MutantRow, newMutant } from './mutant.ts';

const edit = (name: string, find: string, replace: string): Edit => ({
  file:
    name === 'phases' ? 'src/core/features/follow/phases.ts' : `src/core/switch-over/${name}.ts`,
  find,
  replace,
});

/** Which of these fails first depends on whether a client has written in the gap. */
const SPLIT: readonly CheckerName[] = ['one-writer', 'moved-writes'];

const rows: readonly Omit<MutantRow, 'tier' | 'violates'>[] = [
  {
    id: 'MOVE1',
    also: SPLIT,
    note: 'A cut-over opens the target before it seals the source.',
    edits: [
      edit('cut-over', '  const sealing = {', '  yield* open(target, null);\n  const sealing = {'),
    ],
  },
  {
    id: 'MOVE2',
    also: SPLIT,
    note: 'A cut-over does not claim the seals, so a run that gives up or reopens can lift them.',
    edits: [
      edit('cut-over', "  yield* claim('source', seals);\n", ''),
      edit('cut-over', ' && it.count > 0', ''),
    ],
  },
  {
    id: 'MOVE3',
    also: SPLIT,
    note: 'A reopening leaves the target its attempt, so a cut-over that has claimed still opens it.',
    edits: [
      edit(
        'reopen',
        'yield* takeOver(state, judge);',
        "yield* read(state, 'target');\n  judge(target);",
      ),
    ],
  },
  {
    id: 'MOVE4',
    also: SPLIT,
    note: 'A cut-over does not wait for the writes between its first wait and the seal.',
    edits: [
      edit(
        'cut-over',
        'const seen = standbyOf(cluster, yield* catchUp(state));',
        "const seen = standbyOf(cluster, yield* read(state, 'target'));",
      ),
    ],
  },
  {
    id: 'MOVE5',
    also: SPLIT,
    note: 'A cut-over overlooks a promotion that has begun during its wait.',
    edits: [
      edit(
        'cut-over',
        'const seen = standbyOf(cluster, yield* catchUp(state));',
        'const seen = yield* catchUp(state);',
      ),
    ],
  },
  {
    id: 'MOVE6',
    also: SPLIT,
    note: 'A takeover has no condition, so a late one closes an empty group after the cut-over.',
    edits: [edit('target', "'TAKEOVER', () => words", "'BEGIN', () => [attempt]")],
  },
  {
    id: 'MOVE7',
    also: SPLIT,
    note: 'A seal does not name its standby, so a second standby opens or reopens the source.',
    edits: [edit('seals', 'newAttempt(state, successor[0]!.cluster)', "newAttempt(state, '')")],
  },
  {
    id: 'MOVE8',
    also: SPLIT,
    note: 'A promotion takes a source for lost during an election.',
    edits: [edit('promote', 'const isLast = state.now >= endAt;', 'const isLast = true;')],
  },
  {
    id: 'MOVE9',
    also: ['fencing-tokens'],
    note: 'A promotion does not raise revisions above those of the writes that never arrived.',
    edits: [edit('promote', 'return highest + REVISION_MARGIN;', 'return 0;')],
  },
  {
    id: 'MOVE10',
    also: ['standby-prefix'],
    note: 'An importer takes over from a promotion that has ended some leases.',
    edits: [edit('target', '    demandNoPromotion(before);\n', '')],
  },
  {
    id: 'MOVE11',
    also: SPLIT,
    note: 'Going back saves the old site before it seals it.',
    edits: [
      edit('go-back', "  yield* ask({ kind: 'save' });\n", ''),
      edit(
        'go-back',
        '  const sealing = {',
        "  yield* ask({ kind: 'save' });\n  const sealing = {",
      ),
    ],
  },
  {
    id: 'MOVE12',
    also: SPLIT,
    note: 'UNSEAL ignores the claims that have come since its sender looked.',
    edits: [edit('phases', '    if (count !== claims) return out.error(CLAIMED);\n', '')],
  },
  {
    id: 'MOVE13',
    also: SPLIT,
    note: 'A cut-over compares only offsets, so it opens a standby of a history that the source has lost.',
    edits: [edit('target', 'yield* demandSameHistory(statuses, tips);', 'void demandSameHistory;')],
  },
  {
    id: 'MOVE14',
    also: ['standby-prefix', 'moved-writes'],
    note: 'An entry is known by its index and term, which a cluster that was put back uses again.',
    edits: [
      {
        file: 'src/core/lineage.ts',
        find: 'if (hasOtherTerm || hasOtherTime)',
        replace: 'if (hasOtherTerm)',
      },
    ],
  },
  {
    id: 'MOVE15',
    also: ['moved-writes'],
    note: 'Going back trusts the revisions of a site that has another history, and saves too little.',
    edits: [edit('history', "  if (verdict !== 'same') return NO_REVISIONS;\n", '')],
  },
];

export const MOVE_MUTANTS: readonly Mutant[] = rows.map((row) =>
  newMutant({ ...row, tier: 1, violates: [] }, 'moves'),
);
