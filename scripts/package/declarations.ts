/** Writes the library's types to lib/: those of its entry points, and all that they refer to. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { API } from 'typescript/sync';

/** The relative path in an import, an export or an imported type. */
const REFERENCE = /(?:from |import ?\(?)['"](\.[^'"]*\.ts)['"]/g;

export function writeDeclarations(): void {
  const compiler = new API();
  const { options } = compiler.parseConfigFile(resolve('tsconfig.base.json'));
  const files = new Set([resolve('src/index.ts'), resolve('src/testing.ts')]);
  const program = compiler.createProgram([...files], {
    ...options,
    types: ['node'],
    noCheck: true,
    rootDir: resolve('src'),
    outDir: resolve('lib'),
  });
  // The set grows during the loop.
  for (const file of files) {
    const { emitSkipped, outputFiles } = program.getDeclarationEmit([file]);
    if (emitSkipped) throw new Error(`cannot write the types of ${file}; run npm run types`);
    for (const [target, { text }] of outputFiles) {
      mkdirSync(dirname(target), { recursive: true });
      writeFileSync(target, text);
      for (const [, path] of text.matchAll(REFERENCE)) files.add(resolve(dirname(file), path!));
    }
  }
  compiler.close();
}
