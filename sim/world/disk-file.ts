/**
 * One file on a simulated disk: its page cache and its durable content.
 *
 * 1. Reads see `cache`. `durable` survives a power failure. A sector is *dirty* while it waits to
 *    be written back.
 * 2. Every completed write gets the disk's next stamp. A sync persists only the stamps issued
 *    before its submission. If a sector is rewritten during a sync, that sync persists the older
 *    version.
 * 3. A failed sync behaves as in "fsyncgate" (2018). Some dirty sectors become durable, and the
 *    others are *marked clean* anyway. Later syncs succeed without writing them. The cache may show
 *    the new content until a power failure.
 * 4. On a power failure each dirty sector is independently kept, dropped, garbled or left at an
 *    older unsynced version. An unsynced length may be lost too.
 */
import { PAGE_BYTES, SECTOR_BYTES, SparseBytes, sectorsIn } from './disk-image.ts';
import type { Stream } from './streams.ts';

interface Version {
  readonly stamp: number;
  readonly bytes: Uint8Array;
}

/** The newest unsynced version is in the cache; the older ones are listed, oldest first. */
interface DirtySector {
  stamp: number;
  readonly older: Version[];
}

/** What a sync makes durable: all up to stamp `through`, and the write `own` that it is part of. */
export interface SyncReach {
  readonly through: number;
  /** A stamp, or 0 for a sync without a write. */
  readonly own: number;
}

const covers = (reach: SyncReach, stamp: number): boolean =>
  stamp <= reach.through || stamp === reach.own;

const OLDER_VERSIONS_MAX = 8;

/** Weights for the outcomes of an unsynced sector in a power failure. */
export interface CrashWeights {
  readonly keep: number;
  readonly drop: number;
  readonly garble: number;
  readonly reorder: number;
}

/**
 * What a copy holds. `synced`: only durable data, like a snapshot of the volume. `visible`: what
 * programs read, like `cp -a` while the process is paused.
 */
export type CopyKind = 'synced' | 'visible';

export class SimulatedFile {
  private readonly cache = new SparseBytes();
  private readonly durable = new SparseBytes();
  private readonly dirty = new Map<number, DirtySector>();
  /** Sectors that a failed sync marked clean without persisting them. */
  private readonly lostBySync = new Set<number>();
  private readonly unreadable = new Set<number>();
  private cachedSize = 0;
  private durableSize = 0;
  /** The number of submitted syncs that have not completed. The disk maintains it. */
  syncsInFlight = 0;
  /** The durable bytes of a damaged value file without that damage. Checkers read them. */
  undamaged: Uint8Array | null = null;
  /** The copies that have taken over some of that damage. */
  private readonly damagedCopies: SimulatedFile[] = [];

  size(): number {
    return this.cachedSize;
  }

  /** Fills up with zeros to `size`; never shortens. */
  extend(size: number): void {
    this.cachedSize = Math.max(this.cachedSize, size);
  }

  write(offset: number, bytes: Uint8Array, stamp: number): void {
    if (bytes.length === 0) return;
    const { first, end } = sectorsIn(offset, bytes.length);
    for (let sector = first; sector < end; sector++) this.markDirty(sector, stamp);
    this.cache.write(offset, bytes);
    this.extend(offset + bytes.length);
  }

  /** Null when a sector of the range cannot be read. Short only at the end of the file. */
  read(offset: number, length: number, fresh: boolean): Uint8Array | null {
    const size = Math.max(0, Math.min(length, this.cachedSize - offset));
    const { first, end } = sectorsIn(offset, size);
    if (this.unreadable.size > 0) {
      for (let sector = first; sector < end; sector++) {
        if (this.unreadable.has(sector)) return null;
      }
    }
    const bytes = this.cache.read(offset, size);
    if (fresh && this.lostBySync.size > 0) this.overlayLostSectors(offset, bytes);
    return bytes;
  }

