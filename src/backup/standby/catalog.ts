/** Gives a standby the users of its source, and the revoked certificates. */
import type { StoreState } from '../../core/engine/state.ts';
import { mayHaveChanged } from '../../core/features/holding.ts';
import { CATALOG, CATALOG_GROUP } from '../../core/types.ts';
import { revocationsOf, usersInForce } from '../contents.ts';
import { usersToSet } from '../restore/users.ts';
import type { MirroredPart, Mirroring } from './mirror.ts';
import { awaitingIn, followUsers, sendRevocation, usersIn } from './users.ts';

/** users.ts has the rules. The source's users never let anonymous clients into a closed standby. */
export function mirroredUsers(
  state: StoreState,
  { sink, account, admit }: Mirroring,
): MirroredPart {
  const { fence } = sink;
  let all: readonly string[] = [];
  let lines: string[] = [];
  let revoked = new Set<string>();
  let sent: string | null = null;
  return {
    async prepare(step) {
      if (!mayHaveChanged(step, CATALOG)) return;
      const isFirst = step.kind !== 'round';
      const before = step.kind === 'catch-up' ? ((await awaitingIn(fence)) ?? []) : lines;
      if (isFirst || usersInForce(state).join() !== all.join()) {
        all = usersInForce(state);
        await admit(state);
        await followUsers(sink, { before, after: all }, account.progress);
        lines = usersToSet(await usersIn(fence), all);
      }
      const revocations = revocationsOf(state);
      for (const it of revocations)
        if (!revoked.has(it.digest)) await sendRevocation(fence, it, account.progress);
      revoked = new Set(revocations.map(({ digest }) => digest));
    },
    *writes(step) {
      if (!mayHaveChanged(step, CATALOG) || sent === lines.join('\n')) return;
      sent = lines.join('\n');
      yield [CATALOG_GROUP, 0, ['FOLLOW', 'USERS', sent]];
    },
  };
}
