/** The tables of the manual that runs write. Each follows a comment with its name. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './shell.ts';

const PAGES = {
  features: join(ROOT, 'clients/conformance/README.md'),
  speed: join(ROOT, 'docs/reference/performance.md'),
};
type TableName = keyof typeof PAGES;

const placeOf = (name: TableName) => new RegExp(`(?<=<!-- ${name} -->\n\n)(?:\\|.*\n)+`);

export function tableOf([head, ...rows]: readonly (readonly string[])[]): string {
  const lines = [head!, head!.map(() => '---'), ...rows];
  return lines.map((cells) => `| ${cells.join(' | ')} |\n`).join('');
}

export function readTable(name: TableName): string | undefined {
  return placeOf(name).exec(readFileSync(PAGES[name], 'utf8'))?.[0];
}

export function writeTable(name: TableName, table: string): void {
  writeFileSync(PAGES[name], readFileSync(PAGES[name], 'utf8').replace(placeOf(name), table));
}
