/** The types of a vector's elements. A packed vector has its elements back to back, little-endian. */

export interface Elements {
  readonly bytes: number;
  read(view: DataView, at: number): number;
  /** False: the type cannot hold the value. Floats round to the nearest, and overflow to infinity. */
  write(view: DataView, at: number, value: number): boolean;
}

const BITS = new DataView(new ArrayBuffer(4));

/** A BFLOAT16 is the upper half of a FLOAT32. */
function readBrainFloat(view: DataView, at: number): number {
  BITS.setInt32(0, view.getUint16(at, true) << 16);
  return BITS.getFloat32(0);
}

function writeBrainFloat(view: DataView, at: number, value: number): boolean {
  BITS.setFloat32(0, value);
  const bits = BITS.getUint32(0);
  view.setUint16(at, (bits + 0x7fff + ((bits >>> 16) & 1)) >>> 16, true);
  return true;
}

const integers = (least: number, read: Elements['read']): Elements => ({
  bytes: 1,
  read,
  write(view, at, value) {
    view.setUint8(at, value);
    return Number.isInteger(value) && value >= least && value < least + 256;
  },
});

export const ELEMENTS = {
  FLOAT32: {
    bytes: 4,
    read: (view, at) => view.getFloat32(at, true),
    write(view, at, value) {
      view.setFloat32(at, value, true);
      return true;
    },
  },
  FLOAT64: {
    bytes: 8,
    read: (view, at) => view.getFloat64(at, true),
    write(view, at, value) {
      view.setFloat64(at, value, true);
      return true;
    },
  },
  FLOAT16: {
    bytes: 2,
    read: (view, at) => view.getFloat16(at, true),
    write(view, at, value) {
      // The addition turns -0 into 0, which is what indexes store for it.
      view.setFloat16(at, value + 0, true);
      return true;
    },
  },
  BFLOAT16: { bytes: 2, read: readBrainFloat, write: writeBrainFloat },
  INT8: integers(-128, (view, at) => view.getInt8(at)),
  UINT8: integers(0, (view, at) => view.getUint8(at)),
} as const satisfies Record<string, Elements>;

export type ElementType = keyof typeof ELEMENTS;
export const ELEMENT_TYPES = Object.keys(ELEMENTS) as readonly ElementType[];

export const METRICS = ['L2', 'IP', 'COSINE'] as const;
export type Metric = (typeof METRICS)[number];

/** All that decides the distance between two packed vectors. */
export interface VectorSpace {
  readonly type: ElementType;
  readonly dimensions: number;
  readonly metric: Metric;
}

export const DIMENSIONS_MAX = 32_768;

export const vectorBytes = ({ type, dimensions }: VectorSpace): number =>
  dimensions * ELEMENTS[type].bytes;

/** A *row* is a packed vector, padded with zeros to a multiple of this many elements. */
export const ROW_ELEMENTS = 16;

export const rowBytes = ({ type, dimensions }: VectorSpace): number =>
  ROW_ELEMENTS * Math.ceil(dimensions / ROW_ELEMENTS) * ELEMENTS[type].bytes;

/** What a node keeps for each row beside its elements. */
const ROW_OVERHEAD_BYTES = 32;

/** What each indexed vector counts towards the quota. Replicated. */
export const vectorQuotaBytes = (space: VectorSpace): number =>
  rowBytes(space) + ROW_OVERHEAD_BYTES;

/** Packs the numbers of a JSON array. Null: their count is wrong, or the type cannot hold one. */
export function packNumbers(space: VectorSpace, numbers: readonly number[]): Uint8Array | null {
  if (numbers.length !== space.dimensions) return null;
  const elements: Elements = ELEMENTS[space.type];
  const packed = new Uint8Array(vectorBytes(space));
  const view = new DataView(packed.buffer);
  for (let n = 0; n < numbers.length; n++) {
    if (!elements.write(view, n * elements.bytes, numbers[n]!)) return null;
  }
  return packed;
}
