/** Finds the files of an append-only folder, as Redis has them since 7.0. */
import { readdir, readFile, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { savedTextOf } from '../../client/saved-text.ts';
import { readQuoted } from '../../terminal/quoting.ts';
import { usage } from '../failure.ts';
import { FileFault } from '../files/records.ts';

const MANIFEST_BYTES_MAX = 1024 * 1024;
const USUAL_FOLDER = 'appendonlydir';
/** How the name of a file in a manifest ends. */
const PART = /\.\d+\.(incr\.aof|base\.aof|base\.rdb)(\.gz)?$/;
const GZIPPED_MANIFEST = /\.manifest\.gz$/i;
const UNPACK = 'Unpack its folder with gunzip -r, and name that folder.';

const isFolder = async (path: string): Promise<boolean> =>
  (await stat(path).catch(() => null))?.isDirectory() === true;

/**
 * Returns the manifest's path if `path` is a manifest, its folder or Redis' own folder, and null
 * for any other file.
 */
export async function manifestAt(path: string): Promise<string | null> {
  if (path === '-') return null;
  const [part, kind, gzipped] = PART.exec(path) ?? [];
  if (part !== undefined) {
    const names = await readdir(dirname(path)).catch((): string[] => []);
    const manifest = basename(path).replace(PART, '.manifest');
    if (names.includes(manifest) || names.includes(`${manifest}.gz`) || kind === 'incr.aof') {
      const remedy = gzipped ? UNPACK : 'Name the folder that has its manifest.';
      throw usage(`${path} has only a part of the data. ${remedy}`);
    }
  }
  if (GZIPPED_MANIFEST.test(path)) throw usage(`${path} is gzipped. ${UNPACK}`);
  if (!(await isFolder(path))) return /\.manifest$/i.test(path) ? path : null;
  // A manifest named temp-… is one that Redis has yet to rename. macOS adds files that start with a dot.
  const all = await readdir(path);
  const names = all.filter((it) => /^(?!temp-|\.).*\.manifest$/i.test(it));
  if (names.length === 1) return join(path, names[0]!);
  if (names.length > 1) throw usage(`name one of the manifests in ${path}: ${names.join(', ')}.`);
  const packed = all.find((it) => GZIPPED_MANIFEST.test(it));
  if (packed !== undefined) return await manifestAt(join(path, packed));
  if (await isFolder(join(path, USUAL_FOLDER))) return await manifestAt(join(path, USUAL_FOLDER));
  throw usage(`the folder ${path} has no manifest of append-only files. Name a file in it.`);
}

/** The paths of the base and of the files that continue it, in order. Throws FileFault with a line. */
export async function readManifest(path: string): Promise<string[]> {
  if ((await stat(path)).size > MANIFEST_BYTES_MAX) throw new FileFault('it is no manifest');
  const { text, fault } = savedTextOf(await readFile(path));
  if (fault !== null) throw new FileFault(fault);
  const lines = Buffer.from(text)
    .toString('latin1')
    .split(/\r\n?|\n/);
  const [bases, increments]: [string[], string[]] = [[], []];
  let sequence = 0;
  for (const [at, line] of lines.entries()) {
    if (/^\s*(#|$)/.test(line)) continue;
    const fields = fieldsOf(line);
    const name = Buffer.from(fields?.get('file') ?? '', 'latin1').toString();
    const [number, type = ''] = [Number(fields?.get('seq')), fields?.get('type')];
    if (!/^[^/\0]+$/.test(name) || !(number > 0) || !/^[bih]$/.test(type)) {
      throw new FileFault('it is not like "file NAME seq NUMBER type b"', at + 1);
    }
    // Type h is history: a rewrite has replaced that file.
    if (type === 'b' && bases.push(name) > 1) throw new FileFault('it names a second base', at + 1);
    if (type !== 'i') continue;
    if (number <= sequence) throw new FileFault('its files are out of order', at + 1);
    sequence = number;
    increments.push(name);
  }
  if (bases.length + increments.length === 0) throw new FileFault('it names no file');
  return [...bases, ...increments].map((name) => join(dirname(path), name));
}

/** Parses a line of names and values. Returns null if the line is malformed. */
function fieldsOf(line: string): Map<string, string> | null {
  const words: string[] = [];
  for (const [word] of line.matchAll(/"(?:[^"\\]|\\.)*"|[^ \t]+/g)) {
    const quoted = word.startsWith('"') ? readQuoted(word, 0) : { text: word };
    if (typeof quoted === 'string') return null;
    words.push(quoted.text);
  }
  if (words.length % 2 !== 0) return null;
  return new Map(words.flatMap((it, at) => (at % 2 ? [] : [[it.toLowerCase(), words[at + 1]!]])));
}
