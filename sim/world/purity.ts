/**
 * Enforces the purity rules at run time: isolates a simulated run from its host.
 *
 * 1. During a run, randomness, timers and other sources of nondeterminism throw an error that names
 *    them. Dates show virtual time.
 * 2. The guards are installed once, before the first run, and are inactive between runs. Replacing
 *    a global each time would make the engine discard its optimized code.
 */
import { InvariantViolation } from '../../src/base/assert.ts';

/** Node and browser globals that a deterministic run must not use. */
const FORBIDDEN = [
  'setTimeout',
  'setInterval',
  'setImmediate',
  'requestAnimationFrame',
  'queueMicrotask',
  'fetch',
  'crypto',
  'performance',
] as const;

/** Returns the current run's time in milliseconds since 1970. Null between runs. */
let virtualNow: (() => number) | null = null;
let isInstalled = false;

/** Calls `run` with the guards active, and restores them even if it throws. */
export function withPurityGuards<Result>(nowMs: () => number, run: () => Result): Result {
  if (!isInstalled) install();
  isInstalled = true;
  const before = virtualNow;
  virtualNow = nowMs;
  try {
    return run();
  } finally {
    virtualNow = before;
  }
}

function install(): void {
  for (const name of FORBIDDEN) guard(name);
  const { random } = Math;
  Math.random = () => {
    assertOutsideRun('Math.random');
    return random();
  };
  globalThis.Date = eitherDate(Date);
}

function assertOutsideRun(name: string): void {
  if (virtualNow === null) return;
  throw new InvariantViolation('internal', `${name} was used in a simulated run`);
}

function guard(name: string): void {
  const original = Object.getOwnPropertyDescriptor(globalThis, name);
  if (original?.configurable !== true) return;
  let held = original;
  Object.defineProperty(globalThis, name, {
    configurable: true,
    enumerable: original.enumerable === true,
    get: () => {
      assertOutsideRun(name);
      return held.get === undefined ? held.value : held.get.call(globalThis);
    },
    // Keep the global assignable, because tests install fake timers.
    set: (value: unknown) => {
      held = { value };
    },
  });
}

/** During a run, `new Date()` and `Date.now()` show virtual time. The rest of Date is unchanged. */
function eitherDate(real: DateConstructor): DateConstructor {
  const now = (): number => (virtualNow ?? real.now)();
  return new Proxy(real, {
    construct: (target, given, made) =>
      given.length === 0 ? new target(now()) : Reflect.construct(target, given, made),
    apply: (target) => new target(now()).toString(),
    get: (target, name) => (name === 'now' ? now : Reflect.get(target, name)),
  });
}
