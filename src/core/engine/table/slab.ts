/**
 * Allocates records in units of 16 bytes (Bonwick, "The Slab Allocator", 1994).
 *
 * 1. Up to 2 KiB, each number of units has a size class. Up to 16 KiB, each number of slots per
 *    page has one. A larger record gets its own run of blocks, and may start anywhere in the
 *    run's first 64 KiB.
 * 2. A page is a 64 KiB run for one class. Its free slots form an intrusive list. An empty page
 *    returns to the block allocator.
 * 3. A class allocates from its fullest pages, so the emptiest drain. Four lists group the pages by
 *    fill level. A full page is in no list.
 * 4. Compaction starts when over a sixteenth of the pages' space, and more than some slack, is
 *    free. It empties the emptiest page of the most wasteful class, a few records at a time. The
 *    caller updates the references.
 *
 *     slot in use   bit 31 of its first word is set (record.ts)
 *     slot free     first word 0, second word the next free slot's address or 0
 *
 * No result of apply depends on the slab's layout. A log with a cleaner would pay for moves on
 * every overwrite, not only when sizes change. Coarse size classes would waste up to a quarter of
 * each record.
 */

import { assert } from '../../../base/assert.ts';
import { getU32, putU32 } from '../../../base/bytes.ts';
import type { KeyLookup } from '../../../base/key-lookup.ts';
import { ColdValues } from '../cold/values.ts';
import { grownBytes, grownInt32, grownWords } from '../grown.ts';
import { BLOCK_BYTES, BLOCK_UNITS, Blocks, UNIT_BYTES } from './blocks.ts';
import { LENDERS } from './record.ts';

const PAGE_BLOCKS = 16;
export const PAGE_UNITS = PAGE_BLOCKS * BLOCK_UNITS;
/** Up to this size, each number of units has its own class: classes 1…128. */
export const EXACT_UNITS_MAX = 128;
/** Up to this size, each number of slots per page has its own class: 31 down to 4. */
export const PAGED_UNITS_MAX = 1024;
export const HUGE_BYTES = 256 * 1024;
const SLOTS_MIN = PAGE_UNITS / PAGED_UNITS_MAX;
const SLOTS_MAX = PAGE_UNITS / EXACT_UNITS_MAX - 1;
const CLASSES = EXACT_UNITS_MAX + 1 + (SLOTS_MAX - SLOTS_MIN + 1);
/** Fill levels of a page, in quarters. Full pages are in no list. */
const LEVELS = 4;
/** Free units that compaction tolerates. They cost little and save moves. */
const SLACK_UNITS = 4 * PAGE_UNITS;
const SPARSE_SHARE = 16;

/** One step of the hand passes at most so many blocks. */
const HAND_BLOCKS_MAX = 64;

const CACHE_LINE = 64;

/** Bytes per block in the metadata arrays of Slab and Blocks. */
export const BOOKKEEPING_BYTES_PER_BLOCK = 18 + 13;

/** Bit 31 of a slot's first word. */
const IN_USE = 0x80;

function classOf(units: number): number {
  if (units <= EXACT_UNITS_MAX) return units;
  return EXACT_UNITS_MAX + 1 + SLOTS_MAX - Math.floor(PAGE_UNITS / units);
}

export class Slab {
  readonly blocks: Blocks;
  readonly cold = new ColdValues();
  /** The block that `nextRecords` visits next. It is 0 between two laps. */
  hand = 0;
  readonly #regions: readonly Uint8Array[];
  readonly #slotUnits = new Uint16Array(CLASSES);
  readonly #pageSlots = new Uint16Array(CLASSES);
  readonly #levels = new Int32Array(CLASSES * LEVELS);
  /** Free slots of a class, over all of its pages. */
  readonly #freeSlots = new Int32Array(CLASSES);
  /** The number of records in each size class. */
  readonly #liveSlots = new Int32Array(CLASSES);
  // #pageOffset holds each block's distance from the start of its page or run. The other arrays
  // are indexed by a page's first block: size class (0: a dedicated run), slots in use, slots ever
  // used, first free slot, list links. For a run, #slotsEverUsed is one more than its record's unit.
  #pageOffset = new Uint8Array(0);
  #class = new Uint8Array(0);
  #live = new Uint16Array(0);
  #slotsEverUsed = new Uint16Array(0);
  #freeHead = new Uint32Array(0);
  #next = new Int32Array(0);
  #previous = new Int32Array(0);
  /** The page that compaction is emptying, or 0, and its next slot. */
  #victim = 0;
  #victimSlot = 0;
  /** After a failed search for a victim, wait until free space is a page above its lowest since. */
  #searchAtUnits = 0;
  usedUnits = 0;
  freeUnits = 0;
  /** Records of more than 2 KiB. Both counts include the stubs of such values. */
  largeRecords = 0;
  /** Records of at least HUGE_BYTES. */
  hugeRecords = 0;
  /** A value may be large although its record is small. */
  hasHadLongStrings = false;
  movedFrom = 0;
  movedTo = 0;

