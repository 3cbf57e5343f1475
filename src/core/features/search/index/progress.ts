/**
 * How far an index is built. A *pass* goes through the keys in the order of their hashes, and gives them
 * more attributes. The first pass starts from none. Each FT.ALTER causes a further one, and the index
 * answers for its earlier attributes meanwhile.
 */
import { COMPLETE } from '../../ranges/public.ts';
import type { Definition } from '../definitions/definition.ts';

export interface Progress {
  /** The pass has done the keys whose hash has a lower upper half than this. At most COMPLETE. */
  readonly built: number;
  /** The index has so many of its first attributes for those keys, and so many for the others. */
  readonly passed: number;
  readonly ahead: number;
}

export const NOT_BUILT: Progress = { built: 0, passed: 0, ahead: 0 };

/** Begins the pass for attributes that the definition has gained, unless an earlier pass is under way. */
export function progressFor({ attributes: { length } }: Definition, progress: Progress): Progress {
  const { built, passed, ahead } = progress;
  if (built === 0) return { built, passed: length, ahead };
  if (built < COMPLETE) return progress;
  return passed < length
    ? { built: 0, passed: length, ahead: passed }
    : { built, passed, ahead: 0 };
}

/** The definition by which the index holds a key with this hash. Null: it does not hold the key yet. */
export function heldAs(definition: Definition, progress: Progress, hashHigh: number) {
  const count = hashHigh < progress.built ? progress.passed : progress.ahead;
  if (count === definition.attributes.length) return definition;
  return count === 0 ? null : { ...definition, attributes: definition.attributes.slice(0, count) };
}
