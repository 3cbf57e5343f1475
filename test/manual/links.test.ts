/** Every link and every path of the manual leads somewhere, and the index reaches every page. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { expect, test } from 'vitest';

const ROOT = join(import.meta.dirname, '../..');
const INDEX = 'docs/README.md';
/** Released messages and deployment files name these paths, so they must stay even if no current file names them. */
const RELEASED_PATHS = [
  'docs/concepts/groups.md',
  'docs/develop/redis-failover.md',
  'docs/operate/backup.md#an-entry-stops-every-node',
  'docs/operate/kubernetes.md',
  'docs/operate/redis-operations.md',
  'docs/operate/sizing.md#memory',
  'docs/operate/standby.md',
  'docs/operate/systemd.md',
  'docs/operate/upgrades.md#elements-above-the-limit',
  'docs/operate/upgrades.md#keys-above-the-limit',
  'docs/reference/api.md',
  'docs/reference/commands.md',
  'docs/reference/differences.md',
  'docs/reference/limits.md',
  'docs/reference/settings.md',
];

const FOLDERS = '.ci bench bin clients deploy docs native scripts sim src test ui'.split(' ');
const GENERATED_FOLDER =
  /^(\..*|node_modules|build|dist|prebuilt|target|__pycache__|.*\.egg-info)$/;
/** A name without an extension is a script, a Dockerfile or the like. */
const TEXT_FILE =
  /^[A-Za-z]+$|\.(md|[cm]?[jt]sx?|py|go|rs|cc?|h|sh|ya?ml|toml|json|html|txt|tsv|service|cfg)$/;

/** Both paths are relative to the repository's root. */
interface Link {
  readonly source: string;
  readonly target: string;
  readonly anchor: string | undefined;
}

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');

function filesIn(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (!entry.isDirectory()) return entry.isFile() && TEXT_FILE.test(entry.name) ? [path] : [];
    const isSource = folder === '.' ? FOLDERS.includes(path) : !GENERATED_FOLDER.test(entry.name);
    return isSource ? filesIn(path) : [];
  });
}

const withoutBlocks = (text: string): string => text.replace(/^ *```.*?^ *```$/gms, '');

/** The anchors that GitHub gives to headings. A repeated one gets a number. */
function anchorsIn(text: string): string[] {
  const names = [...withoutBlocks(text).matchAll(/^#+ (.*)/gm)].map(([, title]) =>
    title!
      .toLowerCase()
      .replace(/[^\p{L}\p{N}_ -]/gu, '')
      .replaceAll(' ', '-'),
  );
  return names.map((name, at) => {
    const earlier = names.slice(0, at).filter((other) => other === name).length;
    return earlier === 0 ? name : `${name}-${earlier}`;
  });
}

/** The relative links of a page: inline, as definitions, and in HTML. */
function linksIn(source: string, text = read(source)): Link[] {
  const prose = withoutBlocks(text).replace(/`[^`\n]*`/g, '');
  return [...prose.matchAll(/(?:\]\(|^\[[^\]]+\]: |\b(?:src|href)=")([^\s)"]+)/gm)]
    .filter(([, address]) => !/^[a-z]+:/.test(address!))
    .map(([, address]) => {
      const [path, anchor] = address!.split('#');
      return { source, target: path ? join(dirname(source), path) : source, anchor };
    });
}

/** The paths of the manual that a file names anywhere, except inside a URL. */
function pathsIn(source: string): Link[] {
  const text = read(source).replace(/https?:\/\/\S+/g, '');
  return [...text.matchAll(/\b(docs\/[\w/-]+(?:\.[a-z]+)?)(?:#([\w-]+))?/g)].map(
    ([, target, anchor]) => ({ source, target: target!, anchor }),
  );
}

function isBroken({ target, anchor }: Link): boolean {
  if (!existsSync(join(ROOT, target))) return true;
  if (anchor === undefined) return false;
  return !target.endsWith('.md') || !anchorsIn(read(target)).includes(anchor);
}

const files = filesIn('.');
const pages = files.filter((path) => path.endsWith('.md'));
const links = pages.flatMap((page) => linksIn(page));

test('a missing file or heading is found, and code and other sites are left alone', () => {
  const good = '[a](#operate) [b](../LICENSE) [c](https://example.com/c) `[d](d.md)`';
  const bad = '[e](e.md) [f](#f) <img src="g.png">\n[h]: ../README.md#h';
  expect(linksIn(INDEX, good).map(isBroken)).toEqual([false, false]);
  expect(linksIn(INDEX, bad).map(isBroken)).toEqual([true, true, true, true]);
  expect(anchorsIn("# A's `b`\n```sh\n# c\n```\n## A's b\n")).toEqual(['as-b', 'as-b-1']);
});

test('every relative link in a Markdown file leads to a file, and to its heading', () => {
  expect(links.length).toBeGreaterThan(500);
  expect(links.filter(isBroken)).toEqual([]);
});

test('every path of the manual that a file names exists, with its heading', () => {
  const paths = files.flatMap(pathsIn);
  expect(paths.length).toBeGreaterThan(200);
  expect(paths.filter(isBroken)).toEqual([]);
});

test('the index lists every page, itself or through the index of a folder', () => {
  const manual = pages.filter((page) => page.startsWith('docs/'));
  const reached = new Set([INDEX]);
  for (const page of reached) {
    if (!manual.includes(page) || !page.endsWith('/README.md')) continue;
    for (const { target } of linksIn(page)) reached.add(target);
  }
  expect(manual.filter((page) => !reached.has(page))).toEqual([]);
});

test.each(RELEASED_PATHS)('%s, which a released message names, still exists', (path) => {
  const [target, anchor] = path.split('#');
  expect(isBroken({ source: INDEX, target: target!, anchor })).toBe(false);
});