  /** Makes durable what `reach` covers, and the length up to `size`. */
  sync(reach: SyncReach, size: number): void {
    let first = 0;
    let end = 0;
    // Copy adjacent sectors together, because most syncs cover one write.
    for (const [sector, state] of this.dirty) {
      if (!covers(reach, state.stamp)) {
        this.persist(sector, reach);
        continue;
      }
      this.dirty.delete(sector);
      if (sector !== end) {
        this.durable.copySectors(first, end, this.cache);
        first = sector;
      }
      end = sector + 1;
    }
    this.durable.copySectors(first, end, this.cache);
    this.durableSize = Math.max(this.durableSize, size);
  }

  /** Rule 3. With `revert`, the cache drops the lost data at once. */
  failSync(reach: SyncReach, stream: Stream, revert: boolean): void {
    for (const [sector, state] of this.dirty) {
      if (!covers(reach, state.stamp)) continue;
      if (stream.permille(300)) {
        this.persist(sector, reach);
        continue;
      }
      this.dirty.delete(sector);
      if (revert) this.cache.copySectors(sector, sector + 1, this.durable);
      else this.lostBySync.add(sector);
    }
  }

  /** Simulates a power failure: decides what is durable and drops the cache. */
  losePower(weights: CrashWeights, stream: Stream): void {
    const size = settledSize(this.durableSize, this.cachedSize, weights, stream);
    for (const [sector, state] of this.dirty) {
      this.durable.writeSector(sector, this.settledSector(sector, state, weights, stream));
      this.cache.copySectors(sector, sector + 1, this.durable);
    }
    for (const sector of this.lostBySync) this.cache.copySectors(sector, sector + 1, this.durable);
    this.dirty.clear();
    this.lostBySync.clear();
    this.cachedSize = size;
    this.durableSize = size;
    this.durable.cut(size);
    this.cache.cut(size);
  }

  /** Whether the content and the length are synced. */
  isSettled(): boolean {
    return this.dirty.size === 0 && this.durableSize === this.cachedSize;
  }

  /** Whether any sector in the range is not yet synced. */
  isDirty(offset: number, length: number): boolean {
    const { first, end } = sectorsIn(offset, length);
    for (let sector = first; sector < end; sector++) {
      if (this.dirty.has(sector)) return true;
    }
    return false;
  }

  /** Changes durable data directly, without marking it dirty. */
  damage(offset: number, length: number, change: (bytes: Uint8Array) => void): void {
    const bytes = this.durable.read(offset, length);
    change(bytes);
    this.durable.write(offset, bytes);
    if (!this.isDirty(offset, length)) this.cache.write(offset, bytes);
  }

  /** Damages a value file, and keeps its intact bytes. */
  damageValue(offset: number, length: number, change: (bytes: Uint8Array) => void): void {
    // A value file only grows, so the bytes that were kept earlier still hold for their part.
    const intact = Uint8Array.from(this.durableBytes());
    intact.set(this.undamaged?.subarray(0, intact.length) ?? []);
    this.undamaged = intact;
    this.damage(offset, length, change);
  }

  /** Whether `damageValue` has changed a byte in this range, here or before this file was copied. */
  hasDamagedValue(offset: number, length: number): boolean {
    const intact = this.undamaged?.subarray(offset, offset + length) ?? new Uint8Array(0);
    return this.durable.read(offset, intact.length).some((byte, at) => byte !== intact[at]);
  }

  /** Takes back `damageValue` in this range, also in the copies that may be put back later. */
  healValue(offset: number, length: number): void {
    const intact = this.undamaged!.subarray(offset, offset + length);
    if (intact.length > 0) this.damage(offset, intact.length, (bytes) => bytes.set(intact));
    for (const copy of this.damagedCopies) copy.healValue(offset, length);
  }

  /** From now on the sector that holds `offset` cannot be read, until it is written again. */
  loseSector(offset: number): void {
    this.unreadable.add(Math.floor(offset / SECTOR_BYTES));
  }

  /** The offsets of sectors in written pages that hold no unsynced data, ascending. */
  coldSectors(): number[] {
    const offsets: number[] = [];
    for (const page of this.durable.writtenPages()) {
      for (let at = page; at < page + PAGE_BYTES && at < this.durableSize; at += SECTOR_BYTES) {
        if (!this.dirty.has(at / SECTOR_BYTES)) offsets.push(at);
      }
    }
    return offsets;
  }

