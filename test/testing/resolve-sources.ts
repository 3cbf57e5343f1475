/**
 * Resolves the imports between our own sources ahead of Vitest's hook.
 *
 * That hook sends each import to the main process, which takes more time than the loading itself.
 * Only the watch mode needs to know the imports.
 */
import { registerHooks } from 'node:module';

const RELATIVE_SOURCE = /^\.\.?\/.*\.ts$/;
const { VITEST_MODE } = process.env;

if (VITEST_MODE === 'RUN') {
  registerHooks({
    resolve: (specifier, context, nextResolve) =>
      RELATIVE_SOURCE.test(specifier)
        ? {
            url: new URL(specifier, context.parentURL).href,
            format: 'module-typescript',
            shortCircuit: true,
          }
        : nextResolve(specifier, context),
  });
}
