/**
 * The allocator below the slab: runs of 4 KiB blocks in large regions.
 *
 * 1. A region comes from the memory port and is at most 1 GiB. A run never crosses regions.
 * 2. An address is a Uint32 in units of 16 bytes. Its high bits select the region, its low bits the
 *    unit. Bit operations apply only to unit and block numbers, never to byte offsets.
 * 3. Region 0 does not exist, so address 0 and block 0 mean "none".
 * 4. There is one free list per power of two of the run length. A freed run merges with its free
 *    neighbours at once (boundary tags; Knuth 2.5, algorithm C).
 * 5. A run longer than a region gets its own region, which is freed with the run. Background work
 *    drops other empty regions, except for one spare.
 *
 *     region 1: [ run of 16 ][ free 3 ][ run of 5 ][ free … ]
 *                 length at    length at both ends of a free run
 *                 its first block
 *
 * The address space is the only limit here, and a leader refuses growth well before it ends
 * (`isShortOfAddresses`). If memory runs out, the port throws and the node stops.
 */
import { assert } from '../../../base/assert.ts';
import type { KeyLookup } from '../../../base/key-lookup.ts';
import { grownBytes, grownInt32 } from '../grown.ts';

export const UNIT_BYTES = 16;
export const BLOCK_BYTES = 4096;
export const BLOCK_UNITS = BLOCK_BYTES / UNIT_BYTES;
export const REGION_BYTES_MAX = 1024 * 1024 * 1024;
export const REGION_BYTES_MIN = 64 * 1024;

const UNITS_MAX = 0x1_0000_0000;
/** Growth ends at this many allocated bytes. The rest of the addresses is for waste and writes in flight. */
export const ALLOCATED_BYTES_MAX = (UNITS_MAX * UNIT_BYTES * 3) / 4;
/** Growth also ends at this many bytes of regions, because their free runs may be too short to use. */
const RESERVED_BYTES_MAX = (UNITS_MAX * UNIT_BYTES * 15) / 16;
const BINS = 32;
const REGIONS_FIRST = 64;
const EMPTY = new Uint8Array(0);
const EMPTY_VIEW = new DataView(EMPTY.buffer);

/** How many runs of one free list to try before moving to a list of longer runs. */
const FIT_TRIES_MAX = 16;

export class Blocks {
  readonly blocksPerRegion: number;
  readonly #allocateMemory: (bytes: number) => Uint8Array;
  readonly #regionBytes: number;
  /** Bits of an address below the region's number. */
  readonly unitShift: number;
  readonly unitMask: number;
  readonly #regions: Uint8Array[] = [EMPTY];
  readonly #views: DataView[] = [EMPTY_VIEW];
  /** The native base address of each region. */
  regionPlaces = new Float64Array(REGIONS_FIRST);
  /** Native key lookup; null: lookups run in TypeScript. */
  readonly keyLookup: KeyLookup | null;
  readonly #vacantRegions: number[] = [];
  /** Length of the run that a block begins or, if the run is free, ends. */
  #runBlocks = new Int32Array(0);
  /** 1 at both ends of a free run. */
  #isFree = new Uint8Array(0);
  #next = new Int32Array(0);
  #previous = new Int32Array(0);
  readonly #bins = new Int32Array(BINS);
  /** The high-water mark of each region, in blocks. */
  readonly #touched: number[] = [0];
  freeBlocks = 0;
  reservedBytes = 0;
  /** Reserved bytes that were ever allocated. The rest uses no physical memory yet. */
  touchedBytes = 0;

  constructor(
    allocate: (bytes: number) => Uint8Array,
    regionBytes: number,
    keyLookup: KeyLookup | null,
  ) {
    const unitShift = 31 - Math.clz32(regionBytes / UNIT_BYTES);
    assert(2 ** unitShift * UNIT_BYTES === regionBytes, 'internal', 'region not a power of two');
    assert(
      regionBytes >= REGION_BYTES_MIN && regionBytes <= REGION_BYTES_MAX,
      'internal',
      'region size out of range',
    );
    this.#allocateMemory = allocate;
    this.keyLookup = keyLookup;
    this.#regionBytes = regionBytes;
    this.unitShift = unitShift;
    this.unitMask = 2 ** unitShift - 1;
    this.blocksPerRegion = regionBytes / BLOCK_BYTES;
  }

