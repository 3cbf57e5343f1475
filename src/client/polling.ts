/** The pauses of a tool that asks a node again and again whether something has ended. */
import { setTimeout as sleep } from 'node:timers/promises';

const PAUSE_MS_MIN = 10;

/** Each pause is a tenth of the wait so far, so a short wait ends soon and a long one asks rarely. */
export function growingPauses(pauseMsMax: number): () => Promise<void> {
  const startedAt = performance.now();
  return () => sleep(Math.min(pauseMsMax, PAUSE_MS_MIN + (performance.now() - startedAt) / 10));
}
