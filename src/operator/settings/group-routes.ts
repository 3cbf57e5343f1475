/** /api/v1/groups, and what a change of settings needs from a cluster of several groups. */

import { setTimeout as sleep } from 'node:timers/promises';
import { type Failure, failure } from '../../base/errors.ts';
import { wordsToSet } from '../../core/features/settings/public.ts';
import { isNamedKey, isSameValue } from '../../core/named-settings.ts';
import { isCommitHeld } from '../../core/raft/commit.ts';
import { valuesIn } from '../../core/setting-stores.ts';
import type { Assignment } from '../../core/setting-table.ts';
import { type SettingChange, settingValue } from '../../core/settings.ts';
import type { Settings } from '../../core/types.ts';
import { storesOf } from '../../node/directory/topology.ts';
import { type Group, isLeading } from '../../node/group.ts';
import type { SettingFacts } from '../facts.ts';
import { GROUPS_PATH } from '../groups/types.ts';
import { groupsView } from '../groups/view.ts';
import { type Answer, errorBody, json } from '../http/answer.ts';
import type { Caller } from '../http/callers.ts';
import type { LocalConnectors } from '../http/connectors.ts';
import type { Members } from '../http/members.ts';
import { FIGURES, type Route } from '../http/route.ts';
import { sendChanges } from './setting-route.ts';

const SETTINGS_PATH = '/api/v1/peer/settings';
const LOOK_EVERY_MS = 50;

/** The settings in force in each group that a node leads. */
interface LedSettings {
  readonly groups: readonly { readonly id: number; readonly settings: Settings }[];
}

/** Null: they are changing. A durability mode is in force once it covers all acknowledged writes. */
export function settingsInForce({ raft, store: { settings } }: Group): Settings | null {
  return raft.durability === settings?.durability && isCommitHeld(raft) ? settings : null;
}

export const includesChanges = (settings: Settings, changes: readonly SettingChange[]): boolean =>
  changes.every(({ name, value }) =>
    isSameValue(isNamedKey(name) ? settings.named[name] : settingValue(settings, name), value),
  );

export class GroupRoutes {
  readonly #node: SettingFacts;
  readonly #members: Members;
  readonly #connectors: LocalConnectors;

  constructor(node: SettingFacts, members: Members, connectors: LocalConnectors) {
    this.#node = node;
    this.#members = members;
    this.#connectors = connectors;
  }

  routes(): Route[] {
    return [
      { ...FIGURES, path: GROUPS_PATH, answer: () => this.#list() },
      { ...FIGURES, path: SETTINGS_PATH, answer: () => json(200, this.#ledSettings()) },
    ];
  }

  /** Sends the caller's own commands. Null: the changes are in force on this node. */
  async setInCatalog(changes: readonly Assignment[], caller: Caller): Promise<Failure | null> {
    const failed = await sendChanges(this.#connectors, caller, changes.map(wordsToSet));
    if (failed !== null) return failed;
    const isApplied = await this.#within(async () => {
      const stores = storesOf(this.#node);
      return (
        stores !== null && changes.every(([{ key }, value]) => valuesIn(stores)[key] === value)
      );
    });
    return isApplied ? null : failure('UNCERTAIN', 'the change is not known to be in force');
  }

  /** Returns the groups with keys whose leaders have not copied the changes in time. */
  async untilCopied(changes: readonly SettingChange[]): Promise<number[]> {
    const left = new Set(this.#node.routes.slice(1).map(({ id }): number => id));
    await this.#within(async () => {
      const others = (await this.#members.askPeers(
        SETTINGS_PATH,
      )) as (Partial<LedSettings> | null)[];
      for (const { id, settings } of [this.#ledSettings(), ...others].flatMap(
        (it) => it?.groups ?? [],
      )) {
        if (settings.clusterId === this.#node.cluster && includesChanges(settings, changes))
          left.delete(id);
      }
      return left.size === 0;
    });
    return [...left];
  }

  /** A node that is not a member names the members, so that the caller can ask one of them. */
  #list(): Answer {
    const view = this.#node.roster.standing === 'removed' ? null : groupsView(this.#node);
    if (view !== null) return json(200, view);
    const addresses = this.#members.peers.map(({ address }) => address);
    return json(503, { ...errorBody('UNAVAILABLE', 'this node knows no groups'), addresses });
  }

  #ledSettings(): LedSettings {
    const groups = this.#node.groups.filter(isLeading).flatMap((group) => {
      const settings = settingsInForce(group);
      return settings === null ? [] : [{ id: group.id, settings }];
    });
    return { groups };
  }

  async #within(isReached: () => Promise<boolean>): Promise<boolean> {
    const giveUpAt = performance.now() + this.#node.config.requestTimeoutMs;
    while (!(await isReached())) {
      if (performance.now() > giveUpAt) return false;
      await sleep(LOOK_EVERY_MS);
    }
    return true;
  }
}
