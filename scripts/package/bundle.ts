/**
 * Bundles the `kv` command and the library (docs/internals/adr/0019-packages.md). Dependencies and
 * the JavaScript client stay outside: they need no compiling.
 *
 * 1. A node is one file, `node.js`. V8 folds a `const` of the same module into the code that uses
 *    it, but not an import, a `var` or a function declaration.
 * 2. Each module keeps the `import.meta.url` of its source file. So it finds the dashboard, the
 *    native helper and its worker threads' sources at the same relative paths as in a clone.
 * 3. A package has everything in lib/. A clone bundles only the command, into build/lib/: bundle.sh
 *    runs this file for that.
 * 4. The test server shares no file with the other commands. Their many small ones would slow its start.
 */
import {
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { type BuildOptions, build, type Plugin } from 'rolldown';

const ROOT = resolve(import.meta.dirname, '../..');
const NODE = 'src/cli/serve/main.ts';
const TEST_SERVER = 'src/test-server/server.ts';
/** A command that is running may still load a chunk of the bundle that it started from. */
const CHUNKS_KEPT_MS = 3_600_000;

const sourceUrls = (folder: string): Plugin => ({
  name: 'source-urls',
  transform: {
    filter: { code: 'import.meta.url' },
    handler(code, id) {
      const url = `import.meta.resolve(${JSON.stringify(relative(folder, id))})`;
      // No line moves, so the source map stays right.
      return { code: code.replaceAll('import.meta.url', url), map: null };
    },
  },
});

/** Rolldown declares classes with `var`. */
const constantClasses: Plugin = {
  name: 'constant-classes',
  renderChunk: (code) => ({
    code: code.replace(/^var (?=[\w$]+ = class\b)/gm, 'const '),
    map: null,
  }),
};

/**
 * V8 takes a module's function declarations for variables, and checks them before each call. So each
 * declaration gets the suffix `$`, and a constant takes its name. Declarations are hoisted, which lets
 * the constants stand on the first line. No line moves, so the source map stays right.
 */
const constantFunctions: Plugin = {
  name: 'constant-functions',
  renderChunk(code) {
    const constants: string[] = [];
    // If this matched the text of a string, the bundle would fail to load.
    const renamed = code.replace(/^(?:async )?function\*? ([\w$]+)(?=\()/gm, (head, name) => {
      constants.push(`const ${name} = ${name}$; `);
      return `${head}$`;
    });
    return { code: constants.join('') + renamed, map: null };
  },
};

type Redirects = Readonly<Record<string, string>>;

const endingIn = (name: string): RegExp => new RegExp(`/${name.replaceAll('.', '\\.')}$`);

/** Leaves out the JavaScript client, and the sources that `redirects` replaces with other files. */
const outside = (folder: string, redirects: Redirects): Plugin => ({
  name: 'outside',
  resolveId: {
    // Without a filter, the bundler would call into JavaScript for each of many thousand imports.
    filter: {
      id: [/clients\/js\//, ...Object.keys(redirects).map((file) => endingIn(basename(file)))],
    },
    handler(source, importer) {
      if (importer === undefined) return null;
      const file = relative('.', join(dirname(importer), source));
      const id = file.startsWith('clients/js/') ? relative(folder, file) : redirects[file];
      return id === undefined ? null : { id, external: true };
    },
  },
});

const optionsFor = (
  folder: string,
  input: Record<string, string>,
  redirects: Redirects,
): BuildOptions => ({
  input,
  platform: 'node',
  external: [/^[^./]/],
  makeAbsoluteExternalsRelative: false,
  plugins: [sourceUrls(folder), outside(folder, redirects), constantClasses],
  output: { dir: folder, format: 'esm', comments: false },
});

function nodeOptions(folder: string): BuildOptions {
  const options = optionsFor(folder, { node: NODE }, {});
  const map = { sourcemap: 'inline', sourcemapExcludeSources: true } as const;
  const plugins = [options.plugins, constantFunctions];
  return { ...options, plugins, output: { ...options.output, ...map } };
}

/** Works in the current folder. */
export async function bundle(): Promise<void> {
  const input = { kv: 'src/main.ts', index: 'src/index.ts' };
  await build(optionsFor('lib', input, { [NODE]: './node.js', [TEST_SERVER]: './test-server.js' }));
  await build(nodeOptions('lib'));
  await build(optionsFor('lib', { testing: 'src/testing.ts', 'test-server': TEST_SERVER }, {}));
}

/** Bundles the command of any version, from the current folder into `folder`/kv.js. */
export async function bundleRelease(folder: string): Promise<void> {
  await build(optionsFor(folder, { kv: 'src/main.ts' }, {}));
}

/**
 * Other processes may be starting from `folder`, so each file appears whole, and a chunk's name has
 * the hash of its content. kv.js comes last, and has the time at which the build began.
 */
async function bundleClone(folder: string): Promise<void> {
  const startedAt = new Date();
  const commandOptions = optionsFor(folder, { kv: 'src/main.ts' }, { [NODE]: './node.js' });
  const [node, commands] = await Promise.all([
    build({ ...nodeOptions(folder), write: false }),
    build({ ...commandOptions, write: false }),
  ]);
  if (node.output.length > 1) throw new Error('node.js must be one file: it has a dynamic import');
  mkdirSync(folder, { recursive: true });
  removeOldChunks(folder);
  const [entry, ...chunks] = commands.output;
  for (const file of [...node.output, ...chunks, entry]) {
    const temporary = join(folder, `${process.pid}.tmp`);
    writeFileSync(temporary, file.type === 'chunk' ? file.code : file.source);
    utimesSync(temporary, startedAt, startedAt);
    renameSync(temporary, join(folder, file.fileName));
  }
}

/** Keeps the files of the last build, and those of the builds shortly before it. */
function removeOldChunks(folder: string): void {
  const writtenAt = (name: string): number =>
    statSync(join(folder, name), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const keptFrom = Math.min(writtenAt('kv.js'), Date.now()) - CHUNKS_KEPT_MS;
  for (const name of readdirSync(folder)) {
    if (writtenAt(name) < keptFrom) rmSync(join(folder, name), { force: true });
  }
}

if (import.meta.main) {
  process.chdir(ROOT);
  await bundleClone('build/lib');
}
