/** Reads and compares the small parts of a cluster: its settings, indexes and functions. */
import { decodeUtf8 } from '../../base/text.ts';
import { wordsToGet } from '../../core/commands/settings/general.ts';
import { isSameValue } from '../../core/named-settings.ts';
import { type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import {
  type Assignment,
  type Setting,
  type SettingValue,
  settingText,
} from '../../core/setting-table.ts';

/** Sends one command. Returns its reply, or null if the cluster has refused it. */
export type Ask = (words: string[]) => Promise<RespReply | null>;

/** Returns the items by their names, or null if the cluster has refused to list them. */
export type Listing = (ask: Ask) => Promise<Map<string, string> | null>;

/** A name is the database, a space and the prefix. */
export const indexesIn: Listing = async (ask) => {
  const reply = await ask(['INDEX', 'LIST']);
  return (
    reply &&
    new Map(reply.items.map(({ items }) => [`${textOf(items[3]!)} ${textOf(items[1]!)}`, '']))
  );
};

export const librariesIn: Listing = async (ask) => {
  const reply = await ask(['FUNCTION', 'LIST', 'WITHCODE']);
  return (
    reply && new Map(reply.items.map(({ items }) => [textOf(items[1]!)!, textOf(items.at(-1)!)!]))
  );
};

/**
 * Reads these settings, and leaves out those that the cluster does not tell, which below feature
 * level 6 is most.
 */
export async function settingsIn(ask: Ask, settings: readonly Setting[]): Promise<Assignment[]> {
  const found: Assignment[] = [];
  for (const setting of settings) {
    const bytes = (await ask(wordsToGet(setting)))?.value;
    const value = bytes ? setting.kind.read(decodeUtf8(bytes, 0, bytes.length)) : null;
    if (value !== null) found.push([setting, value as SettingValue]);
  }
  return found;
}

/** The note on those of the source's settings that the target lacks, or null. */
export async function settingsNote(
  wanted: readonly Assignment[],
  target: Ask,
): Promise<string | null> {
  const held = new Map(
    await settingsIn(
      target,
      wanted.map(([setting]) => setting),
    ),
  );
  const texts = wanted.flatMap(([setting, value]) => {
    const own = held.get(setting);
    if (setting.key === 'clusterName' || isSameValue(value, own ?? setting.usual)) return [];
    const [there, here] = [value, own].map((it) =>
      it === undefined ? 'unknown' : settingText(setting, it) || 'none',
    );
    return [`${setting.name} (${there} in the source, ${here} in the target)`];
  });
  return texts.length === 0
    ? null
    : `note: these settings differ: ${texts.join(', ')}. See \`kv config\``;
}
