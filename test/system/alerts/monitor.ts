/**
 * Runs the shipped alerts on real scrapes, with promtool's clock in place of a wait.
 *
 * Each scrape stands for a minute. After the last one the trouble goes on: gauges keep their value, and
 * counters and ages rise as they did in the last minute.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Fixture } from '../harness/fixture.ts';
import { REPOSITORY, run } from '../harness/programs.ts';
import { eventually } from '../harness/repeat.ts';

const RULE_FILE = join(REPOSITORY, 'deploy/prometheus/alerts.yml');
const RULES = readFileSync(RULE_FILE, 'utf8');
const USED = new Set(['up', ...RULES.match(/\b(apex|process)_\w+/g)!]);
const RISES = /_(total|bucket|age_seconds)\{/;
/** The slowest alert waits for 30. */
const LATER_MINUTES = 40;

/** The alerts that no trouble has fired yet. */
export const unfired = new Set(RULES.match(/(?<=- alert: )\w+/g));

type Scrape = ReadonlyMap<string, number>;

/** promtool cannot continue a series from infinity. */
const numberOf = (value: string): number =>
  value === '+Inf' ? Number.MAX_SAFE_INTEGER : Number(value);

export class Monitor {
  /** By instance. Each returns its page of metrics, or null if it is down. */
  readonly targets = new Map<string, () => Promise<string | null>>();
  readonly #fixture: Fixture;

  constructor(fixture: Fixture) {
    this.#fixture = fixture;
  }

  /** Checks that these alerts are silent before the trouble, and fire after it. */
  expect(alerts: string[], cause: (scrape: () => Promise<void>) => unknown): Promise<void> {
    return this.#fixture.step(alerts.join(', '), async () => {
      const scrapes = [await this.#scrape()];
      assert.deepEqual(await this.#firing(alerts, scrapes), [], `${alerts} fired early`);
      await cause(async () => void scrapes.push(await this.#scrape()));
      await eventually(async () => {
        assert.deepEqual(await this.#firing(alerts, [...scrapes, await this.#scrape()]), alerts);
      });
      for (const alert of alerts) unfired.delete(alert);
    });
  }

  async #scrape(): Promise<Scrape> {
    const samples = new Map<string, number>();
    for (const [instance, read] of this.targets) {
      const page = await read();
      const text = `${page ?? ''}\nup ${Number(page !== null)}`;
      for (const [, name, labels = '', value] of text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)) {
        if (!USED.has(name!)) continue;
        samples.set(`${name}{job="apex-kv",instance="${instance}",${labels}}`, numberOf(value!));
      }
    }
    return samples;
  }

  async #firing(alerts: readonly string[], scrapes: readonly Scrape[]): Promise<string[]> {
    const names = new Set(scrapes.flatMap((scrape) => [...scrape.keys()]));
    const inputs = [...names].map((series) => ({ series, values: valuesOf(series, scrapes) }));
    const expr = 'max_over_time(ALERTS{alertstate="firing"}[1d])';
    const query = { expr, eval_time: `${LATER_MINUTES}m`, exp_samples: [] };
    const tests = [{ interval: '1m', input_series: inputs, promql_expr_test: [query] }];
    const file = this.#fixture.write(
      'scrapes.yml',
      JSON.stringify({ rule_files: [RULE_FILE], tests }),
    );
    // The query expects nothing, so promtool lists what has fired.
    const { status, output } = await run(['promtool', 'test', 'rules', file]);
    const fired = new Set(output.match(/(?<=alertname=\W+)\w+/g));
    assert(status === 0 || fired.size > 0, output);
    return alerts.filter((alert) => fired.has(alert));
  }
}

function valuesOf(series: string, scrapes: readonly Scrape[]): string {
  const values = scrapes.map((scrape) => scrape.get(series));
  const last = values.pop();
  const earlier = values.map((value) => `${value ?? 'stale'} `).join('');
  if (last === undefined) return `${earlier}stale`;
  const rise = RISES.test(series) ? Math.max(0, last - (values.at(-1) ?? last)) : 0;
  return `${earlier}${last}+${rise}x${LATER_MINUTES}`;
}
