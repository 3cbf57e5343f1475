/** Tells the guard of open copies (transfer/safety/open-copy.ts) what a source cluster shows without a login. */
import { DEFAULT_USER, nameIn } from '../../core/access/record.ts';
import type { StoreState } from '../../core/engine/state.ts';
import type { Progress } from '../../terminal/progress.ts';
import { isPassing, TransferFailure } from '../../transfer/failure.ts';
import type { Fence } from '../../transfer/follow/fence.ts';
import { CLOSED, type Reached, sightOfCluster } from '../../transfer/safety/exposure.ts';
import type { CopyGuard, Guarded } from '../../transfer/safety/open-copy.ts';
import { clusterDoor, type Door, securityOf } from '../../transfer/safety/secured-sources.ts';
import { adviceAt, namesOf } from '../../transfer/switch-over/advice.ts';
import { usersInForce } from '../contents.ts';
import type { ClusterOrigin } from './origin.ts';
import { awaitingIn, usersIn } from './users.ts';

/** `state` is that of the source's group 0. */
export const guardedCluster = (origin: ClusterOrigin, state: StoreState): Promise<Guarded> =>
  origin.source.security(origin.name, usersInForce(state));

/** For a step that has no snapshot. It needs an admin at the source. */
export async function doorOfCluster(reached: Reached, source: Fence): Promise<Door> {
  const refusesStrangers = async () => (await sightOfCluster(reached)) === 'certificate';
  return clusterDoor({ ...reached, name: source.name }, await usersIn(source), refusesStrangers);
}

/**
 * Closes the standby of a source that has refused the importer, if it refuses strangers too. The
 * source's present users cannot be read, so the standby gets those that it last heard of. The source's
 * refusal stays the command's error.
 */
export async function protectStandby(
  source: Reached,
  { fence, guard }: { readonly fence: Fence; readonly guard: CopyGuard },
  progress: Progress,
): Promise<void> {
  try {
    if (guard.isSettled || !['some', 'none'].includes(await sightOfCluster(source))) return;
    const users = ((await awaitingIn(fence)) ?? []).filter((it) => nameIn(it) !== DEFAULT_USER);
    await guard.protectCopy({ name: namesOf(source).name, exposure: CLOSED, users });
  } catch (error) {
    if (!(error instanceof TransferFailure)) throw error;
    const start = isPassing(error)
      ? `warning: ${fence.name} may be more open than its source`
      : 'note';
    progress.say(`${start}: ${error.message}`);
  }
}

/** Tells the operator of a site that has gone back if its importer would refuse it. */
export async function adviseLogin(active: Door, guard: CopyGuard, progress: Progress) {
  const source = await securityOf(active);
  if (!(await guard.isMoreOpenThan(source)) || (await guard.hasLogin())) return;
  const cause = `${active.name} needs a ${source.needsCertificate ? 'certificate' : 'login'}, so its standby must need one too`;
  const steps = 'first run `kv user add admin --admin`, and give the importer that login';
  progress.say(`note: ${cause}: ${adviceAt(namesOf(guard.target), steps)}`);
}