  constructor(
    allocate: (bytes: number) => Uint8Array,
    regionBytes: number,
    keyLookup: KeyLookup | null = null,
  ) {
    const allocateRegion = (bytes: number): Uint8Array => {
      const region = allocate(bytes);
      LENDERS.set(region, this.cold);
      return region;
    };
    this.blocks = new Blocks(allocateRegion, regionBytes, keyLookup);
    this.#regions = this.blocks.regions;
    for (let sizeClass = 1; sizeClass < CLASSES; sizeClass++) {
      const slots =
        sizeClass <= EXACT_UNITS_MAX
          ? Math.floor(PAGE_UNITS / sizeClass)
          : SLOTS_MAX - (sizeClass - EXACT_UNITS_MAX - 1);
      this.#pageSlots[sizeClass] = slots;
      this.#slotUnits[sizeClass] =
        sizeClass <= EXACT_UNITS_MAX ? sizeClass : Math.floor(PAGE_UNITS / slots);
    }
  }

  /** These two repeat those of `blocks`, because each request calls them up to 70 times. */
  bytesAt(address: number): Uint8Array {
    return this.#regions[address >>> this.blocks.unitShift]!;
  }

  offsetAt(address: number): number {
    return (address & this.blocks.unitMask) * UNIT_BYTES;
  }

  /** Prefetches a small record into the CPU cache. Ignores address 0. */
  prefetch(address: number): number {
    if (address === 0) return 0;
    const bytes = this.blocks.bytesAt(address);
    const at = this.blocks.offsetAt(address);
    const last = at + 2 * CACHE_LINE;
    return last < bytes.length ? bytes[at]! ^ bytes[at + CACHE_LINE]! ^ bytes[last]! : bytes[at]!;
  }

  /** Bytes that records and free slots hold, whole blocks counted. */
  get heldBytes(): number {
    return (this.usedUnits + this.freeUnits) * UNIT_BYTES;
  }

  /** The memory of the records that take at least `bytesMin`. Only reports depend on it. */
  bytesOfRecordsFrom(bytesMin: number): number {
    let units = this.usedUnits;
    for (const [sizeClass, slotUnits] of this.#slotUnits.entries()) {
      if (slotUnits * UNIT_BYTES < bytesMin) units -= slotUnits * this.#liveSlots[sizeClass]!;
    }
    return units * UNIT_BYTES;
  }

  /** Bytes of block metadata. */
  get bookkeepingBytes(): number {
    return this.#class.length * BOOKKEEPING_BYTES_PER_BLOCK;
  }

  /** Allocates `units` units and returns their address. The first word is not zeroed. */
  allocate(units: number): number {
    assert(units > 0, 'internal', 'empty record');
    if (units > PAGED_UNITS_MAX) return this.#allocateRun(Math.ceil(units / BLOCK_UNITS));
    const sizeClass = classOf(units);
    let page = this.#fullestPage(sizeClass);
    if (page === 0) page = this.#addPage(sizeClass);
    return this.#allocateSlot(page, sizeClass);
  }

