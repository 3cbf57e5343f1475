/**
 * The catalog's record of where the groups live (docs/internals/formats/catalog.md#placement). A cluster of
 * one group has none. Fields are separated by spaces, and lines come in this order:
 *
 *   replicas · count
 *   heal-after · milliseconds
 *   healing · on | paused
 *   zone · id · name                       for each node that has one
 *   group · id · ids with commas           for each group, from 0
 *   move · group · from · to · reason      while a group moves
 *   founding · settings · id:store,…       until every group has had a leader
 */

import { fromHex, toHex } from '../../base/bytes.ts';
import { asciiBytes } from '../../base/text.ts';
import type { GroupId, NodeId, StoreId } from '../../base/units.ts';
import { SETTING_ROWS } from '../setting-table.ts';
import {
  decodeSettings,
  encodeSettings,
  encodeTail,
  GROUPS_MAX,
  SETTINGS_BYTES,
  withTail,
} from '../settings.ts';
import type { Member, Policy, Settings } from '../types.ts';

export const PLACEMENT_RECORD = asciiBytes('placement');
export const REPLICAS_MAX = SETTING_ROWS.replicas.kind.high;
/** The most groups with keys that a cluster can be formed with. */
export const DATA_GROUPS_MAX = SETTING_ROWS.groups.kind.high;
export const HEAL_AFTER_MS_MIN = SETTING_ROWS.healAfterMs.kind.low;

export const DEFAULT_POLICY: Policy = {
  replicas: SETTING_ROWS.replicas.usual,
  healAfterMs: SETTING_ROWS.healAfterMs.usual,
  isPaused: false,
};

const REASONS = ['heal', 'drain', 'zone', 'replicas', 'balance'] as const;
export type MoveReason = (typeof REASONS)[number];

export interface Move {
  readonly group: GroupId;
  /** The node that loses its replica, or NOBODY if the group only gains one. */
  readonly from: NodeId;
  /** The node that gains a replica, or NOBODY if the group only loses one. */
  readonly to: NodeId;
  readonly reason: MoveReason;
}

/** What entry 1 of each group with keys is made of. */
export interface Founding {
  readonly settings: Settings;
  readonly members: readonly Member[];
}

export interface Placement extends Policy {
  /** Ordered by id. A node without a zone is alone in its own. */
  readonly zones: ReadonlyMap<NodeId, string>;
  /** By group: the sorted ids of the wanted voters, once `move` is done. */
  readonly homes: readonly (readonly NodeId[])[];
  readonly move: Move | null;
  readonly founding: Founding | null;
}

export const isZone = (name: string): boolean => /^[A-Za-z0-9][\w.-]{0,62}$/.test(name);

/** The policy after GROUPS SET, or why the words are refused. */
export function changePolicy(policy: Policy, name: string, value: string): Policy | string {
  const number = /^[1-9]\d{0,11}$/.test(value) ? Number(value) : 0;
  switch (name) {
    case 'replicas':
      if (number >= 1 && number <= REPLICAS_MAX) return { ...policy, replicas: number };
      return `replicas is a number from 1 to ${REPLICAS_MAX}`;
    case 'heal-after':
      if (number >= HEAL_AFTER_MS_MIN) return { ...policy, healAfterMs: number };
      return `heal-after is a number of milliseconds, at least ${HEAL_AFTER_MS_MIN}`;
    case 'healing':
      if (value === 'on' || value === 'paused') return { ...policy, isPaused: value === 'paused' };
      return 'healing is on or paused';
    default:
      return 'the settings of groups are replicas, heal-after and healing';
  }
}

export function writePlacement(placement: Placement): string {
  const { zones, homes, move, founding } = placement;
  const lines = [
    `replicas ${placement.replicas}`,
    `heal-after ${placement.healAfterMs}`,
    `healing ${placement.isPaused ? 'paused' : 'on'}`,
    ...[...zones].sort(([left], [right]) => left - right).map(([id, name]) => `zone ${id} ${name}`),
    ...homes.map((ids, group) => `group ${group} ${ids.join()}`),
  ];
  if (move !== null) lines.push(`move ${move.group} ${move.from} ${move.to} ${move.reason}`);
  if (founding !== null) {
    const members = founding.members.map(({ id, store }) => `${id}:${store}`);
    const hex = toHex(encodeSettings(founding.settings)) + toHex(encodeTail(founding.settings));
    lines.push(`founding ${hex} ${members.join()}`);
  }
  return lines.join('\n');
}

const ID = '[1-9]\\d{0,4}';
const MEMBER = `${ID}:[0-9a-f]{32}`;
const ZONE_LINE = new RegExp(`^zone (${ID}) (\\S+)$`);
const GROUP_LINE = new RegExp(`^group \\d+ (${ID}(?:,${ID})*)$`);
const MOVE_LINE = new RegExp(`^move (\\d+) (0|${ID}) (0|${ID}) (${REASONS.join('|')})$`);
const FOUNDING_LINE = new RegExp(
  `^founding ((?:[0-9a-f]{2}){${SETTINGS_BYTES},}) (${MEMBER}(?:,${MEMBER})*)$`,
);

/** Null: the text is not what `writePlacement` makes of a valid record. */
export function readPlacement(text: string): Placement | null {
  const lines = text.split('\n');
  let policy: Policy | string = DEFAULT_POLICY;
  for (const line of lines.slice(0, 3)) {
    const [name = '', value = ''] = line.split(' ');
    policy = changePolicy(policy, name, value);
    if (typeof policy === 'string') return null;
  }
  const all = (form: RegExp): string[][] =>
    lines.map((line) => form.exec(line)?.slice(1) ?? []).filter((fields) => fields.length > 0);
  const placement: Placement = {
    ...policy,
    zones: new Map(all(ZONE_LINE).map(([id, name]) => [Number(id) as NodeId, name!])),
    homes: all(GROUP_LINE).map(([ids]) => ids!.split(',').map(Number) as NodeId[]),
    move: all(MOVE_LINE).map(moveOf)[0] ?? null,
    founding: all(FOUNDING_LINE).map(foundingOf)[0] ?? null,
  };
  return isWellFormed(placement) && writePlacement(placement) === text ? placement : null;
}

const moveOf = ([group, from, to, reason]: string[]): Move => ({
  group: Number(group) as GroupId,
  from: Number(from) as NodeId,
  to: Number(to) as NodeId,
  reason: reason as MoveReason,
});

function foundingOf([hex, list]: string[]): Founding | null {
  const bytes = fromHex(hex!);
  const first = decodeSettings(bytes, 0, SETTINGS_BYTES);
  const settings = first && withTail(first, bytes, SETTINGS_BYTES, bytes.length);
  const members = list!.split(',').map((word) => {
    const [id, store] = word.split(':');
    return { id: Number(id) as NodeId, store: store as StoreId };
  });
  return settings === null ? null : { settings, members };
}

function isWellFormed({ zones, homes, move, founding }: Placement): boolean {
  const isRising = (ids: readonly number[]): boolean =>
    ids.every((id, at) => id > (ids[at - 1] ?? 0) && id <= 0xffff);
  const founders = founding?.members.map(({ id }) => id) ?? null;
  return (
    homes.length >= 2 &&
    homes.length <= GROUPS_MAX &&
    homes.every(isRising) &&
    [...zones.values()].every(isZone) &&
    (move === null || move.group < homes.length) &&
    (founders === null || homes.flat().every((id) => founders.includes(id)))
  );
}
