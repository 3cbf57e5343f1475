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

export class FreshCheck {
  readonly #awaited = new WeakMap<Group, Awaited>();

  /** At the end of a turn. */
  afterTurn({ config, groups }: NodeState): void {
    for (const group of groups) {
      const { awaited, currentAt } = group.freshness;
      const before = this.#awaited.get(group) ?? null;
      if (awaited === before) continue;
      this.#awaited.set(group, awaited);
      // Whoever has slept, or rebuilds its state, knows nothing of its age.
      if (before === null || currentAt === null) continue;
      if (currentAt < before.at) {
        violate('liveness', `node ${config.id} waits for newer news before it has the last`);
      }
      const { appliedIndex, appliedTerm } = group.store;
      if (appliedIndex >= before.index && appliedTerm >= before.term) continue;
      const message = `node ${config.id} calls its state new at ${appliedIndex} of term ${appliedTerm}`;
      violate('linearizable', `${message}, by the word of term ${before.term}`);
    }
  }
}
