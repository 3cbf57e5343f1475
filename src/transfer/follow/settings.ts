/** Compares the settings of a cluster with those of the cluster that it follows (ADR 0076). */

import { decodeUtf8 } from '../../base/text.ts';
import { FEATURE_LEVEL_MAX } from '../../core/capabilities.ts';
import { EVICTION_SETTINGS } from '../../core/features/eviction/public.ts';
import { isRedeliveryOff } from '../../core/features/redelivery/public.ts';
import { wordsToGet } from '../../core/features/settings/public.ts';
import { isSameValue } from '../../core/named-settings.ts';
import type { RespReply } from '../../core/protocol/resp/client.ts';
import {
  type AllValues,
  type Assignment,
  type SETTING_ROWS,
  SETTING_TABLE,
  type Setting,
  type SettingKey,
  type SettingValue,
  type SettingValues,
  settingText,
  valuesFrom,
} from '../../core/setting-table.ts';
import { DURABILITIES } from '../../core/settings.ts';
import { shellWord } from '../../terminal/quoting.ts';
import { unlessRefused } from '../failure.ts';
import { adviceAt, type Named } from '../switch-over/advice.ts';
import type { Fence } from './fence.ts';

/** Sends one command. Returns its reply, or null if the cluster has refused it. */
export type Ask = (words: string[]) => Promise<RespReply | null>;

type CheckedKey = {
  [Key in SettingKey]: (typeof SETTING_ROWS)[Key]['standby'] extends `${string}checked`
    ? Key
    : never;
}[SettingKey];

/** 0 evicts no key, 1 only keys that expire, and 2 any key. */
const reachOf = ({ maxmemoryPolicy: policy }: AllValues): number =>
  policy === 'noeviction' ? 0 : policy.startsWith('volatile') ? 1 : 2;

const bothEvict = (...sides: AllValues[]): boolean => sides.every((it) => reachOf(it) > 0);

/** Whether the target's scope has a key that the source's has not. An empty list limits nothing. */
const isWider = <Item>(
  [source, target]: readonly (readonly Item[])[],
  covers: (outer: Item, inner: Item) => boolean,
): boolean =>
  source!.length > 0 &&
  (target!.length === 0 || target!.some((inner) => !source!.some((outer) => covers(outer, inner))));

/** Without a scope, eviction spares job queues. The prefix `*` spares nothing. */
const exposesQueues = (source: AllValues, target: AllValues): boolean =>
  source.maxmemoryPrefixes.length + source.maxmemoryDatabases.length === 0 &&
  target.maxmemoryPrefixes.includes('*');

/** A limit of 0 keeps everything. */
const keepsLess = ([source, target]: readonly number[]): boolean =>
  target! > 0 && (source === 0 || target! < source!);

const holdsNothing = ({ redeliverPrefixes, featureLevel }: AllValues): boolean =>
  isRedeliveryOff(redeliverPrefixes, featureLevel);

function holdsLess(source: AllValues, target: AllValues): boolean {
  if (holdsNothing(source) || holdsNothing(target)) return !holdsNothing(source);
  return source.redeliverPrefixes.some(
    (inner) =>
      !target.redeliverPrefixes.some((outer) => inner.startsWith(outer.replace(/\*$/, ''))),
  );
}

/** For each checked setting: whether the target's value protects data less than the source's. */
const PROTECTS_LESS: Record<CheckedKey, (source: AllValues, target: AllValues) => boolean> = {
  durability: (source, target) =>
    DURABILITIES.indexOf(target.durability) < DURABILITIES.indexOf(source.durability),
  maxmemoryPolicy: (source, target) => reachOf(target) > reachOf(source),
  maxmemoryPrefixes: (...sides) =>
    bothEvict(...sides) &&
    (exposesQueues(...sides) ||
      isWider(
        sides.map((it) => it.maxmemoryPrefixes.map((prefix) => prefix.replace(/\*$/, ''))),
        (outer, inner) => inner.startsWith(outer),
      )),
  maxmemoryDatabases: (...sides) =>
    bothEvict(...sides) &&
    isWider(
      sides.map((it) => it.maxmemoryDatabases),
      (outer, inner) => inner === outer,
    ),
  redeliverPrefixes: holdsLess,
  replicas: (source, target) => target.replicas < source.replicas,
  healing: (_, target) => target.healing === 'paused',
  // With several groups, etcd's keys have a group of their own.
  etcdReserve: (source, target) =>
    source.groups === 1 && target.groups === 1 && target.etcdReserve < source.etcdReserve,
  etcdHistoryAgeMs: (...sides) => keepsLess(sides.map((it) => it.etcdHistoryAgeMs)),
  etcdHistoryRevisions: (...sides) => keepsLess(sides.map((it) => it.etcdHistoryRevisions)),
};

