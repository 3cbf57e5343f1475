/** The tables of docs/develop/clients.md that runs write. Each follows a comment with its name. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './shell.ts';

const MANUAL = join(ROOT, 'docs/develop/clients.md');

const placeOf = (name: string) => new RegExp(`(?<=<!-- ${name} -->\n\n)(?:\\|.*\n)+`);

export function tableOf([head, ...rows]: readonly (readonly string[])[]): string {
  const lines = [head!, head!.map(() => '---'), ...rows];
  return lines.map((cells) => `| ${cells.join(' | ')} |\n`).join('');
}

export function readTable(name: string): string | undefined {
  return placeOf(name).exec(readFileSync(MANUAL, 'utf8'))?.[0];
}

export function writeTable(name: string, table: string): void {
  writeFileSync(MANUAL, readFileSync(MANUAL, 'utf8').replace(placeOf(name), table));
}
