/** Prefixes as nested rectangles: the area is their size or their memory, and the colours are their types. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { KeyType } from '../../../src/operator/collections/types.ts';
import { type Branch, largestFirst, plus, typesOf } from '../../../src/operator/usage/sums.ts';
import { percentText, type Survey } from '../../../src/operator/usage/survey.ts';
import type { Measure, PrefixUsage } from '../../../src/operator/usage/types.ts';
import { plural, size } from '../format.ts';
import { kindOf } from '../keys/collections/kinds.ts';
import { shownKey } from '../keys/names.ts';
import { linkWith } from '../route.ts';
import { type Rectangle, squarify } from './layout.ts';

/** In pixels. A smaller rectangle does not show its longer prefixes, or its name. */
const FRAME = { HEAD: 24, EDGE: 3, WIDTH_MIN: 120, HEIGHT_MIN: 90 } as const;
const LABEL = { WIDTH_MIN: 44, HEIGHT_MIN: 24, TWO_LINES: 44 } as const;

/** The list of keys leaves strings grey, but here they often fill the picture. */
export const colourOf = (type: KeyType): string =>
  ({ string: 'series-1', lease: 'series-6' })[type as string] ?? kindOf(type).colour;

export const zoomLink = ({ db, prefix }: PrefixUsage): string => linkWith({ db: `${db}`, prefix });

interface Part {
  readonly branch: Branch;
  readonly name: string;
  /** Null: it is the whole picture, or the rest of it. */
  readonly link: string | null;
}

interface Cell extends Part {
  readonly space: Rectangle;
  readonly isFrame: boolean;
}

/** The longer prefixes, and the keys that have none of them. */
function partsOf({ branch, link }: Omit<Part, 'name'>, by: Measure): Part[] {
  const { children, prefix } = branch;
  const rest = children.reduce<PrefixUsage>((left, child) => plus(left, child, -1), branch);
  const parts = children.map((child): Part => {
    return {
      branch: child,
      name: shownKey(child.prefix.slice(prefix.length)),
      link: zoomLink(child),
    };
  });
  const name = children.length === 0 ? 'all keys here' : 'other keys';
  // Rounding leaves a few bytes.
  if (rest[by] > children.length) parts.push({ branch: { ...rest, children: [] }, name, link });
  return parts.sort((left, right) => largestFirst(by)(left.branch, right.branch));
}

function cellsOf(parts: readonly Part[], whole: Rectangle, by: Measure): Cell[] {
  const sizes = parts.map(({ branch }) => branch[by]);
  return squarify(sizes, whole).flatMap((space, at) => {
    const part = parts[at]!;
    const { x, y, width, height } = space;
    const hasRoom = width >= FRAME.WIDTH_MIN && height >= FRAME.HEIGHT_MIN;
    const isFrame = hasRoom && part.branch.children.length > 0;
    if (!isFrame) return { ...part, space, isFrame };
    const inside = {
      x: x + FRAME.EDGE,
      y: y + FRAME.HEAD,
      width: width - 2 * FRAME.EDGE,
      height: height - FRAME.HEAD - FRAME.EDGE,
    };
    return [{ ...part, space, isFrame }, ...cellsOf(partsOf(part, by), inside, by)];
  });
}

/** The table beside it has the same figures and links, for keyboards and screen readers. */
export function Treemap({ survey: { by, trees, total } }: { survey: Survey }) {
  const box = useRef<HTMLDivElement>(null);
  const [whole, setWhole] = useState<Rectangle | null>(null);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => {
      const { width, height } = entry!.contentRect;
      setWhole(width > 0 ? { x: 0, y: 0, width, height } : null);
    });
    observer.observe(box.current!);
    return () => observer.disconnect();
  }, []);
  const parts =
    trees.length === 1
      ? partsOf({ branch: trees[0]!, link: null }, by)
      : trees.map((branch) => ({ branch, name: `database ${branch.db}`, link: zoomLink(branch) }));
  return (
    <div ref={box} class="treemap" aria-hidden="true">
      {whole !== null &&
        cellsOf(parts, whole, by).map((cell, at) => (
          <Box key={at} cell={cell} by={by} bytes={total[by]} />
        ))}
    </div>
  );
}

function Box({ cell, by, bytes }: { cell: Cell; by: Measure; bytes: number }) {
  const { branch, name, link, space, isFrame } = cell;
  const { x: left, y: top, width, height } = space;
  const figures = `${size(branch[by])} · ${percentText(branch[by], bytes)}`;
  const lasting = percentText(branch.lastingBytes, branch.bytes);
  return (
    <a
      class={isFrame ? 'frame' : `leaf ${width < height ? 'tall' : ''}`}
      style={{ left: `${left}px`, top: `${top}px`, width: `${width}px`, height: `${height}px` }}
      {...(link === null ? {} : { href: link })}
      tabIndex={-1}
      title={`${name}\n${figures}\n${plural(branch.keys, 'key')}\n${lasting} without expiry`}
    >
      {!isFrame &&
        typesOf(branch).map(([type, own]) => (
          <i key={type} class={colourOf(type)} style={{ flexGrow: own }} />
        ))}
      {width >= LABEL.WIDTH_MIN && height >= LABEL.HEIGHT_MIN && (
        <span>
          <b>{name}</b>
          {height >= LABEL.TWO_LINES && <small>{figures}</small>}
        </span>
      )}
    </a>
  );
}
