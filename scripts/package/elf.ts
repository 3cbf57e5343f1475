/** Reads and writes the few parts of a 64-bit, little-endian ELF file that the launcher needs. */

export const SEGMENT = { LOAD: 1, DYNAMIC: 2, INTERP: 3, PHDR: 6, GNU_STACK: 0x6474_e551 } as const;
const SEGMENT_HEADER_BYTES = 56;

const [ENTRY_AT, TABLE_AT, COUNT_AT] = [24, 32, 56];
const [DT_NULL, DT_NEEDED, DT_STRTAB] = [0, 1, 5];

/** A program header. */
export interface Segment {
  readonly type: number;
  readonly flags: number;
  readonly offset: number;
  readonly address: number;
  readonly fileBytes: number;
  readonly memoryBytes: number;
  readonly alignment: number;
}

const wordAt = (file: Buffer, at: number): number => Number(file.readBigUInt64LE(at));
const textAt = (file: Buffer, at: number): string => file.toString('utf8', at, file.indexOf(0, at));

export const words = (...values: number[]): Buffer =>
  Buffer.from(BigUint64Array.from(values, BigInt).buffer);

export const entryOf = (file: Buffer): number => wordAt(file, ENTRY_AT);

export function segmentsOf(file: Buffer): Segment[] {
  return Array.from({ length: file.readUInt16LE(COUNT_AT) }, (_, index) => {
    const at = wordAt(file, TABLE_AT) + index * SEGMENT_HEADER_BYTES;
    return {
      type: file.readUInt32LE(at),
      flags: file.readUInt32LE(at + 4),
      offset: wordAt(file, at + 8),
      address: wordAt(file, at + 16),
      fileBytes: wordAt(file, at + 32),
      memoryBytes: wordAt(file, at + 40),
      alignment: wordAt(file, at + 48),
    };
  });
}

export function segmentOf(file: Buffer, name: keyof typeof SEGMENT): Segment {
  const segment = segmentsOf(file).find(({ type }) => type === SEGMENT[name]);
  if (segment === undefined) throw new Error(`the ELF file has no PT_${name}`);
  return segment;
}

/** The path of the dynamic loader. */
export const loaderOf = (file: Buffer): string => textAt(file, segmentOf(file, 'INTERP').offset);

/** The names of the shared libraries that the file asks for. */
export function neededBy(file: Buffer): string[] {
  const entries: { tag: number; value: number }[] = [];
  for (let at = segmentOf(file, 'DYNAMIC').offset; wordAt(file, at) !== DT_NULL; at += 16) {
    entries.push({ tag: wordAt(file, at), value: wordAt(file, at + 8) });
  }
  const strings = entries.find(({ tag }) => tag === DT_STRTAB)!.value;
  const { offset, address } = segmentsOf(file).findLast(
    (it) => it.type === SEGMENT.LOAD && it.address <= strings,
  )!;
  return entries
    .filter(({ tag }) => tag === DT_NEEDED)
    .map(({ value }) => textAt(file, offset + strings - address + value));
}

export function encodeSegment(segment: Segment): Buffer {
  const { type, flags, offset, address, fileBytes, memoryBytes, alignment } = segment;
  const bytes = words(0, offset, address, address, fileBytes, memoryBytes, alignment);
  bytes.writeUInt32LE(type, 0);
  bytes.writeUInt32LE(flags, 4);
  return bytes;
}

/** Changes the file's header: where it starts to run, and where its program headers are. */
export function redirect(file: Buffer, to: { entry: number; table: number; count: number }): void {
  file.set(words(to.entry), ENTRY_AT);
  file.set(words(to.table), TABLE_AT);
  file.writeUInt16LE(to.count, COUNT_AT);
}
