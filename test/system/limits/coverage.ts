/** Counts what a search has tried, so that a search without a finding shows what it is worth. */
import type { Step } from './plan.ts';
import { ROWS } from './rows.ts';

/** It counts by name. */
class Tally extends Map<string, number> {
  add(name: string): void {
    this.set(name, (this.get(name) ?? 0) + 1);
  }

  text(countOf = (name: string): string => `${this.get(name)}`): string {
    return [...this]
      .sort((a, b) => b[1] - a[1])
      .map(([name]) => `${name} ${countOf(name)}`)
      .join(', ');
  }
}

export class Coverage {
  hashes = 0;
  deleted = 0;
  restored = 0;
  readonly #levels = new Tally();
  readonly #sent = new Tally();
  readonly #accepted = new Tally();
  readonly #errors = new Tally();
  readonly #rows = new Set<string>();
  readonly #acceptedRows = new Set<string>();

  noteStep({ label, row }: Step, level: number, error: string | null): void {
    this.#levels.add(`level ${level}:`);
    this.#sent.add(label);
    if (row !== null) this.#rows.add(row);
    if (row !== null && error === null) this.#acceptedRows.add(row);
    if (error === null) this.#accepted.add(label);
    else
      this.#errors.add(
        (/\b[A-Z]+(_[A-Z]+)+\b/.exec(error) ?? /^[A-Z]{3,}|^etcdserver/.exec(error))?.[0] ??
          'other',
      );
  }

  lines(): string[] {
    return [
      `steps      ${this.#levels.text()}`,
      `accepted   ${this.#sent.text((name) => `${this.#accepted.get(name) ?? 0}/${this.#sent.get(name)}`)}`,
      `refused    ${this.#errors.text()}`,
      `commands   ${this.#rows.size} of the table's ${ROWS.length} were drawn, and ${this.#acceptedRows.size} ran without an error`,
      `checked    ${this.hashes} state hashes, ${this.deleted} deleted keys, ${this.restored} restored keys`,
    ];
  }
}
