/** Writes the library's types to lib/: those of its entry points, and all that they refer to. */
import { dirname, resolve } from 'node:path';
import ts from 'typescript';

export function writeDeclarations(): void {
  const { config } = ts.readConfigFile('tsconfig.base.json', ts.sys.readFile);
  const { options } = ts.convertCompilerOptionsFromJson(config.compilerOptions, '.');
  const files = new Set([resolve('src/index.ts'), resolve('src/testing.ts')]);
  const program = ts.createProgram([...files], {
    ...options,
    types: ['node'],
    noEmit: false,
    noCheck: true,
    declaration: true,
    emitDeclarationOnly: true,
    rootDir: 'src',
    outDir: 'lib',
  });
  // The set grows during the loop.
  for (const file of files) {
    const { emitSkipped } = program.emit(program.getSourceFile(file), (target, text) => {
      ts.sys.writeFile(target, text);
      for (const { fileName } of ts.preProcessFile(text).importedFiles) {
        if (/^\..*\.ts$/.test(fileName)) files.add(resolve(dirname(file), fileName));
      }
    });
    if (emitSkipped) throw new Error(`cannot write the types of ${file}; run npm run types`);
  }
}
