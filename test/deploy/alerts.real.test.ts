/** scripts/deploy/lint.sh runs the alerts' tests. This checks that none is left out. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { ROOT } from './node.ts';

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');

test('every alert has a remedy, fires in a test, and is in the manual', () => {
  const firing = parse(read('deploy/prometheus/alerts.test.yml'))
    .tests.flatMap((one: { alert_rule_test: unknown[] }) => one.alert_rule_test)
    .filter((one: { exp_alerts: unknown[] }) => one.exp_alerts.length > 0);
  const page = read('docs/operate/monitoring.md');
  for (const { alert, annotations } of parse(read('deploy/prometheus/alerts.yml')).groups[0]
    .rules) {
    expect(annotations.remedy, alert).toBeTruthy();
    expect(firing).toContainEqual(expect.objectContaining({ alertname: alert }));
    expect(page).toContain(`\`${alert}\``);
  }
});
