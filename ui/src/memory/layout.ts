/** The rectangles of a treemap: Bruls, Huizing and van Wijk, "Squarified treemaps", 2000. */

export interface Rectangle {
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

const sum = (sizes: readonly number[]): number => sizes.reduce((total, size) => total + size, 0);

/** Divides `space` in proportion to the sizes, which must be positive. Put the largest first. */
export function squarify(sizes: readonly number[], space: Rectangle): Rectangle[] {
  if (sizes.length === 0) return [];
  const { x, y, width, height } = space;
  const isWide = width >= height;
  const [long, short] = isWide ? [width, height] : [height, width];
  const total = sum(sizes);
  /** The most stretched rectangle of a row with the first `count` sizes, along the short side. */
  const worst = (count: number): number => {
    const row = sizes.slice(0, count);
    const [depth, unit] = [(long * sum(row)) / total, short / sum(row)];
    return Math.max(...row.map((size) => Math.max(depth / (unit * size), (unit * size) / depth)));
  };
  let count = 1;
  while (count < sizes.length && worst(count + 1) <= worst(count)) count++;
  const row = sizes.slice(0, count);
  const depth = (long * sum(row)) / total;
  const placed = row.map((size, at): Rectangle => {
    const [start, length] = [(short * sum(row.slice(0, at))) / sum(row), (short * size) / sum(row)];
    return isWide
      ? { x, y: y + start, width: depth, height: length }
      : { x: x + start, y, width: length, height: depth };
  });
  const rest = isWide
    ? { x: x + depth, y, width: width - depth, height }
    : { x, y: y + depth, width, height: height - depth };
  return [...placed, ...squarify(sizes.slice(count), rest)];
}
