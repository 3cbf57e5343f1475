/** Injects the run's mutant into a worker of Vitest, before the worker loads its first test file. */
import { inject } from 'vitest';

declare module 'vitest' {
  interface ProvidedContext {
    /** The id of a mutant, or the empty string. */
    mutant: string;
  }
}

export const INJECTED = inject('mutant');

if (INJECTED !== '') {
  const { findMutant } = await import('../../sim/mutants/catalogue.ts');
  const { loadMutant } = await import('../../sim/cli/mutant-loader.ts');
  const mutant = findMutant(INJECTED);
  if (mutant === null) throw new RangeError(`no mutant is called ${INJECTED}`);
  loadMutant(mutant);
}
