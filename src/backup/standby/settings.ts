/**
 * Makes a standby behave like its source (ADR 0076). The column `standby` of setting-table.ts decides
 * about each setting.
 *
 * 1. The importer copies a setting when the source changes it. At its start it copies those that the
 *    source has changed from their defaults, or since the stored position. The source's own former source
 *    gets them all.
 * 2. The position has the source's settings, so a promotion can compare them without the source.
 * 3. A switch-over compares the two clusters themselves, so it also sees what an operator has changed at
 *    the standby, and what the standby has refused.
 */
import { EXIT } from '../../base/exit.ts';
import { decodeUtf8, encodeUtf8 } from '../../base/text.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { followRecordOf } from '../../core/features/follow/public.ts';
import { wordsToSet } from '../../core/features/settings/public.ts';
import { isSameValue } from '../../core/named-settings.ts';
import { plainText } from '../../core/setting-kinds.ts';
import { isInGroups } from '../../core/setting-stores.ts';
import {
  type Assignment,
  isCopied,
  SETTING_TABLE,
  type SettingValue,
  type SettingValues,
  valuesFrom,
} from '../../core/setting-table.ts';
import { type Marks, marksIn, type StoredSettings } from '../../core/switch-over/marks.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import type { Progress } from '../../terminal/progress.ts';
import { Overtaken, TransferFailure } from '../../transfer/failure.ts';
import type { Fence } from '../../transfer/follow/fence.ts';
import {
  areComplete,
  askingThrough,
  differencesOf,
  settingsIn,
  settingsNotes,
  weaknessText,
} from '../../transfer/follow/settings.ts';
import type { CommandSink } from '../../transfer/follow/sink.ts';
import { settingsOf } from '../contents.ts';
import type { MirroredPart, Mirroring } from './mirror.ts';

/** Returns a function that gives the replica's settings for its mark (rule 2). Every round calls it. */
export function storedSettingsOf(state: StoreState): () => StoredSettings {
  let [settings, catalogChanges] = [state.settings, -1];
  let stored: StoredSettings = {};
  return () => {
    if (settings === state.settings && catalogChanges === state.catalogChanges) return stored;
    ({ settings, catalogChanges } = state);
    const unusual = settingsOf(state).filter(([{ usual }, value]) => !isSameValue(value, usual));
    stored = Object.fromEntries(
      unusual.map(([{ name }, value]) => [name, latin1(encodeUtf8(plainText(value)))]),
    );
    return stored;
  };
}

/** Returns the source's settings at the position, or null if no importer has stored them. */
function sourceSettingsIn(marks: Marks): SettingValues | null {
  const stored = marks.get(`${CATALOG_GROUP}`)?.facts?.settings;
  if (stored === undefined) return null;
  const hasPlacement = 'groups' in stored;
  const assignments = SETTING_TABLE.flatMap((setting): Assignment[] => {
    const text = stored[setting.name];
    const value =
      text === undefined
        ? setting.usual
        : setting.kind.read(decodeUtf8(latin1Bytes(text), 0, text.length));
    const exists = value !== null && (hasPlacement || setting.store !== 'placement');
    return exists ? [[setting, value as SettingValue]] : [];
  });
  return valuesFrom(assignments);
}

/** Copies the settings (rule 1), and names those that differ afterwards. */
export function mirroredSettings(state: StoreState, shared: Mirroring): MirroredPart {
  const { sink, account, seenSettings: seen } = shared;
  const earlier = sourceSettingsIn(sink.stored[CATALOG_GROUP]!.marks) ?? {};
  const formerSource = marksIn(followRecordOf(state).position).get(`${CATALOG_GROUP}`)?.history;
  const isWayBack = formerSource === sink.cluster;
  // Where the source has always had the default, a value at a new standby is its operator's choice.
  const isDue = ([setting, value]: Assignment): boolean =>
    seen.has(setting) ||
    isWayBack ||
    [setting.usual, earlier[setting.key] ?? value].some((it) => !isSameValue(value, it));
  const present = storedSettingsOf(state);
  let before: StoredSettings | null = null;
  return {
    async prepare() {
      if (present() === before) return;
      before = present();
      const all = settingsOf(state);
      const changed = all.filter(([it, value]) => !isSameValue(value, seen.get(it)));
      if (changed.length === 0) return;
      for (const it of changed) if (isCopied(it[0]) && isDue(it)) await copy(sink, it);
      const held = await settingsIn(askingThrough(sink.fence));
      const named = differencesOf(valuesFrom(all), held).filter(
        (it) => it.protectsLess || changed.some(([setting]) => setting === it.setting),
      );
      for (const note of settingsNotes(named, sink.fence)) account.progress.say(note);
      for (const assignment of changed) seen.set(...assignment);
    },
  };
}

/** The standby may refuse the value, which then stays a difference. */
async function copy(sink: CommandSink, assignment: Assignment): Promise<void> {
  const [setting, value] = assignment;
  if (isInGroups(setting)) {
    await sink.changeCatalog('SETTING', setting.name, Buffer.from(plainText(value)));
    return;
  }
  // The command for such a setting cannot name the attempt.
  const { phase, attempt } = await sink.fence.status(CATALOG_GROUP);
  if (phase !== 'following' || attempt !== sink.attempt) throw new Overtaken();
  await askingThrough(sink.fence)(wordsToSet(assignment));
}

/** Names the settings that protect data less at the standby than in this replica of the source's group 0. */
export async function weaknessAt(fence: Fence, first: StoreState): Promise<string | null> {
  const held = await settingsIn(askingThrough(fence));
  return weaknessText(differencesOf(valuesFrom(settingsOf(first)), held), fence);
}

interface Sides {
  /** The source's fence. */
  readonly old: Fence;
  /** The target's fence. */
  readonly fence: Fence;
  /** Whether to open a target whose settings protect data less than the source's. */
  readonly acceptsSettings?: boolean;
}

/** Names the differences before a switch-over, and throws if the target protects data less (rule 3). */
export async function demandSafeSettings(sides: Sides, progress: Progress): Promise<void> {
  const { old, fence, acceptsSettings = false } = sides;
  const [source, target] = await Promise.all([
    settingsIn(askingThrough(old)),
    settingsIn(askingThrough(fence)),
  ]);
  const differences = differencesOf(source, target);
  const weakness = acceptsSettings ? null : weaknessText(differences, fence);
  if (weakness !== null) {
    const remedy = 'and try again. To keep the difference, add --accept-settings.';
    throw new TransferFailure(EXIT.ERROR, `no cut-over: ${weakness}, ${remedy}`);
  }
  for (const note of settingsNotes(differences, fence)) progress.say(note);
  if (!areComplete(source) || !areComplete(target)) {
    progress.say(
      'note: durability and most other settings are not compared; that needs the right `admin` at both sites',
    );
  }
}

/** Names the differences before a promotion, which happens in an emergency and must not stop for them. */
export async function noteSettings(fence: Fence, progress: Progress): Promise<void> {
  const notes = await notesFromPosition(fence).catch(({ message }) => [
    `note: could not compare the settings of ${fence.name} with its source's: ${message}`,
  ]);
  for (const note of notes) progress.say(note);
}

async function notesFromPosition(fence: Fence): Promise<string[]> {
  const source = sourceSettingsIn((await fence.status(CATALOG_GROUP)).marks);
  if (source === null) throw new Error('no importer has stored those');
  return settingsNotes(differencesOf(source, await settingsIn(askingThrough(fence))), fence);
}
