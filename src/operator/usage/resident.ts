/**
 * Estimates the memory that a key takes on this node, without reading a value from the disk.
 *
 * A record and a tree of one page are exact. A larger tree is judged by a few leaves at equal distances,
 * because the old elements of a queue may lie on disk while its new ones are in memory.
 */
import { getU16, getU32 } from '../../base/bytes.ts';
import {
  addBlobs,
  CHILD,
  cellHeadOf,
  childBytesOf,
  getU48,
  PAGE,
} from '../../core/engine/collections/page.ts';
import type { Pages } from '../../core/engine/collections/page-table.ts';
import { rootsOfTyped } from '../../core/engine/collections/typed-value.ts';
import { UNIT_BYTES } from '../../core/engine/table/blocks.ts';
import { LOADED_KEY_BYTES } from '../../core/engine/table/footprint.ts';
import { type RecordView, unitsOfRecord } from '../../core/engine/table/record.ts';

const LEAVES_MAX = 16;

/** A paused request may be changing a tree, so a page may be missing. It then counts as nothing. */
export class Resident {
  /** The records that it has looked at, as a measure of its work. */
  records = 0;
  readonly #pages: Pages;

  constructor(pages: Pages) {
    this.#pages = pages;
  }

  /** `record` is the head of the record at `address`. */
  bytesOf(address: number, { isTyped, bytes, valueAt }: RecordView): number {
    let sum = this.#ofRecord(address);
    if (isTyped)
      for (const root of rootsOfTyped(bytes, valueAt)) sum += this.#ofTree(root, LEAVES_MAX);
    return Math.round(sum);
  }

  #ofRecord(address: number): number {
    const { slab } = this.#pages;
    this.records++;
    if (address === 0) return 0;
    return (
      unitsOfRecord(slab.bytesAt(address), slab.offsetAt(address)) * UNIT_BYTES + LOADED_KEY_BYTES
    );
  }

  /** It visits at most `leaves` leaves, and prefers the children with more bytes. */
  #ofTree(id: number, leaves: number): number {
    const address = this.#pages.addressOf(id);
    if (address === 0) return 0;
    const [bytes, page] = [this.#pages.slab.bytesAt(address), this.#pages.pageAt(address)];
    const [start, order] = [page + PAGE.BODY, bytes[page + PAGE.ORDER]!];
    const end = start + getU16(bytes, page + PAGE.USED);
    let sum = this.#ofRecord(address);
    if (bytes[page + PAGE.LEVEL] === 0) {
      const blobs: number[] = [];
      for (let at = start; at < end; at += getU16(bytes, at) || end)
        addBlobs(blobs, bytes, at, cellHeadOf(order));
      return blobs.reduce((all, blob) => all + this.#ofRecord(this.#pages.addressOf(blob)), sum);
    }
    const step = childBytesOf(order);
    let total = 0;
    for (let at = start; at < end; at += step) total += getU48(bytes, at + CHILD.BYTES);
    for (let at = start, passed = 0; at < end; at += step) {
      // Each sample stands for an equal share of the bytes.
      const share = (leaves * getU48(bytes, at + CHILD.BYTES)) / total;
      const samples = Math.round(passed + share) - Math.round(passed);
      passed += share;
      if (samples > 0)
        sum += (this.#ofTree(getU32(bytes, at + CHILD.ID), samples) * samples) / share;
    }
    return sum;
  }
}
