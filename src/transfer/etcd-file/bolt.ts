/**
 * Reads the buckets of a bbolt database, one node at a time. Everything here throws FileFault.
 *
 * It trusts no number in the file. No page belongs to two nodes, and no two elements overlap. So its
 * work is linear in the file's size, and each bucket can be walked only once.
 */
import { compareBytes, getU16, getU32, getU64, isSafeU64 } from '../../base/bytes.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import {
  BRANCH,
  BUCKET_BYTES,
  ELEMENT_BYTES,
  FORMAT_VERSION,
  IS_BUCKET,
  LEAF,
  MAGIC,
  META,
  META_PAGES,
  metaChecksum,
  PAGE,
  PAGE_KIND,
  wordsOf,
} from '../../core/etcd/file/format.ts';
import { FileFault } from '../files/records.ts';

export const PAGE_BYTES_MIN = 512;
/** etcd uses the page size of its machine, and no machine has larger pages. */
const PAGE_BYTES_MAX = 256 * 1024;
/** This many bytes include both meta pages. */
export const START_BYTES = PAGE_BYTES_MAX + META.BYTES;
const NODE_BYTES_MAX = 512 * 1024 * 1024;
const DEPTH_MAX = 32;
const BUCKET_NAME_BYTES_MAX = 64;

export interface ByteSource {
  readonly size: number;
  /** Returns fewer bytes at the end of the file. */
  read(at: number, length: number): Uint8Array;
}

export interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** The offset of the value in the file. */
  readonly at: number;
  readonly isBucket: boolean;
}

export const damaged = (cause: string, at: number | null): FileFault =>
  new FileFault(`etcd's snapshot is damaged: ${cause}. Copy or save it again`, at);

const cut = ({ size }: ByteSource, bytes: number): FileFault =>
  new FileFault(
    `etcd's snapshot is cut: it needs at least ${bytes} bytes. Copy or save it again`,
    size,
  );

const hasMagic = (page: Uint8Array): boolean =>
  page.length >= META.VERSION && getU32(page, META.MAGIC) === MAGIC;

const isIntact = (page: Uint8Array): boolean =>
  page.length >= META.BYTES &&
  hasMagic(page) &&
  wordsOf(page).getBigUint64(META.CHECKSUM, true) === metaChecksum(page);

/** Without the first meta page, the size of a page is unknown. So this tries each size, as bbolt does. */
function findSecondMeta(read: ByteSource['read']): Uint8Array | null {
  for (let at = PAGE_BYTES_MIN; at <= PAGE_BYTES_MAX; at *= 2) {
    const page = read(at, META.BYTES);
    if (isIntact(page) && getU32(page, META.PAGE_BYTES) === at) return page;
  }
  return null;
}

/** `start` has the first START_BYTES of a file, or all of a shorter one. */
export const startsAsBolt = (start: Uint8Array): boolean =>
  hasMagic(start) || findSecondMeta((at, length) => start.subarray(at, at + length)) !== null;

/** Returns the intact meta pages, the newest first. A power cut may have torn one of the two. */
function metaPagesOf(source: ByteSource): Uint8Array[] {
  const first = source.read(0, META.BYTES);
  if (first.length < META.BYTES) throw cut(source, META.BYTES);
  const second = isIntact(first)
    ? source.read(getU32(first, META.PAGE_BYTES), META.BYTES)
    : findSecondMeta((at, length) => source.read(at, length));
  const intact = (second === null ? [first] : [first, second]).filter(isIntact);
  if (intact.length === 0) throw damaged('no meta page has the right checksum', 0);
  const known = intact.filter((page) => getU32(page, META.VERSION) === FORMAT_VERSION);
  if (known.length === 0) {
    const version = getU32(intact[0]!, META.VERSION);
    throw new FileFault(
      `it has bbolt's unknown format ${version}. Import from the running etcd`,
      0,
    );
  }
  return known.sort((a, b) => numberAt(b, META.TRANSACTION) - numberAt(a, META.TRANSACTION));
}

const numberAt = (bytes: Uint8Array, at: number): number =>
  isSafeU64(bytes, at) ? getU64(bytes, at) : Number.POSITIVE_INFINITY;

export class BoltFile {
  /** Only one meta page is intact, so the last transaction may be missing. */
  readonly hasTornMeta: boolean;
  readonly #source: ByteSource;
  readonly #pageBytes: number;
  readonly #root: number;
  /** The number of pages that the meta page names. Free ones at the end may be missing. */
  readonly #pages: number;
  /** For each page: 1 if it was read. */
  readonly #visited: Uint8Array;

