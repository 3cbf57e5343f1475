/** Reads what fills the store, page by page, while the tab is visible. */
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { ErrorBody } from '../../../src/operator/status/types.ts';
import { queryOf, type Survey, surveys } from '../../../src/operator/usage/survey.ts';
import type { Measure } from '../../../src/operator/usage/types.ts';
import { callJson, errorBodyOf } from '../api.ts';
import { untilVisible } from '../live.ts';

/** A large store then keeps its estimate, until the user asks for more. */
const READ_FOR_MS = 10_000;

interface Reading {
  readonly pages: AsyncGenerator<Survey>;
  survey: Survey | null;
  error: ErrorBody | null;
  /** When the last page came. */
  time: number;
  isRunning: boolean;
  stopAt: number;
}

interface Scope {
  readonly db: number | null;
  readonly prefix: string;
  /** Null: the user has chosen none. */
  readonly by: Measure | null;
}

/** `scope` is null while it is not known. A reading keeps the `usual` measure that it has started with. */
export function useSurvey(scope: Scope | null, usual: Measure) {
  const [restarts, setRestarts] = useState(0);
  const [, setChanges] = useState(0);
  const reading = useMemo((): Reading => {
    const by = scope?.by ?? usual;
    const pages = surveys((cursor) => callJson(`memory?${queryOf({ ...scope!, by }, cursor)}`), by);
    return { pages, survey: null, error: null, time: 0, isRunning: false, stopAt: 0 };
  }, [JSON.stringify(scope), restarts]);
  const render = (): void => setChanges((count) => count + 1);
  const stop = (): void => {
    reading.stopAt = 0;
  };
  const goOn = async (): Promise<void> => {
    Object.assign(reading, { isRunning: true, stopAt: Number.POSITIVE_INFINITY });
    render();
    await untilVisible();
    reading.stopAt = Math.min(reading.stopAt, performance.now() + READ_FOR_MS);
    try {
      while (reading.survey?.covered !== 1 && performance.now() < reading.stopAt) {
        Object.assign(reading, { survey: (await reading.pages.next()).value, time: Date.now() });
        render();
        await untilVisible();
      }
    } catch (failure) {
      reading.error = errorBodyOf(failure);
    }
    reading.isRunning = false;
    render();
  };
  useEffect(() => {
    if (scope !== null) void goOn();
    return stop;
  }, [reading]);
  const { survey, error, time, isRunning } = reading;
  const restart = (): void => setRestarts((count) => count + 1);
  return { survey, error, time, isRunning, stop, goOn, restart };
}
