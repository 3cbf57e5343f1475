/**
 * A search configuration as 32-bit words: [front, state, one bit per slot, one byte per pool].
 *
 * A slot's bit is set when its open operation is placed. A pool's byte counts its spent operations.
 */
import type { Plan } from './plan.ts';

export const FRONT = 0;
export const STATE = 1;
const SLOTS = 2;

/** The number of words before the pool bytes. Comparable configurations are equal in these. */
export function fixedWords(plan: Plan<unknown>): number {
  return SLOTS + ((plan.slotCount + 31) >>> 5);
}

export function spentWords(plan: Plan<unknown>): number {
  return (plan.pools.length + 3) >>> 2;
}

export function isPlaced(row: Int32Array, slot: number): boolean {
  return ((row[SLOTS + (slot >>> 5)]! >>> (slot & 31)) & 1) === 1;
}

export function markPlaced(row: Int32Array, slot: number): void {
  row[SLOTS + (slot >>> 5)]! |= 1 << (slot & 31);
}

export function clearPlaced(row: Int32Array, slot: number): void {
  row[SLOTS + (slot >>> 5)]! &= ~(1 << (slot & 31));
}

/** How many operations of a pool are spent. The pool bytes start at word `spentAt`. */
export function spentOf(row: Int32Array, spentAt: number, pool: number): number {
  return (row[spentAt + (pool >>> 2)]! >>> ((pool & 3) * 8)) & 127;
}

export function spend(row: Int32Array, spentAt: number, pool: number): void {
  row[spentAt + (pool >>> 2)]! += 1 << ((pool & 3) * 8);
}