  constructor(source: ByteSource) {
    this.#source = source;
    const [meta, other] = metaPagesOf(source) as [Uint8Array, Uint8Array?];
    this.hasTornMeta = other === undefined;
    this.#pageBytes = getU32(meta, META.PAGE_BYTES);
    if (this.#pageBytes < PAGE_BYTES_MIN) throw damaged('its pages are too small', META.PAGE_BYTES);
    this.#pages = numberAt(meta, META.PAGES);
    this.#root = numberAt(meta, META.ROOT);
    const present = Math.min(this.#pages, Math.floor(source.size / this.#pageBytes));
    this.#visited = new Uint8Array(present).fill(1, 0, META_PAGES);
  }

  /** Throws if the file ends before this page, by default its last. */
  demandPage(page = this.#pages - 1): void {
    const isCut = page >= this.#visited.length && page < this.#pages;
    if (isCut) throw cut(this.#source, this.#pages * this.#pageBytes);
  }

  /** Returns the named buckets that exist. Each gives its entries in descending key order. */
  buckets(names: readonly string[]): Map<string, Iterable<Entry>> {
    const buckets = new Map<string, Iterable<Entry>>();
    for (const { key, value, at, isBucket } of descending(this.#tree(this.#root, 0, 0))) {
      if (!isBucket || value.length < BUCKET_BYTES) throw damaged('a bucket has no head', at);
      const name = latin1(key.subarray(0, BUCKET_NAME_BYTES_MAX));
      if (!names.includes(name)) continue;
      const root = numberAt(value, 0);
      const entries =
        root === 0
          ? entriesIn(value.subarray(BUCKET_BYTES), at + BUCKET_BYTES)
          : this.#tree(root, at, 0);
      buckets.set(name, descending(entries));
    }
    return buckets;
  }

  #bytesAt(at: number, length: number): Uint8Array {
    const bytes = this.#source.read(at, length);
    if (bytes.length < length) throw cut(this.#source, at + length);
    return bytes;
  }

  /** `parentAt` is the offset of what refers to the page. */
  *#tree(page: number, parentAt: number, depth: number): Generator<Entry> {
    this.demandPage(page);
    if (this.#visited[page] !== 0 || depth > DEPTH_MAX)
      throw damaged('its pages do not form a tree', parentAt);
    const at = page * this.#pageBytes;
    const node = this.#nodeAt(page);
    if (getU16(node, PAGE.KIND) !== PAGE_KIND.BRANCH) return yield* entriesIn(node, at);
    const children = elementsOf(node, at).map((element) => numberAt(node, element + BRANCH.CHILD));
    if (children.length === 0) throw damaged('a branch is empty', at);
    for (const child of children.reverse()) yield* this.#tree(child, at, depth + 1);
  }

  #nodeAt(page: number): Uint8Array {
    const at = page * this.#pageBytes;
    const head = this.#bytesAt(at, PAGE.BYTES);
    if (numberAt(head, PAGE.ID) !== page) throw damaged('a page has a wrong number', at);
    const pages = 1 + getU32(head, PAGE.OVERFLOW);
    this.demandPage(page + pages - 1);
    const marks = this.#visited.subarray(page, page + pages);
    if (marks.length < pages || marks.includes(1) || pages * this.#pageBytes > NODE_BYTES_MAX) {
      throw damaged('a page has a wrong length', at);
    }
    marks.fill(1);
    return this.#bytesAt(at, pages * this.#pageBytes);
  }
}

/** The offsets of a node's elements. */
function elementsOf(node: Uint8Array, at: number): number[] {
  const length = getU16(node, PAGE.COUNT);
  if (PAGE.BYTES + length * ELEMENT_BYTES > node.length)
    throw damaged('a page has too many elements', at);
  return Array.from({ length }, (_, place) => PAGE.BYTES + place * ELEMENT_BYTES);
}

/** A leaf's entries, from the last to the first. */
function entriesIn(node: Uint8Array, at: number): Entry[] {
  if (node.length < PAGE.BYTES || getU16(node, PAGE.KIND) !== PAGE_KIND.LEAF)
    throw damaged('a page is of a wrong kind', at);
  const elements = elementsOf(node, at);
  let end = PAGE.BYTES + elements.length * ELEMENT_BYTES;
  const entries = elements.map((element) => {
    const keyAt = end;
    const valueAt = keyAt + getU32(node, element + LEAF.KEY_BYTES);
    end = valueAt + getU32(node, element + LEAF.VALUE_BYTES);
    if (keyAt !== element + getU32(node, element + LEAF.OFFSET) || end > node.length) {
      throw damaged('an element has a wrong offset or length', at + element);
    }
    const isBucket = getU32(node, element + LEAF.FLAGS) === IS_BUCKET;
    return {
      key: node.subarray(keyAt, valueAt),
      value: node.subarray(valueAt, end),
      at: at + valueAt,
      isBucket,
    };
  });
  return entries.reverse();
}

function* descending(entries: Iterable<Entry>): Generator<Entry> {
  let later: Uint8Array | null = null;
  for (const entry of entries) {
    if (later !== null && compareBytes(entry.key, later) >= 0)
      throw damaged('its keys are out of order', entry.at);
    later = entry.key;
    yield entry;
  }
}
