/**
 * The figures by which a store reckons its *pinned bytes*: about the memory that it needs after all
 * values that can leave have left (../cold/spill.ts). They belong to feature level 9.
 */
import { KEY_OVERHEAD_BYTES } from '../../types.ts';

/** A value of this size can leave memory, if it belongs to a database's key or is a blob. */
export const MOVABLE_BYTES_MIN = 256;
/** What a record pins beside its key and its value: its head, its rounding and its slot. */
export const PINNED_OVERHEAD_BYTES = 40;
/** The quota counts this much more for a record. */
export const UNPINNED_BYTES = KEY_OVERHEAD_BYTES - PINNED_OVERHEAD_BYTES;
