/**
 * Checks that the globals of Node and the browser do not compile in the project of the machines and the simulator.
 *
 * It compiles the whole project with one extra file, so it also catches a package that pulls in
 * Node's types.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

import { expect, test } from 'vitest';
import { compiler } from './syntax.ts';

const forbidden = [
  ...['process', 'Buffer', 'console', 'performance', 'crypto', 'TextEncoder', 'fetch'],
  ...['setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask', 'window', 'document'],
];

/** The names that `file` uses and the project `project` does not know. */
function unknownNames(project: string, file: string): readonly string[] {
  const { fileNames, options } = compiler.parseConfigFile(resolve(project));
  const program = compiler.createProgram([...fileNames, file], options);
  return program
    .getSemanticDiagnostics(file)
    .flatMap(({ text }) => /^Cannot find name '(\w+)'/.exec(text)?.[1] ?? []);
}

test('tsconfig.pure.json knows neither Node nor the browser', () => {
  const folder = mkdtempSync(join(tmpdir(), 'apex-types-'));
  const file = join(folder, 'offender.ts');
  writeFileSync(file, forbidden.map((name) => `export const its_${name} = ${name};`).join('\n'));
  const unknown = unknownNames('tsconfig.pure.json', file);
  rmSync(folder, { recursive: true });
  expect(unknown).toEqual(forbidden);
});