  /** Indexed by region number. Freed regions are empty arrays. */
  get regions(): readonly Uint8Array[] {
    return this.#regions;
  }

  /** The region that contains the address. */
  bytesAt(address: number): Uint8Array {
    return this.#regions[address >>> this.unitShift]!;
  }

  /** The same region, for reading and writing whole words. */
  viewAt(address: number): DataView {
    return this.#views[address >>> this.unitShift]!;
  }

  /** The byte offset of the address in its region. */
  offsetAt(address: number): number {
    return (address & this.unitMask) * UNIT_BYTES;
  }

  /** One more than the highest block number in use. */
  get blockLimit(): number {
    return this.#regions.length * this.blocksPerRegion;
  }

  get allocatedBytes(): number {
    return this.reservedBytes - this.freeBlocks * BLOCK_BYTES;
  }

  /** Whether the store must not grow. It differs between replicas, so apply never asks. */
  get isShortOfAddresses(): boolean {
    return this.allocatedBytes >= ALLOCATED_BYTES_MAX || this.reservedBytes >= RESERVED_BYTES_MAX;
  }

  /** Blocks of the run that begins at `block`. */
  runLength(block: number): number {
    return this.#runBlocks[block]!;
  }

  /** Allocates a run of `count` blocks and returns its first block. */
  allocate(count: number): number {
    assert(count > 0, 'internal', 'empty run');
    if (count > this.blocksPerRegion) return this.#allocateOwnRegion(count);
    let run = this.#findRun(count);
    if (run === 0) {
      this.#addRegion();
      run = this.#findRun(count);
    }
    const length = this.#runBlocks[run]!;
    this.#unlink(run, length);
    if (length > count) this.#link(run + count, length - count);
    this.#runBlocks[run] = count;
    this.#touch(run, count);
    return run;
  }

  /** Frees the run that starts at `block`. */
  free(block: number): void {
    let first = block;
    let length = this.#runBlocks[block]!;
    assert(
      length > 0 && this.#isFree[block] === 0,
      'internal',
      'freed a run that is not allocated',
    );
    if (length > this.blocksPerRegion) {
      this.#dropRegion(block, length);
      return;
    }
    const right = first + length;
    if (right % this.blocksPerRegion !== 0 && this.#isFree[right] === 1) {
      const joined = this.#runBlocks[right]!;
      this.#unlink(right, joined);
      length += joined;
    }
    if (first % this.blocksPerRegion !== 0 && this.#isFree[first - 1] === 1) {
      const joined = this.#runBlocks[first - 1]!;
      first -= joined;
      this.#unlink(first, joined);
      length += joined;
    }
    this.#link(first, length);
  }

  /** Drops empty regions. One stays, so content that hovers at a region's end allocates nothing. */
  dropEmptyRegions(): void {
    const length = this.blocksPerRegion;
    // No free run is longer than a region, so this list holds exactly the empty regions.
    const spare = this.#bins[31 - Math.clz32(length)]!;
    if (spare === 0) return;
    for (let run = this.#next[spare]!; run !== 0; run = this.#next[spare]!) {
      this.#unlink(run, length);
      this.#dropRegion(run, length);
    }
  }

