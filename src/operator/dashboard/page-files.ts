/** Finds the files of the built dashboard. `node ui/build.ts` writes them to one flat folder. */
import { readFile } from 'node:fs/promises';

const FOLDER = new URL('../../../ui/dist/', import.meta.url);

/** `name` has no slash. Null: there is no such file. */
export async function readPageFile(name: string): Promise<Uint8Array | null> {
  return await readFile(new URL(name, FOLDER)).catch(() => null);
}