  /** The first address of the run that the record at `address` has to itself. */
  runStart(address: number): number {
    const block = address >>> 8;
    return (block - this.#pageOffset[block]!) * BLOCK_UNITS;
  }

  /** The length of that run. */
  runUnits(address: number): number {
    return this.blocks.runLength(this.runStart(address) >>> 8) * BLOCK_UNITS;
  }

  /** Frees the record at `address`. */
  free(address: number): void {
    const block = address >>> 8;
    const page = block - this.#pageOffset[block]!;
    const sizeClass = this.#class[page]!;
    if (sizeClass === 0) this.#freeRun(page);
    else this.#freeSlot(address, page, sizeClass);
  }

  /** Tells where a record starts, in case it has a run of its own. */
  noteRecord(address: number): void {
    const start = this.runStart(address);
    if (this.#class[start >>> 8] === 0) this.#slotsEverUsed[start >>> 8] = 1 + address - start;
  }

  /** Moves the hand, and returns the records of the page or run that it passes, unless they are smaller. */
  nextRecords(unitsMin: number): number[] {
    const blocks = Math.min(this.blocks.blockLimit, this.#class.length);
    const end = Math.min(blocks, this.hand + HAND_BLOCKS_MAX);
    const records: number[] = [];
    while (this.hand < end && records.length === 0) {
      const page = this.hand++;
      const used = this.#slotsEverUsed[page]!;
      const units = this.#slotUnits[this.#class[page]!]!;
      if (used > 0 && units === 0) records.push(page * BLOCK_UNITS + used - 1);
      for (let slot = 0; slot < used && units >= unitsMin; slot++) {
        const address = page * BLOCK_UNITS + slot * units;
        if (this.bytesAt(address)[this.offsetAt(address) + 3]! >= IN_USE) records.push(address);
      }
    }
    if (this.hand >= blocks) this.hand = 0;
    return records;
  }

  /** Whether enough space is free to make compaction worthwhile. */
  isFragmented(): boolean {
    if (this.#victim !== 0) return true;
    const free = this.freeUnits;
    const isWasteful = free > SLACK_UNITS && free * SPARSE_SHARE > this.usedUnits;
    this.#searchAtUnits = Math.min(this.#searchAtUnits, free + PAGE_UNITS);
    return isWasteful && free >= this.#searchAtUnits;
  }

  /**
   * Copies one record and sets `movedFrom` and `movedTo`. The old bytes stay valid while the caller
   * updates its references. The caller then frees `movedFrom`. False: nothing to move.
   */
  moveOne(): boolean {
    if (this.#victim === 0 && !this.#chooseVictim()) return false;
    const page = this.#victim;
    const sizeClass = this.#class[page]!;
    const units = this.#slotUnits[sizeClass]!;
    const target = this.#fullestPage(sizeClass);
    const from = target === 0 ? 0 : this.#nextInUse(page, units);
    if (from === 0) {
      this.#releaseVictim();
      return false;
    }
    const to = this.#allocateSlot(target, sizeClass);
    this.#copy(from, to, units);
    this.movedFrom = from;
    this.movedTo = to;
    return true;
  }

  /** Recounts everything; for check(). */
  check(): void {
    assert(
      this.blocks.countFreeBlocks() === this.blocks.freeBlocks,
      'internal',
      'free blocks miscounted',
    );
    let free = 0;
    for (let sizeClass = 1; sizeClass < CLASSES; sizeClass++) free += this.#checkClass(sizeClass);
    if (this.#victim !== 0) free += this.#checkPage(this.#victim, this.#class[this.#victim]!);
    assert(free === this.freeUnits, 'internal', 'free units miscounted');
  }

  #allocateRun(count: number): number {
    const block = this.blocks.allocate(count);
    this.#growPages();
    this.#class[block] = 0;
    for (let at = 0; at < Math.min(count, PAGE_BLOCKS); at++) this.#pageOffset[block + at] = at;
    this.usedUnits += count * BLOCK_UNITS;
    this.largeRecords++;
    if (count * BLOCK_BYTES >= HUGE_BYTES) this.hugeRecords++;
    return block * BLOCK_UNITS;
  }

  #freeRun(block: number): void {
    this.#slotsEverUsed[block] = 0;
    this.usedUnits -= this.blocks.runLength(block) * BLOCK_UNITS;
    this.largeRecords--;
    if (this.blocks.runLength(block) * BLOCK_BYTES >= HUGE_BYTES) this.hugeRecords--;
    this.blocks.free(block);
  }

  #addPage(sizeClass: number): number {
    const page = this.blocks.allocate(PAGE_BLOCKS);
    this.#growPages();
    for (let at = 0; at < PAGE_BLOCKS; at++) this.#pageOffset[page + at] = at;
    this.#class[page] = sizeClass;
    this.#live[page] = 0;
    this.#slotsEverUsed[page] = 0;
    this.#freeHead[page] = 0;
    this.#freeSlots[sizeClass]! += this.#pageSlots[sizeClass]!;
    this.freeUnits += this.#pageSlots[sizeClass]! * this.#slotUnits[sizeClass]!;
    this.#link(page, sizeClass, 0);
    return page;
  }

  #fullestPage(sizeClass: number): number {
    const levels = this.#levels;
    const base = sizeClass * LEVELS;
    return levels[base + 3]! || levels[base + 2]! || levels[base + 1]! || levels[base]!;
  }

  #allocateSlot(page: number, sizeClass: number): number {
    this.#liveSlots[sizeClass]!++;
    const units = this.#slotUnits[sizeClass]!;
    let address = this.#freeHead[page]!;
    if (address !== 0) {
      const offset = this.blocks.offsetAt(address);
      this.#freeHead[page] = getU32(this.blocks.bytesAt(address), offset + 4);
    } else {
      address = page * BLOCK_UNITS + this.#slotsEverUsed[page]! * units;
      this.#slotsEverUsed[page]!++;
    }
    if (sizeClass > EXACT_UNITS_MAX) this.largeRecords++;
    this.#freeSlots[sizeClass]!--;
    this.usedUnits += units;
    this.freeUnits -= units;
    this.#setLive(page, sizeClass, this.#live[page]! + 1);
    return address;
  }

  #freeSlot(address: number, page: number, sizeClass: number): void {
    this.#liveSlots[sizeClass]!--;
    const units = this.#slotUnits[sizeClass]!;
    const bytes = this.blocks.bytesAt(address);
    const offset = this.blocks.offsetAt(address);
    assert((address - page * BLOCK_UNITS) % units === 0, 'internal', 'freed the middle of a slot');
    putU32(bytes, offset, 0);
    putU32(bytes, offset + 4, this.#freeHead[page]!);
    this.#freeHead[page] = address;
    if (sizeClass > EXACT_UNITS_MAX) this.largeRecords--;
    this.#freeSlots[sizeClass]!++;
    this.usedUnits -= units;
    this.freeUnits += units;
    this.#setLive(page, sizeClass, this.#live[page]! - 1);
  }

  /** Moves the page to the list for its new fill level, or frees it if it is empty. */
  #setLive(page: number, sizeClass: number, live: number): void {
    const slots = this.#pageSlots[sizeClass]!;
    const before = Math.floor((this.#live[page]! * LEVELS) / slots);
    const after = Math.floor((live * LEVELS) / slots);
    this.#live[page] = live;
    if (live === 0) {
      this.#removePage(page, sizeClass, before);
    } else if (before !== after && page !== this.#victim) {
      if (before < LEVELS) this.#unlink(page, sizeClass, before);
      if (after < LEVELS) this.#link(page, sizeClass, after);
    }
  }

  #removePage(page: number, sizeClass: number, level: number): void {
    if (page === this.#victim) this.#victim = 0;
    else if (level < LEVELS) this.#unlink(page, sizeClass, level);
    this.#freeSlots[sizeClass]! -= this.#pageSlots[sizeClass]!;
    this.freeUnits -= this.#pageSlots[sizeClass]! * this.#slotUnits[sizeClass]!;
    this.#class[page] = 0;
    this.#slotsEverUsed[page] = 0;
    this.blocks.free(page);
  }

  #link(page: number, sizeClass: number, level: number): void {
    const head = this.#levels[sizeClass * LEVELS + level]!;
    this.#next[page] = head;
    this.#previous[page] = 0;
    if (head !== 0) this.#previous[head] = page;
    this.#levels[sizeClass * LEVELS + level] = page;
  }

  #unlink(page: number, sizeClass: number, level: number): void {
    const next = this.#next[page]!;
    const previous = this.#previous[page]!;
    if (next !== 0) this.#previous[next] = previous;
    if (previous !== 0) this.#next[previous] = next;
    else this.#levels[sizeClass * LEVELS + level] = next;
  }

