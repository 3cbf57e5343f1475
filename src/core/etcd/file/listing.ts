/** What a snapshot file will hold, without the keys and values themselves. */

/** A version's address in the store, its mod revision, and the size of its KeyValue. */
export const VERSION_ROW = { REVISION: 0, POSITION: 1, MOD: 2, BYTES: 3, IS_DELETE: 4 } as const;
/** The unsigned halves of a lease's id. A lease may have several rows, and its longest TTL counts. */
export const LEASE_ROW = { HIGH: 0, LOW: 1, TTL_SECONDS: 2 } as const;

const CHUNK_ROWS = 4096;

/** A table of numbers. It grows without a copy, and its chunks can move to another thread. */
export interface Rows {
  readonly columns: number;
  readonly chunks: Float64Array<ArrayBuffer>[];
  count: number;
}

export interface Listing {
  readonly revision: number;
  /** The keys that exist at the revision, and the deletes of that revision, in any order. */
  readonly versions: Rows;
  readonly leases: Rows;
}

export const newRows = (row: object): Rows => ({
  columns: Object.keys(row).length,
  chunks: [],
  count: 0,
});

export function newListing(revision: number): Listing {
  return { revision, versions: newRows(VERSION_ROW), leases: newRows(LEASE_ROW) };
}

export function addRow(rows: Rows, cells: readonly number[]): void {
  const place = rows.count++ % CHUNK_ROWS;
  if (place === 0) rows.chunks.push(new Float64Array(CHUNK_ROWS * rows.columns));
  rows.chunks.at(-1)!.set(cells, place * rows.columns);
}

export function addLease({ leases }: Listing, id: bigint, ttlSeconds: number): void {
  addRow(leases, [
    Number(BigInt.asUintN(32, id >> 32n)),
    Number(BigInt.asUintN(32, id)),
    ttlSeconds,
  ]);
}

export const cellOf = ({ chunks, columns }: Rows, row: number, column: number): number =>
  chunks[Math.floor(row / CHUNK_ROWS)]![(row % CHUNK_ROWS) * columns + column]!;

/** The numbers of the rows, in ascending order of these columns. */
export function sortedBy(rows: Rows, columns: readonly number[]): Uint32Array {
  return new Uint32Array(rows.count)
    .map((_, row) => row)
    .sort((left, right) => {
      for (const column of columns) {
        const order = cellOf(rows, left, column) - cellOf(rows, right, column);
        if (order !== 0) return order;
      }
      return 0;
    });
}
