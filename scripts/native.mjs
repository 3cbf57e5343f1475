// Builds the native helper (native/) into native/build, if CMake and a compiler are installed.
//
// 1. Without them, or if the build fails, the plain ports run. One line gives the reason.
// 2. Nothing is downloaded: Node's headers come with the npm package `node`.
// 3. An up-to-date build takes a tenth of a second. So it runs before all checks and `npm start`,
//    and the addon is never older than its sources.
//
// This file runs on Node 20 and imports nothing that has to be installed first.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const source = join(root, 'native');
const build = join(source, 'build');
const logFile = join(build, 'build.log');

/** Returns null on success, or the reason why there is no addon. */
export function buildNative() {
  if (!existsSync(join(source, 'CMakeLists.txt'))) return 'there is no native/ here';
  if (run('cmake', ['--version']).error !== undefined) return 'cmake is not installed';
  mkdirSync(build, { recursive: true });
  const steps = [
    ['cmake', ['-S', source, '-B', build]],
    ['cmake', ['--build', build, '--target', 'apex', '--parallel', '2']],
  ];
  // A failed configure step leaves CMakeCache.txt, but not this file.
  if (existsSync(join(build, 'cmake_install.cmake'))) steps.shift();
  for (const [program, args] of steps) {
    const { status, stdout, stderr } = run(program, args);
    if (status === 0) continue;
    writeFileSync(logFile, `${stdout}${stderr}`);
    return `the build failed (${logFile})`;
  }
  return null;
}

/** Builds, and prints one line on failure. */
export function buildNativeOrWarn() {
  const reason = buildNative();
  if (reason !== null) {
    process.stderr.write(`apex-kv: no native helper: ${reason}; the plain ports run\n`);
  }
}

function run(program, args) {
  return spawnSync(program, args, { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 26 });
}
