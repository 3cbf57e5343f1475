/**
 * Gives a standby the source's settings that have `standby` in their row.
 *
 * Where the source has the default when the importer starts, the standby keeps its value, and a note
 * names it. The importer cannot tell whether an operator or an earlier importer has set that value.
 */
import { AccessError } from '../../client/access.ts';
import { wordsToGet, wordsToSet } from '../../core/commands/settings/general.ts';
import { isSameValue } from '../../core/named-settings.ts';
import { type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import { plainText } from '../../core/setting-kinds.ts';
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
      const sent = this.#sent.get(setting);
      if (sent === undefined && !unusual.has(setting)) await this.#compare([setting, value]);
      else if (!isSameValue(value, sent ?? setting.usual)) await this.#send([setting, value]);
      this.#sent.set(setting, value);
    }
  }

  async #compare([setting, value]: Assignment): Promise<void> {
    const reply = await this.#ask(wordsToGet(setting));
    if (reply === null || textOf(reply) === plainText(value)) return;
    const text = `the standby keeps its own ${setting.name}, although the source has the default. Change it with \`kv config set\` if they should agree`;
    this.#note(text, text);
  }

  async #send(assignment: Assignment): Promise<void> {
    if ((await this.#ask(wordsToSet(assignment))) !== null) return;
    const text = `the setting ${assignmentText(assignment)} stays behind. The standby needs feature level 6 for it, and the right to run CONFIG SET`;
    this.#note(text, text);
  }

  /** Null: the standby refuses the command, which is no reason to stop following the keys. */
  async #ask(words: readonly string[]): Promise<RespReply | null> {
    try {
      return await this.#fence.demand(words.map((word) => Buffer.from(word)));
    } catch (error) {
      if (isPassing(error) || !(error instanceof TransferFailure || error instanceof AccessError))
        throw error;
      return null;
    }
  }
}
