/** Vitest runs this before each test file of a shared worker. */
import { afterAll, inject, vi } from 'vitest';
import './resolve-sources.ts';
import { INJECTED } from './mutant.ts';

if (inject('mutant') !== INJECTED) throw new Error('the worker has the mutant of an earlier run');

/** A command of `kv` that runs in this process leaves its listeners, as it expects to exit. */
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGUSR1'] as const;
const kept = new Set(SIGNALS.flatMap((signal) => process.listeners(signal)));

// The next file gets the process as this one got it. Vitest restores the spies itself.
afterAll(() => {
  vi.unstubAllEnvs();
  vi.useRealTimers();
  process.exitCode = undefined;
  for (const signal of SIGNALS) {
    for (const listener of process.listeners(signal)) {
      if (!kept.has(listener)) process.off(signal, listener);
    }
  }
});
