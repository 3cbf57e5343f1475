import { join } from 'node:path';
import { vi } from 'vitest';
import type { LoneNode } from '../../backup/testing/backup-stage.ts';
import { HOST } from '../../runtime/testing/ports.ts';
import { Progress } from '../../terminal/progress.ts';
import * as exporting from '../export.ts';
import * as importing from '../import.ts';
import { newProgram, runProgram } from '../program.ts';

/** Runs `export` or `import` with a URL, or a file in the node's folder. The texts leave that folder out. */
export async function kv(node: LoneNode, line: string) {
  const [command, name, ...flags] = line.split(' ');
  const { port, httpPort } = node.members[0]!.listeners.ports;
  const source = name!.endsWith('.jsonl')
    ? `--nodes=${HOST}:${port}`
    : `--http=${HOST}:${httpPort}`;
  const where = command === 'export' ? source : `--to=${HOST}:${port}`;
  const spies = [process.stdout, process.stderr].map((it) =>
    vi.spyOn(it, 'write').mockReturnValue(true),
  );
  // Lines of progress appear only on a slow machine.
  const showing = vi.spyOn(Progress.prototype, 'show').mockReturnValue();
  const args = [
    command!,
    name!.includes('://') ? name! : join(node.directory, name!),
    where,
    ...flags,
  ];
  const exit = (await runProgram(newProgram([exporting, importing]), args)) ?? process.exitCode;
  const [listed, said] = spies.map((spy) =>
    spy.mock.calls
      .map(([chunk]) => chunk)
      .join('')
      .replaceAll(`${node.directory}/`, ''),
  );
  for (const spy of [...spies, showing]) spy.mockRestore();
  process.exitCode = undefined;
  return { exit, listed, said };
}
