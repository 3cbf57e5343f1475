/** Counts what the seeds have reached, so that a run fails if its draws have become too poor. */
import { DATA_TYPES, HOLDINGS } from '../../../src/core/apply/features.ts';

export const LIMITS = [
  'a full quota',
  'values on disk',
  'values in pieces',
  'values in scratch files',
  'maxmemory',
  'the indexing of one request',
  'the words of one document',
  'an index whose build waits for room',
  'a held pop of several records',
  'a target with too little room',
  'an index that the groups cannot hold',
  'a log that the importer has missed',
  'a gap that a flag has accepted',
  'a user who may not read all keys',
  'a refusal of a target that would evict',
  'a plain import from Redis',
  'a cut-over from Redis',
  'a replica that is cut off',
] as const;

export type Limit = (typeof LIMITS)[number];

/** What the readings must have met: each type and holding that a feature declares. */
export const CONTENTS = [
  ...DATA_TYPES.map(({ shape }) => shape.name),
  ...HOLDINGS.map(({ name }) => name),
];

export class Coverage {
  readonly #counts = new Map<string, number>();

  add(names: Iterable<string>): void {
    for (const name of names) this.#counts.set(name, this.countOf(name) + 1);
  }

  countOf(name: string): number {
    return this.#counts.get(name) ?? 0;
  }
}