  /** Picks the emptiest page of the most wasteful class, if other pages can take its records. */
  #chooseVictim(): boolean {
    let worst = 0;
    let wasted = 0;
    for (let sizeClass = 1; sizeClass < CLASSES; sizeClass++) {
      // Emptying a page needs a page of free slots. A quarter more avoids a new page right after.
      if (4 * this.#freeSlots[sizeClass]! < 5 * this.#pageSlots[sizeClass]!) continue;
      const units = this.#freeSlots[sizeClass]! * this.#slotUnits[sizeClass]!;
      if (units > wasted) {
        worst = sizeClass;
        wasted = units;
      }
    }
    if (worst === 0) {
      this.#searchAtUnits = this.freeUnits + PAGE_UNITS;
      return false;
    }
    this.#searchAtUnits = 0;
    let level = 0;
    while (this.#levels[worst * LEVELS + level] === 0) level++;
    assert(level < LEVELS, 'internal', 'free slots in no page');
    this.#victim = this.#levels[worst * LEVELS + level]!;
    this.#victimSlot = 0;
    this.#unlink(this.#victim, worst, level);
    return true;
  }

  #releaseVictim(): void {
    const page = this.#victim;
    const sizeClass = this.#class[page]!;
    const level = Math.floor((this.#live[page]! * LEVELS) / this.#pageSlots[sizeClass]!);
    this.#victim = 0;
    if (level < LEVELS) this.#link(page, sizeClass, level);
  }

  #nextInUse(page: number, units: number): number {
    while (this.#victimSlot < this.#slotsEverUsed[page]!) {
      const address = page * BLOCK_UNITS + this.#victimSlot * units;
      this.#victimSlot++;
      const word = this.blocks.bytesAt(address)[this.blocks.offsetAt(address) + 3]!;
      if (word >= IN_USE) return address;
    }
    return 0;
  }

  #copy(from: number, to: number, units: number): void {
    const source = this.blocks.bytesAt(from);
    const target = this.blocks.bytesAt(to);
    const at = this.blocks.offsetAt(from);
    const bytes = units * UNIT_BYTES;
    if (source === target) target.copyWithin(this.blocks.offsetAt(to), at, at + bytes);
    else target.set(source.subarray(at, at + bytes), this.blocks.offsetAt(to));
  }

