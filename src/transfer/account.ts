/**
 * The account of one run of a tool. It alone decides whether the result is whole (ADR 0073).
 *
 * 1. A tool takes an inventory of its source with `expect`, and ticks off each item with `bring`.
 *    An item that is still open at the end is a gap, so forgetting one cannot end with status 0.
 * 2. The tool reports every other gap with `miss`. It keeps no count of its own for the exit status.
 * 3. Only a flag that names a gap accepts it: --allow-missing with the gap's part, or a narrower flag.
 * 4. `runTransfer` ends every tool with `demandWhole`. A tool also calls it before a step that cannot
 *    be taken back, such as replacing a file or cutting over.
 */
import { HOLDINGS } from '../core/apply/features.ts';
import { COMMON_PARTS, type Gap, type SourcePart } from '../core/features/gap.ts';
import type { Progress } from '../terminal/progress.ts';

export const MISSING_FLAG = '--allow-missing';

/** The gaps of one part beyond this number are only counted. */
const LINES_MAX = 20;

export const PARTS: readonly SourcePart[] = [...COMMON_PARTS, ...HOLDINGS];

export const nameOfPart = (part: SourcePart): string =>
  typeof part === 'string' ? part : part.name;

/** Returns the word by which --allow-missing names a part, such as `etcd-keys`. */
export const wordOfPart = (part: SourcePart): string =>
  nameOfPart(part).replace("'s", '').replaceAll(' ', '-');

export class Account {
  /** The run's printer, which also prints the gaps. */
  readonly progress: Progress;
  /** The parts that --allow-missing names. It is null in a command without that flag. */
  #allowed: readonly SourcePart[] | null = null;
  /** The items of the inventory that are still open, by the name of their part and their own. */
  readonly #open = new Map<string, Gap>();
  /** The number of unaccepted gaps in each part. NaN is a number that the tool cannot find out. */
  readonly #counts = new Map<SourcePart, number>();
  readonly #lines = new Map<SourcePart, number>();

  constructor(progress: Progress) {
    this.progress = progress;
  }

  /** A command that has --allow-missing passes its value, also if the user did not give it. */
  allow(parts: readonly SourcePart[] = []): void {
    this.#allowed = parts;
  }

  allows(part: SourcePart): boolean {
    return this.#allowed?.includes(part) === true;
  }

  /** Adds an item to the inventory. `name` is such as `database 20`. */
  expect(part: SourcePart, name: string): void {
    this.#open.set(`${nameOfPart(part)} ${name}`, { part, text: `${name} was not copied` });
  }

  /** Ticks off an item that the result has, or whose gap the tool reports itself. */
  bring(part: SourcePart, name: string): void {
    this.#open.delete(`${nameOfPart(part)} ${name}`);
  }

  /** Records a gap, and prints its line at once. An accepted gap is printed too. */
  miss({ part, text, count = 1, isAccepted = false }: Gap): void {
    if (count === 0) return;
    const lines = this.#lines.get(part) ?? 0;
    if (text !== null) this.#lines.set(part, lines + 1);
    if (text !== null && lines < LINES_MAX) this.progress.say(text);
    if (text !== null && lines === LINES_MAX)
      this.progress.say(`further gaps in ${nameOfPart(part)} are only counted`);
    if (isAccepted || this.allows(part)) return;
    this.#counts.set(part, (this.#counts.get(part) ?? 0) + (count ?? Number.NaN));
  }

  /** Forgets the inventory and all gaps, for a tool that starts its copy again from nothing. */
  restart(): void {
    for (const each of [this.#open, this.#counts, this.#lines]) each.clear();
  }

  /** Closes the inventory. Returns why the result is not whole, or null. `effect` is a sentence. */
  verdict(effect = ''): string | null {
    for (const gap of this.#open.values()) this.miss(gap);
    this.#open.clear();
    if (this.#counts.size === 0) return null;
    const parts = [...this.#counts].map(
      ([part, count]) => `${nameOfPart(part)} (${Number.isNaN(count) ? 'number unknown' : count})`,
    );
    const words = [...(this.#allowed ?? []), ...this.#counts.keys()].map(wordOfPart).join();
    const advice = this.#allowed === null ? '' : `To accept that, add ${MISSING_FLAG} ${words}`;
    const cause = `the result is not whole. Missing or changed: ${parts.join(', ')}.`;
    return [cause, effect, advice].filter(Boolean).join(' ');
  }
}
