/** Parses TypeScript for the tests that read syntax trees. The compiler runs in a process that ends with this one. */
import type { SourceFile } from 'typescript/ast';
import { API } from 'typescript/sync';

export const compiler = new API();

/** The extension of `file` decides whether the text may have JSX. */
export function parse(text: string, file = 'source.ts'): SourceFile {
  // The tree is a copy, so it outlives the compiler's own.
  using retained = compiler.createSourceFile(file, text);
  return retained.sourceFile;
}