  #growPages(): void {
    const limit = this.blocks.blockLimit;
    if (limit <= this.#class.length) return;
    const size = Math.max(limit, this.#class.length * 2);
    this.#next = grownInt32(this.#next, size);
    this.#previous = grownInt32(this.#previous, size);
    this.#pageOffset = grownBytes(this.#pageOffset, size);
    this.#class = grownBytes(this.#class, size);
    this.#live = grownWords(this.#live, size);
    this.#slotsEverUsed = grownWords(this.#slotsEverUsed, size);
    const freeHead = new Uint32Array(size);
    freeHead.set(this.#freeHead);
    this.#freeHead = freeHead;
  }

  #checkClass(sizeClass: number): number {
    let free = 0;
    for (let level = 0; level < LEVELS; level++) {
      let page = this.#levels[sizeClass * LEVELS + level]!;
      for (; page !== 0; page = this.#next[page]!) {
        const real = Math.floor((this.#live[page]! * LEVELS) / this.#pageSlots[sizeClass]!);
        assert(real === level, 'internal', 'page in the wrong list');
        assert(this.#class[page] === sizeClass, 'internal', 'page of another class');
        free += this.#checkPage(page, sizeClass);
      }
    }
    return free;
  }

  /** Free units of the page: slots in its list and slots never used. */
  #checkPage(page: number, sizeClass: number): number {
    let listed = 0;
    for (let at = this.#freeHead[page]!; at !== 0; listed++) {
      const offset = this.blocks.offsetAt(at);
      assert(getU32(this.blocks.bytesAt(at), offset) === 0, 'internal', 'free slot in use');
      at = getU32(this.blocks.bytesAt(at), offset + 4);
    }
    const free = listed + this.#pageSlots[sizeClass]! - this.#slotsEverUsed[page]!;
    assert(
      free === this.#pageSlots[sizeClass]! - this.#live[page]!,
      'internal',
      'slots miscounted',
    );
    return free * this.#slotUnits[sizeClass]!;
  }
}
