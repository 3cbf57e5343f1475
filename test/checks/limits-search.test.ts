/** The quick checks of test/system/limits. Only the full list runs its known faults. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { mutate } from '../../sim/mutants/mutant.ts';
import { KNOWN_FAULTS } from '../system/limits/known-faults.ts';

test.each(KNOWN_FAULTS)('the edits of $id still fit the sources', (fault) => {
  for (const { file } of fault.edits) {
    const source = readFileSync(file, 'utf8');
    expect(mutate(fault, file, source)).not.toBe(source);
  }
});