  /** The region's free runs of at least `bytesMin` bytes. Nothing reads their content. */
  freeRuns(region: number, bytesMin: number): Uint8Array[] {
    const bytes = this.#regions[region]!;
    const runs: Uint8Array[] = [];
    for (let at = 0; at < bytes.length;) {
      const block = region * this.blocksPerRegion + at / BLOCK_BYTES;
      const end = at + this.#runBlocks[block]! * BLOCK_BYTES;
      if (this.#isFree[block] === 1 && end - at >= bytesMin) runs.push(bytes.subarray(at, end));
      at = end;
    }
    return runs;
  }

  /** Recounts the free runs; for check(). */
  countFreeBlocks(): number {
    let count = 0;
    for (let bin = 0; bin < BINS; bin++) {
      for (let run = this.#bins[bin]!; run !== 0; run = this.#next[run]!) {
        const length = this.#runBlocks[run]!;
        assert(31 - Math.clz32(length) === bin, 'internal', 'free run in the wrong list');
        assert(this.#isFree[run] === 1, 'internal', 'free run not marked');
        assert(this.#isFree[run + length - 1] === 1, 'internal', 'end of free run not marked');
        assert(this.#runBlocks[run + length - 1] === length, 'internal', 'free run ends elsewhere');
        const right = run + length;
        const isJoined = right % this.blocksPerRegion === 0 || this.#isFree[right] === 0;
        assert(isJoined, 'memory-bound', 'adjacent free runs are not merged');
        count += length;
      }
    }
    return count;
  }

  #findRun(count: number): number {
    const bin = 31 - Math.clz32(count);
    let tries = FIT_TRIES_MAX;
    for (let run = this.#bins[bin]!; run !== 0 && tries > 0; run = this.#next[run]!) {
      if (this.#runBlocks[run]! >= count) return run;
      tries--;
    }
    for (let longer = bin + 1; longer < BINS; longer++) {
      if (this.#bins[longer] !== 0) return this.#bins[longer]!;
    }
    return 0;
  }

  #link(run: number, length: number): void {
    const bin = 31 - Math.clz32(length);
    const head = this.#bins[bin]!;
    this.#runBlocks[run] = length;
    this.#runBlocks[run + length - 1] = length;
    this.#isFree[run] = 1;
    this.#isFree[run + length - 1] = 1;
    this.#next[run] = head;
    this.#previous[run] = 0;
    if (head !== 0) this.#previous[head] = run;
    this.#bins[bin] = run;
    this.freeBlocks += length;
  }

  #unlink(run: number, length: number): void {
    const next = this.#next[run]!;
    const previous = this.#previous[run]!;
    if (next !== 0) this.#previous[next] = previous;
    if (previous !== 0) this.#next[previous] = next;
    else this.#bins[31 - Math.clz32(length)] = next;
    this.#isFree[run] = 0;
    this.#isFree[run + length - 1] = 0;
    this.freeBlocks -= length;
  }

  #addRegion(): void {
    const region = this.#registerRegion(this.#allocateMemory(this.#regionBytes));
    this.#link(region * this.blocksPerRegion, this.blocksPerRegion);
    this.reservedBytes += this.#regionBytes;
  }

  #allocateOwnRegion(count: number): number {
    const bytes = count * BLOCK_BYTES;
    assert(bytes <= REGION_BYTES_MAX, 'internal', 'run longer than any region');
    const block = this.#registerRegion(this.#allocateMemory(bytes)) * this.blocksPerRegion;
    this.#runBlocks[block] = count;
    this.reservedBytes += bytes;
    this.#touch(block, count);
    return block;
  }

  #dropRegion(block: number, count: number): void {
    const region = block / this.blocksPerRegion;
    this.#regions[region] = EMPTY;
    this.#views[region] = EMPTY_VIEW;
    this.regionPlaces[region] = 0;
    this.#vacantRegions.push(region);
    this.#runBlocks[block] = 0;
    this.reservedBytes -= count * BLOCK_BYTES;
    this.touchedBytes -= this.#touched[region]! * BLOCK_BYTES;
  }

  #touch(run: number, count: number): void {
    const region = Math.floor(run / this.blocksPerRegion);
    const end = (run % this.blocksPerRegion) + count;
    const before = this.#touched[region]!;
    if (end <= before) return;
    this.#touched[region] = end;
    this.touchedBytes += (end - before) * BLOCK_BYTES;
  }

  #registerRegion(bytes: Uint8Array): number {
    const region = this.#vacantRegions.pop() ?? this.#regions.length;
    const limit = (region + 1) * this.blocksPerRegion;
    assert(limit * BLOCK_UNITS <= UNITS_MAX, 'internal', 'out of addresses');
    this.#regions[region] = bytes;
    this.#views[region] = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    if (region === this.regionPlaces.length) {
      const addresses = new Float64Array(2 * region);
      addresses.set(this.regionPlaces);
      this.regionPlaces = addresses;
    }
    this.regionPlaces[region] = this.keyLookup === null ? 0 : this.keyLookup.placeOf(bytes);
    this.#touched[region] = 0;
    if (limit > this.#runBlocks.length) this.#growTags(limit);
    return region;
  }

  #growTags(limit: number): void {
    const size = Math.max(limit, this.#runBlocks.length * 2);
    this.#runBlocks = grownInt32(this.#runBlocks, size);
    this.#next = grownInt32(this.#next, size);
    this.#previous = grownInt32(this.#previous, size);
    this.#isFree = grownBytes(this.#isFree, size);
  }
}