const USUAL = valuesFrom(SETTING_TABLE.map((it) => [it, (it.usual ?? 0) as SettingValue]));

/** Sends the commands through a fence, which may have many of them under way. */
export const askingThrough =
  (fence: Fence): Ask =>
  (words) =>
    fence.demand(words.map((word) => Buffer.from(word))).catch(unlessRefused);

/** Reads the settings that the cluster tells. A cluster with one group has no settings of placement. */
export async function settingsIn(ask: Ask): Promise<SettingValues> {
  const found = await Promise.all(SETTING_TABLE.map((setting) => assignmentOf(ask, setting)));
  return valuesFrom(found.flat());
}

async function assignmentOf(ask: Ask, setting: Setting): Promise<Assignment[]> {
  const isOfEviction = EVICTION_SETTINGS.some((key) => key === setting.key);
  const reply = await ask(isOfEviction ? ['EVICTION', 'GET', setting.name] : wordsToGet(setting));
  const bytes = reply?.value;
  const value = bytes ? setting.kind.read(decodeUtf8(bytes, 0, bytes.length)) : null;
  return value === null ? [] : [[setting, value as SettingValue]];
}

/** Whether `settingsIn` has read all settings. */
export const areComplete = ({ quota }: SettingValues): boolean => quota !== undefined;

export interface Difference {
  readonly setting: Setting;
  readonly source: SettingValue;
  /** It is undefined if the target does not tell its value. */
  readonly target: SettingValue | undefined;
  readonly protectsLess: boolean;
}

/** Leaves out the settings that the source does not tell, and the names of the clusters. */
export function differencesOf(source: SettingValues, target: SettingValues): Difference[] {
  const [there, here] = [source, target].map((it) => ({ ...USUAL, ...it }) as AllValues);
  return SETTING_TABLE.flatMap((setting) => {
    const { key, store } = setting;
    const [wanted, held] = [source[key], target[key]];
    const hasNone = store === 'placement' && held === undefined && areComplete(target);
    if (wanted === undefined || key === 'clusterName' || hasNone) return [];
    if (isSameValue(wanted, held ?? setting.usual)) return [];
    const protectsLess =
      held !== undefined && key in PROTECTS_LESS && PROTECTS_LESS[key as CheckedKey](there!, here!);
    return [{ setting, source: wanted, target: held, protectsLess }];
  });
}

function listText(differences: readonly Difference[]): string {
  const texts = differences.map(({ setting, source, target }) => {
    const [there, here] = [source, target].map((it) =>
      it === undefined ? 'unknown' : settingText(setting, it) || 'none',
    );
    return `${setting.name} (${there} in the source, ${here} in the target)`;
  });
  return texts.join(', ');
}

/** Names the settings that protect data less at the target, with the commands that align them. */
export function weaknessText(differences: readonly Difference[], target: Named): string | null {
  const weaker = differences.filter(({ protectsLess }) => protectsLess);
  if (weaker.length === 0) return null;
  const commands = weaker.map(({ setting, source }) =>
    adviceAt(
      target,
      `\`kv config set ${shellWord(setting.name)} ${shellWord(settingText(setting, source))}\``,
    ),
  );
  return `${target.name} protects data less than its source: ${listText(weaker)}. Run ${commands.join(' and ')} there`;
}

const isLowerLevel = ({ setting, source, target }: Difference): boolean =>
  setting.key === 'featureLevel' && Number(target) < Number(source);

function levelText({ source }: Difference, target: Named): string {
  const raise = adviceAt(target, `\`kv config set feature-level ${FEATURE_LEVEL_MAX}\``);
  return `${target.name} has a lower feature level than its source, so it stops following at a write that needs level ${source}. Upgrade its nodes, and run ${raise} there`;
}

/** The lines that name all these differences. */
export function settingsNotes(differences: readonly Difference[], target: Named): string[] {
  const others = differences.filter(({ protectsLess }) => !protectsLess);
  const weakness = weaknessText(differences, target);
  return [
    ...(others.length === 0
      ? []
      : [`note: these settings differ: ${listText(others)}. See \`kv config get\``]),
    ...(weakness === null ? [] : [`warning: ${weakness}`]),
    ...others.filter(isLowerLevel).map((it) => `warning: ${levelText(it, target)}`),
  ];
}
