import { join } from 'node:path';
import type { LoneNode } from '../../backup/testing/backup-stage.ts';
import * as exporting from '../export.ts';
import * as importing from '../import.ts';
import { runQuietly } from './captured.ts';

/** Runs `export` or `import` with a URL, or a file in the node's folder. The texts leave that folder out. */
export async function kv(node: LoneNode, line: string) {
  const [command, name, ...flags] = line.split(' ');
  const source = name!.endsWith('.jsonl')
    ? `--nodes=${node.hostPort}`
    : `--http=${node.httpHostPort}`;
  const where = command === 'export' ? source : `--to=${node.hostPort}`;
  const place = name!.includes('://') ? name! : join(node.directory, name!);
  const args = [command!, place, where, ...flags];
  const { exit, listed, said } = await runQuietly([exporting, importing], args);
  const shortened = (text: string): string => text.replaceAll(`${node.directory}/`, '');
  return { exit, listed: shortened(listed), said: shortened(said) };
}
