/**
 * From 8.2 on, Redis may trim a stream without telling its replicas exactly what it has removed
 * (docs/reference/data-types.md#what-a-copy-keeps). No count of keys shows that, so a cut-over
 * compares the streams.
 */
import { EXIT } from '../../base/exit.ts';
import { AccessError } from '../../client/access.ts';
import { countText, type Progress } from '../../terminal/progress.ts';
import { TransferFailure } from '../failure.ts';
import type { Comparison } from '../follow/compare.ts';
import type { RedisOrigin } from './origin.ts';
import { infoIn } from './survey.ts';

async function mayHideTrims(origin: RedisOrigin): Promise<boolean> {
  for (const { address } of await origin.masters()) {
    const [info] = await origin.using(address, (source) => source.ask([['INFO', 'server']]));
    const [major, minor] = (infoIn(info!).get('redis_version') ?? '0.0').split('.').map(Number);
    if (major! > 8 || (major === 8 && minor! >= 2)) return true;
  }
  return false;
}

export async function demandSameStreams(
  origin: RedisOrigin,
  comparison: Comparison,
  progress: Progress,
): Promise<void> {
  if (!(await mayHideTrims(origin))) return;
  // A user with the rights that earlier releases asked for can still move.
  await comparison.runOnStreams().catch((error: Error) => {
    if (!(error instanceof AccessError || /\bNOPERM\b/.test(error.message))) throw error;
    progress.say(
      `warning: the streams were not compared, and may differ if Redis trims with ACKED or DELREF: ${error.message}`,
    );
  });
  if (comparison.differing === 0) return;
  throw new TransferFailure(
    EXIT.ERROR,
    `no cut-over: the two sides differ in ${countText(comparison.differing, 'stream')}, as they can after a trim with ACKED or DELREF. ` +
      'Keep the writers stopped, run --cut-over --force, and copy each listed stream by a plain import with --match.',
  );
}
