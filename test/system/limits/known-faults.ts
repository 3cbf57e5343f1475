/**
 * Faults that a release has had, as edits that take their fixes out again. The search must find each
 * with its recorded seed, which the check `limits-recall` tests.
 *
 * A seed moves when the draws change. Then this command finds another one:
 * `APEX_TEST_LEVEL=6 APEX_TEST_WITHOUT=NAME npm run check -- limits --full --seconds 3600`.
 */
import { loadMutant } from '../../../sim/cli/mutant-loader.ts';
import type { Edit } from '../../../sim/mutants/mutant.ts';

export interface KnownFault {
  readonly id: string;
  readonly seed: number;
  /** The search's output must match this. */
  readonly finding: RegExp;
  readonly edits: readonly Edit[];
}

/** The seeds draw no level above this released one, so later levels and their commands do not move them. */
export const RECORDED_LEVEL = 6;

export const KNOWN_FAULTS: readonly KnownFault[] = [
  {
    id: 'long-key-stops-node',
    seed: 46,
    finding: /APPLY_FAILED/,
    edits: [
      {
        file: 'src/core/engine/transactions/run.ts',
        find: 'draft.mayBeOversized && hasOversizedRecord(draft)',
        replace: 'false',
      },
    ],
  },
  {
    id: 'script-exhausts-heap',
    seed: 641,
    finding: /the node ran out of its heap/,
    edits: [
      {
        file: 'src/core/engine/transactions/draft.ts',
        find: 'this.packed ??= new PackedBytes()',
        replace: 'this.packed = null',
      },
      // Node chooses this heap by itself in a container of 1 GiB.
      {
        file: 'test/system/limits/subject.ts',
        find: 'HEAP_BYTES_MIN = 1024 * MIB',
        replace: 'HEAP_BYTES_MIN = 512 * MIB',
      },
    ],
  },
  {
    id: 'long-key-stays',
    seed: 88,
    finding: /DEL .* was refused: .*KEY_TOO_LARGE/,
    edits: [
      {
        file: 'src/core/commands/long-keys.ts',
        find: 'level >= SINCE.storedLongKeys &&',
        replace: 'false &&',
      },
    ],
  },
  {
    id: 'long-key-blocks-restore',
    seed: 88,
    finding: /KEY_TOO_LARGE.*during the restore/s,
    edits: [
      { file: 'src/backup/long-keys.ts', find: 'key.length > KEY_BYTES_MAX', replace: 'false' },
    ],
  },
];

/** It must be called before the edited modules load. Null takes nothing out. */
export function takeOut(id: string | null): void {
  if (id === null) return;
  const fault = KNOWN_FAULTS.find((it) => it.id === id);
  if (fault === undefined)
    throw new Error(`The known faults are ${KNOWN_FAULTS.map((it) => it.id).join(', ')}.`);
  loadMutant(fault);
}
