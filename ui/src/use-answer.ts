/** The answer of a route, for as long as a component shows it. A hidden tab asks nothing. */
import { useEffect, useState } from 'preact/hooks';
import type { ErrorBody } from '../../src/operator/status/types.ts';
import { callJson, errorBodyOf } from './api.ts';
import { HOME_URL, untilVisible } from './live.ts';

/** Asking again would only add refusals to the nodes' logs. */
const FINAL = ['FORBIDDEN', 'HTTP_FORBIDDEN', 'MALFORMED'];

interface Answered<Body> {
  readonly path: string | null;
  /** The last good answer. Null: there was none yet. */
  readonly body: Body | null;
  readonly error: ErrorBody | null;
  /** The number of reloads before this answer was asked for. Null: there was no answer yet. */
  readonly reloads: number | null;
}

/** `path` null: it does not ask. `everyMs` null: it asks once, and again after `reload`. */
export function useAnswer<Body>(path: string | null, everyMs: number | null, url = HOME_URL) {
  const nothing: Answered<Body> = { path, body: null, error: null, reloads: null };
  const [answered, setAnswered] = useState(nothing);
  const [reloads, setReloads] = useState(0);
  useEffect(() => {
    if (path === null) return;
    let isWanted = true;
    const ask = async (): Promise<void> => {
      await untilVisible();
      if (!isWanted) return;
      try {
        const body = await callJson<Body>(path, { url });
        if (isWanted) setAnswered({ path, body, error: null, reloads });
      } catch (failure) {
        const error = errorBodyOf(failure);
        if (isWanted)
          setAnswered((old) => ({ ...(old.path === path ? old : nothing), error, reloads }));
        if (FINAL.includes(error.code)) return;
      }
      if (everyMs !== null) setTimeout(ask, everyMs);
    };
    void ask();
    return () => {
      isWanted = false;
    };
  }, [path, everyMs, url, reloads]);
  const { body, error, reloads: answeredReloads } = answered.path === path ? answered : nothing;
  const isPending = answeredReloads !== reloads;
  return { body, error, isPending, reload: () => setReloads((count) => count + 1) };
}
