/**
 * Gives a standby the source's settings that have `standby` in their row.
 * Where the source has always had the default, the standby keeps its own value.
 */
import { AccessError } from '../../client/access.ts';
import { wordsToSet } from '../../core/commands/settings/general.ts';
import { isSameValue } from '../../core/named-settings.ts';
import {
  type Assignment,
  SETTING_TABLE,
  type Setting,
  type SettingValue,
  settingText,
} from '../../core/setting-table.ts';
import type { StoreState } from '../../core/store/state.ts';
import { isPassing, TransferFailure } from '../../transfer/failure.ts';
import type { Fence } from '../../transfer/follow/fence.ts';
import { unusualSettingsOf } from '../contents.ts';

export const assignmentText = ([setting, value]: Assignment): string =>
  `${setting.name} ${settingText(setting, value)}`;

export class MirroredSettings {
  readonly #sent = new Map<Setting, SettingValue>();
  readonly #fence: Fence;
  readonly #note: (topic: string, text: string) => void;

  constructor(fence: Fence, note: (topic: string, text: string) => void) {
    this.#fence = fence;
    this.#note = note;
  }

  /** Sends what has changed in `state`, the source's group 0, since the last call. */
  async update(state: StoreState): Promise<void> {
    const unusual = new Map(unusualSettingsOf(state));
    for (const setting of SETTING_TABLE.filter(({ standby }) => standby)) {
      const value = unusual.get(setting) ?? (setting.usual as SettingValue);
      if (isSameValue(value, this.#sent.get(setting) ?? setting.usual)) continue;
      await this.#send([setting, value]);
      this.#sent.set(setting, value);
    }
  }

  /** A refused setting is no reason to stop following the keys. */
  async #send(assignment: Assignment): Promise<void> {
    try {
      await this.#fence.demand(wordsToSet(assignment).map((word) => Buffer.from(word)));
    } catch (error) {
      if (isPassing(error) || !(error instanceof TransferFailure || error instanceof AccessError))
        throw error;
      const text = `the setting ${assignmentText(assignment)} stays behind. The standby needs feature level 6 for it, and the right to run CONFIG SET`;
      this.#note(text, text);
    }
  }
}
