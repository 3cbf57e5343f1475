/** Sums the probe hits and proved stalls of a range of seeds. */
import { PROBES } from '../check/probes/catalogue.ts';
import type { SeedReport, WorldName } from './report.ts';

const COLUMN = 34;

export class Coverage {
  readonly #names: readonly string[];
  /** By probe: how many runs have hit it. */
  readonly #runs = new Map<string, number>();
  /** By probe: the lowest seed that has hit it. */
  readonly #firstSeeds = new Map<string, bigint>();
  /** By reason: how many runs stalled. */
  readonly #stalls = new Map<string, number>();

  constructor(...worlds: WorldName[]) {
    // The worlds of reads and of dense seeds have the probes of a cluster.
    const covered = worlds.map((world) =>
      world === 'reads' || world === 'dense' ? 'cluster' : world,
    );
    this.#names = PROBES.filter((probe) => covered.includes(probe.world)).map(({ name }) => name);
  }

  add({ seed, probes, stall }: SeedReport): void {
    for (const name of Object.keys(probes)) {
      this.#runs.set(name, (this.#runs.get(name) ?? 0) + 1);
      const first = this.#firstSeeds.get(name);
      if (first === undefined || BigInt(seed) < first) this.#firstSeeds.set(name, BigInt(seed));
    }
    if (stall === null) return;
    this.#stalls.set(stall.reason, (this.#stalls.get(stall.reason) ?? 0) + 1);
  }

  /** Runs by reason, sorted. */
  stalls(): Record<string, number> {
    const reasons = [...this.#stalls.keys()].sort();
    return Object.fromEntries(reasons.map((reason) => [reason, this.#stalls.get(reason)!]));
  }

  /** In the order of the catalogue. */
  missed(): string[] {
    return this.#names.filter((name) => !this.#runs.has(name));
  }

  /** Runs by probe, 0 for what was missed. */
  counts(): Record<string, number> {
    return Object.fromEntries(this.#names.map((name) => [name, this.#runs.get(name) ?? 0]));
  }

  /** Summary lines, and a description of each missed probe. */
  lines(): string[] {
    const stalls = Object.entries(this.stalls()).map(([reason, count]) => `${reason} ${count}`);
    const proved = stalls.length === 0 ? [] : [`stalls proved: ${stalls.join(', ')}`];
    return [...proved, ...this.#probeLines()];
  }

  /** Names the three probes that the seeds were slowest to hit. */
  #latestLine(): string {
    const firstOf = (name: string): bigint => this.#firstSeeds.get(name)!;
    const latest = this.#names.toSorted((a, b) => Number(firstOf(b) - firstOf(a))).slice(0, 3);
    return `hit last: ${latest.map((name) => `${name} by seed ${firstOf(name)}`).join(', ')}`;
  }

  #probeLines(): string[] {
    const missed = this.missed();
    const head = `${this.#names.length - missed.length} of ${this.#names.length} probes hit`;
    if (missed.length === 0) return [head, this.#latestLine()];
    const sentences = new Map(PROBES.map(({ name, sentence }) => [name, sentence]));
    return [
      `${head}; never:`,
      ...missed.map((name) => `  ${name.padEnd(COLUMN)} ${sentences.get(name)}`),
    ];
  }
}
