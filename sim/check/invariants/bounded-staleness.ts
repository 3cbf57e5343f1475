/**
 * linearizable, liveness: a replica reports the age of its state correctly.
 *
 * 1. The state is as fresh as a leader's message once it includes that message's commit index and
 *    an entry of that leader's term. Until then the leader may not know what is committed.
 * 2. The replica waits for one message at a time. If newer messages replaced it, the state would
 *    never become fresh under load.
 */
import type { Group } from '../../../src/node/group.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { violate } from '../online/violate.ts';

type Awaited = Group['freshness']['awaited'];

export class StalenessCheck {
  readonly #awaited = new WeakMap<Group, Awaited>();

  afterTurn({ config, groups }: NodeState): void {
    for (const group of groups) {
      const { awaited, currentAt } = group.freshness;
      const before = this.#awaited.get(group) ?? null;
      if (awaited === before) continue;
      this.#awaited.set(group, awaited);
      // After a pause or during a rebuild, the age of the state is unknown.
      if (before === null || currentAt === null) continue;
      if (currentAt < before.at) {
        violate(
          'liveness',
          `node ${config.id} awaits a newer commit index before reaching the last`,
        );
      }
      const { appliedIndex, appliedTerm } = group.store;
      if (appliedIndex >= before.index && appliedTerm >= before.term) continue;
      const message = `node ${config.id} reports a fresh state at ${appliedIndex} of term ${appliedTerm}`;
      violate('linearizable', `${message}, based on a message of term ${before.term}`);
    }
  }
}
