/**
 * Builds a single executable: Node, with the npm package and its dependencies inside.
 *
 * Node serves these files from a virtual file system and loads the native helper from memory. So
 * the executable unpacks nothing, and the code in it runs as it does in an installed package.
 * A launcher adds the shared libraries, for systems that lack them.
 */
import { globSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { addLauncher } from './launcher.ts';
import type { Libraries } from './libraries.ts';
import { productionFolders } from './parts.ts';
import { run, temporaryFolder } from './run.ts';

export interface ExecutableTarget {
  /** Such as `linux-x64-glibc`. */
  readonly platform: string;
  /** A Node for that platform, of this process's version. */
  readonly node: string;
  /** Null: it needs those of the system. */
  readonly libraries: Libraries | null;
  readonly output: string;
}

/** Call `buildContents` first. */
export function buildExecutable({ platform, node, libraries, output }: ExecutableTarget): void {
  using work = temporaryFolder();
  const main = join(work.path, 'kv.mjs');
  writeFileSync(main, "import './lib/kv.js';\n");
  const files = [...packageFiles(platform), ...dependencyFiles()];
  const config = {
    main,
    mainFormat: 'module',
    executable: node,
    output,
    useVfs: true,
    disableExperimentalSEAWarning: true,
    execArgv: nodeFlags(),
    assets: Object.fromEntries(files.map((file) => [file, file])),
  };
  writeFileSync(join(work.path, 'config.json'), JSON.stringify(config));
  run(process.execPath, ['--build-sea', join(work.path, 'config.json')]);
  if (libraries !== null) addLauncher(output, platform, libraries);
}

function nodeFlags(): string[] {
  const heap = [...readFileSync('bin/kv', 'utf8').matchAll(/^heap\w*='(.+)'$/gm)];
  const preload = readFileSync('scripts/package/preload.mjs').toString('base64');
  return [
    ...heap.flatMap(([, flags]) => flags!.split(' ')),
    '--experimental-vfs',
    '--disable-warning=ExperimentalWarning',
    `--import=data:text/javascript;base64,${preload}`,
  ];
}

/** What the tarball has, without its manual and the helpers of other platforms. */
function packageFiles(platform: string): string[] {
  const listing = run('npm', [
    'pack',
    '--dry-run',
    '--json',
    '--ignore-scripts',
    '--foreground-scripts=false',
  ]);
  // npm 11 prints an array, and npm 12 an object.
  const [{ files }] = Object.values(JSON.parse(listing)) as [{ files: { path: string }[] }];
  return files
    .map(({ path }) => path)
    .filter((path) => !/^(docs|native)\//.test(path) || path.includes(`/${platform}/`));
}

function dependencyFiles(): string[] {
  // Of the packages of Lua and Snowball we use only the WebAssembly modules.
  const endings = (folder: string) =>
    /wasmoon|multilingual-stemmer/.test(folder) ? 'wasm' : 'js,cjs,mjs';
  const patterns = productionFolders().map((folder) => `${folder}/**/*.{${endings(folder)},json}`);
  return globSync(patterns).filter(
    (path) => !/\/(tests?|benchmarks?|examples?)\//.test(path) && statSync(path).isFile(),
  );
}
