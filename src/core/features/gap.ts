/** What a copy lacks of its source. src/transfer/account.ts turns all gaps of a run into its exit status. */

/** The parts of a source that no feature holds, by the names that messages give them. The last three are those of an archive or a recovery. */
export const COMMON_PARTS = [
  'masters',
  'databases',
  'keys',
  'leased keys',
  'module data',
  'users',
  'settings',
  'moments',
  'cold files',
  'latest writes',
] as const;

export type CommonPart = (typeof COMMON_PARTS)[number];

/** One of the common parts, or a holding (holding.ts). */
export type SourcePart = CommonPart | { readonly name: string };

/** Something that a tool did not bring, brought with a change, could not read, or does not know. */
export interface Gap {
  readonly part: SourcePart;
  /** The line that names the item and the cause. It is null if the tool has listed the item on stdout. */
  readonly text: string | null;
  /** The number of items, which is 1 by default. It is null if the tool cannot find it out. */
  readonly count?: number | null;
  /** Whether the user has given a flag that names exactly this gap, such as --skip-module-data. */
  readonly isAccepted?: boolean;
}

/** Returns the field of INFO that counts a holding, such as `apex_count_etcd_keys`. */
export const countFieldOf = ({ name }: { readonly name: string }): string =>
  `apex_count_${name.replace("'s", '').replaceAll(' ', '_')}`;
