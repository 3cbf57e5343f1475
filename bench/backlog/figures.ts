/** The rows of the benchmark's table. Each has a figure, and most have a limit. */
import { type Report, say } from '../driver/benchmark.ts';
import { rounded, tableOf } from '../driver/table.ts';

export const MIB = 2 ** 20;

type Limit = { readonly most: number } | { readonly least: number };

interface Figure {
  readonly name: string;
  readonly value: number;
  readonly limit: Limit | null;
}

const isMet = ({ value, limit }: Figure): boolean =>
  limit === null || ('most' in limit ? value <= limit.most : value >= limit.least);

const numberText = (value: number): string => `${rounded(value, Math.abs(value) < 10 ? 3 : 0)}`;

function cellsOf(figure: Figure): string[] {
  const { name, value, limit } = figure;
  if (limit === null) return [name, numberText(value)];
  const bound = 'most' in limit ? `≤ ${numberText(limit.most)}` : `≥ ${numberText(limit.least)}`;
  return [name, numberText(value), bound, isMet(figure) ? 'ok' : 'MISSED'];
}

export class Figures {
  readonly #all: Figure[] = [];

  /** Returns the function with which one part adds its figures. A long run shows each at once. */
  of(part: string) {
    return (name: string, value: number, limit: Limit | null = null): void => {
      this.#all.push({ name: `${part}: ${name}`, value, limit });
      say(cellsOf(this.#all.at(-1)!).join('  '));
    };
  }

  report(): Report {
    const figures = this.#all;
    return {
      text: tableOf(figures.map(cellsOf)),
      json: { figures },
      isPassed: figures.every(isMet),
    };
  }
}

export type Add = ReturnType<Figures['of']>;

/** Returns the seconds that `work` has taken. */
export async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await work();
  return (performance.now() - startedAt) / 1000;
}
