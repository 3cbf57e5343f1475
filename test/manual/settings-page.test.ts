/** docs/reference/settings.md has the table of settings. `vitest run -u` on this file rewrites it. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import {
  defaultOf,
  SETTING_TABLE,
  type Setting,
  settingText,
} from '../../src/core/setting-table.ts';

const PAGE = fileURLToPath(new URL('../../docs/reference/settings.md', import.meta.url));
const HEAD =
  '| setting, and its name in JSON | default | means | value | restore | standby |\n|---|---|---|---|---|---|\n';

function rowOf(setting: Setting): string {
  const { key, name, page, summary, kind, isFixed, restore, standby } = setting;
  const cells = [
    `[\`${name}\`](../${page})${key === name ? '' : `, \`${key}\``}`,
    settingText(setting, defaultOf(setting) ?? ''),
    `${summary}.${isFixed ? ' It is fixed when the cluster forms.' : ''}`,
    kind.help.replace(/[*$]/g, '\\$&'),
    restore === null ? 'own' : 'copied',
    standby,
  ];
  return `| ${cells.join(' | ')} |\n`;
}

test('the manual has every row of the table of settings', async () => {
  const table = `\n${HEAD}${SETTING_TABLE.map(rowOf).join('')}\n`;
  const page = readFileSync(PAGE, 'utf8').replace(/(?<=-->\n).*(?=<!-- End)/s, () => table);
  await expect(page).toMatchFileSnapshot(PAGE);
});