  /** What would be left if every unsynced sector were dropped. */
  durableBytes(): Uint8Array {
    return this.durable.read(0, this.durableSize);
  }

  /** An independent file with this content, all of it durable and readable. */
  copy(kind: CopyKind): SimulatedFile {
    const file = new SimulatedFile();
    const size = kind === 'synced' ? this.durableSize : this.cachedSize;
    for (const image of [file.cache, file.durable]) {
      image.copyPages(kind === 'synced' ? this.durable : this.cache);
      image.cut(size);
    }
    file.cachedSize = size;
    file.durableSize = size;
    file.undamaged = this.undamaged?.subarray(0, size) ?? null;
    if (file.undamaged !== null) this.damagedCopies.push(file);
    return file;
  }

  private markDirty(sector: number, stamp: number): void {
    this.unreadable.delete(sector);
    this.lostBySync.delete(sector);
    const state = this.dirty.get(sector);
    if (state === undefined) {
      this.dirty.set(sector, { stamp, older: [] });
      return;
    }
    state.older.push({ stamp: state.stamp, bytes: this.cache.readSector(sector) });
    // A sync in flight may need any old version. Otherwise only crashes use them, so keep a few.
    if (state.older.length > OLDER_VERSIONS_MAX && this.syncsInFlight === 0) state.older.shift();
    state.stamp = stamp;
  }

  /** Persists the newest version that `reach` covers. */
  private persist(sector: number, reach: SyncReach): void {
    const state = this.dirty.get(sector)!;
    if (covers(reach, state.stamp)) {
      this.durable.copySectors(sector, sector + 1, this.cache);
      this.dirty.delete(sector);
      return;
    }
    let newest: Version | null = null;
    while (state.older.length > 0 && state.older[0]!.stamp <= reach.through) {
      newest = state.older.shift()!;
    }
    if (newest !== null) this.durable.writeSector(sector, newest.bytes);
  }

  private overlayLostSectors(offset: number, bytes: Uint8Array): void {
    const { first, end } = sectorsIn(offset, bytes.length);
    for (let sector = first; sector < end; sector++) {
      if (!this.lostBySync.has(sector)) continue;
      const from = Math.max(offset, sector * SECTOR_BYTES);
      const to = Math.min(offset + bytes.length, (sector + 1) * SECTOR_BYTES);
      bytes.set(this.durable.read(from, to - from), from - offset);
    }
  }

  private settledSector(
    sector: number,
    state: DirtySector,
    weights: CrashWeights,
    stream: Stream,
  ): Uint8Array {
    const fresh = this.cache.readSector(sector);
    const stale = this.durable.readSector(sector);
    switch (stream.weighted([weights.keep, weights.drop, weights.garble, weights.reorder])) {
      case 0:
        return fresh;
      case 1:
        return stale;
      case 2:
        return garbled(fresh, stale, stream);
      default:
        return state.older.length > 0 ? stream.pick(state.older).bytes : stale;
    }
  }
}

/** A torn sector (part new, part old) or random bytes. */
function garbled(fresh: Uint8Array, stale: Uint8Array, stream: Stream): Uint8Array {
  if (stream.permille(300)) return stream.fill(new Uint8Array(SECTOR_BYTES));
  const cut = stream.between(1, SECTOR_BYTES - 1);
  const bytes = stale.slice();
  bytes.set(fresh.subarray(0, cut));
  return bytes;
}

/** An unsynced length is kept, lost, or reached half way, on a sector boundary. */
function settledSize(
  durableSize: number,
  cachedSize: number,
  weights: CrashWeights,
  stream: Stream,
): number {
  if (cachedSize <= durableSize) return durableSize;
  switch (stream.weighted([weights.keep, weights.drop, weights.garble + weights.reorder])) {
    case 0:
      return cachedSize;
    case 1:
      return durableSize;
    default: {
      const sectors = Math.floor((cachedSize - durableSize) / SECTOR_BYTES);
      const from = Math.ceil(durableSize / SECTOR_BYTES) * SECTOR_BYTES;
      const size = from + stream.between(0, sectors) * SECTOR_BYTES;
      return Math.min(cachedSize, size);
    }
  }
}
