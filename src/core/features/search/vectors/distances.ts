/**
 * Measures the distances from one vector to many. They are the same on every machine (ADR 0121).
 *
 *   L2       the sum of the squared differences
 *   IP       1 − the sum of the products
 *   COSINE   1 − the cosine. It is NaN if one of the vectors has only zeros
 *
 * As in Redis, a distance has the precision of a FLOAT32 unless the elements are FLOAT64.
 *
 * Rows are copied into the kernels' memory in batches that fit the CPU's cache. So stored vectors need
 * not lie in a memory of WebAssembly, which is limited to 4 GiB and cannot shrink.
 */
import { formatGeneral } from '../../../../base/general-format.ts';
import { WORK } from '../../../budget/budget.ts';
import { rowBytes, type VectorSpace, vectorBytes } from './elements.ts';
import {
  BATCH_BYTES_MAX,
  BATCH_ROWS_MAX,
  type Kernel,
  kernelCode,
  MEMORY_PAGES,
  QUERY_SQUARES_AT,
  ROWS_AT,
  SUMS_AT,
} from './kernel-code.ts';
import { plainKernel, toSingle } from './plain-kernel.ts';

declare const WebAssembly: {
  validate(bytes: Uint8Array): boolean;
  readonly Memory: new (limits: { initial: number }) => { readonly buffer: ArrayBuffer };
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (module: object, imports: object) => { readonly exports: Kernel };
};

/** A memory, and the kernels that work in it. It holds nothing that a result depends on. */
export class Kernels {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  /** The number of the `Distances` whose query is in the memory. */
  user = 0;
  users = 0;
  readonly #memory = new WebAssembly.Memory({ initial: MEMORY_PAGES });
  readonly #compiled = new Map<string, Kernel>();
  readonly isPlain: boolean;

  constructor(isPlain = !WebAssembly.validate(kernelCode('FLOAT32', 'IP'))) {
    this.isPlain = isPlain;
    this.bytes = new Uint8Array(this.#memory.buffer);
    this.view = new DataView(this.#memory.buffer);
  }

  of({ type, metric }: VectorSpace): Kernel {
    const name = `${type} ${metric}`;
    if (!this.#compiled.has(name)) {
      const imports = { kernel: { memory: this.#memory } };
      const kernel = this.isPlain
        ? plainKernel(type, metric, this.view)
        : new WebAssembly.Instance(new WebAssembly.Module(kernelCode(type, metric)), imports)
            .exports;
      this.#compiled.set(name, kernel);
    }
    return this.#compiled.get(name)!;
  }
}

let shared: Kernels | null = null;

/** All stores of a thread share the kernels. The first search creates them. */
function sharedKernels(): Kernels {
  shared ??= new Kernels();
  return shared;
}

export class Distances {
  /** `measure` takes at most so many rows, and leaves their distances in `results`. */
  readonly batchRows: number;
  readonly results = new Float64Array(BATCH_ROWS_MAX);
  readonly #space: VectorSpace;
  readonly #query: Uint8Array;
  readonly #rowBytes: number;
  readonly #kernels: Kernels;
  readonly #kernel: Kernel;
  readonly #number: number;

  /** `query` is a packed vector, and must not change. */
  constructor(space: VectorSpace, query: Uint8Array, kernels = sharedKernels()) {
    this.#space = space;
    this.#query = query;
    this.#rowBytes = rowBytes(space);
    this.batchRows = Math.min(BATCH_ROWS_MAX, Math.floor(BATCH_BYTES_MAX / this.#rowBytes));
    this.#kernels = kernels;
    this.#kernel = kernels.of(space);
    this.#number = ++kernels.users;
  }

  /** Measures `count` rows that lie back to back in `source`, from the byte `at` on. */
  measure(source: Uint8Array, at: number, count: number): void {
    this.#claimMemory();
    this.#kernels.bytes.set(source.subarray(at, at + count * this.#rowBytes), ROWS_AT);
    this.#run(count);
  }

  /** The distance to one packed vector. */
  to(vector: Uint8Array): number {
    this.#claimMemory();
    this.#pad(vector);
    this.#run(1);
    return this.results[0]!;
  }

  #claimMemory(): void {
    if (this.#kernels.user === this.#number) return;
    this.#kernels.user = this.#number;
    this.#pad(this.#query);
    this.#kernel.setQuery(this.#rowBytes);
    if (this.#space.metric !== 'COSINE') return;
    this.#kernel.sum(this.#rowBytes, 1);
    const { view } = this.#kernels;
    view.setFloat64(QUERY_SQUARES_AT, view.getFloat64(SUMS_AT, true), true);
  }

  #pad(vector: Uint8Array): void {
    const { bytes } = this.#kernels;
    bytes.set(vector, ROWS_AT);
    bytes.fill(0, ROWS_AT + vector.length, ROWS_AT + this.#rowBytes);
  }

  #run(count: number): void {
    const { view } = this.#kernels;
    const { metric, type } = this.#space;
    const isSingle = type !== 'FLOAT64';
    this.#kernel.sum(this.#rowBytes, count);
    for (let row = 0; row < count; row++) {
      let value = view.getFloat64(SUMS_AT + 16 * row, true);
      if (metric === 'COSINE') {
        const lengths = view.getFloat64(SUMS_AT + 16 * row + 8, true);
        value = Math.max(-1, Math.min(1, value / lengths));
      }
      // Rounding the cosine first gives most parallel vectors the distance 0.
      if (metric !== 'L2') value = 1 - (isSingle ? toSingle(value) : value);
      this.results[row] = isSingle ? toSingle(value) : value;
    }
  }
}

/** The error for a query's vector of the wrong size, or null. */
export function queryVectorFault(space: VectorSpace, vector: Uint8Array): string | null {
  const expected = vectorBytes(space);
  if (vector.length === expected) return null;
  return `Error parsing vector similarity query: query vector blob size (${vector.length}) does not match index's expected size (${expected}).`;
}

export const formatDistance = (distance: number): string =>
  Number.isNaN(distance) ? 'nan' : formatGeneral(distance, 12);

/** The work of measuring one row. Vector instructions take eight bytes, or two narrow elements, for a unit. */
export const vectorWork = (space: VectorSpace): number =>
  4 * WORK.STEP + Math.max(rowBytes(space) / 8, Math.ceil(space.dimensions / 2));
