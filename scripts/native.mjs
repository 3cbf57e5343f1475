// Builds the native helper (native/) into native/build, if CMake and a compiler are installed.
//
// 1. Without them, or if the build fails, the plain ports run. One line gives the reason.
// 2. Nothing is downloaded: Node's headers come with its installation.
// 3. An up-to-date build takes a tenth of a second. So it runs before all checks and `npm start`,
//    and the addon is never older than its sources.
//
// This file imports nothing that has to be installed first.
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';

import { root, runStep } from './step.mjs';

const source = join(root, 'native');
const build = join(source, 'build');
const logFile = join(build, 'build.log');
/** A compiler needs several hundred megabytes, and a container may see all cores of its host. */
const jobs = Math.min(availableParallelism(), 4);

/** Returns null on success, or the reason why there is no addon. */
export async function buildNative() {
  if (!existsSync(join(source, 'CMakeLists.txt'))) return 'there is no native/ here';
  if ((await runStep('cmake', ['--version'])) !== null) return 'cmake is not installed';
  mkdirSync(build, { recursive: true });
  const steps = [
    ['cmake', ['-S', source, '-B', build]],
    ['cmake', ['--build', build, '--target', 'apex', '--parallel', `${jobs}`]],
  ];
  // A failed configure step leaves CMakeCache.txt, but not this file.
  if (existsSync(join(build, 'cmake_install.cmake'))) steps.shift();
  for (const [program, args] of steps) {
    const failure = await runStep(program, args);
    if (failure === null) continue;
    writeFileSync(logFile, failure);
    return `the build failed (${logFile})`;
  }
  return null;
}

/** Builds, and prints one line on failure. */
export async function buildNativeOrWarn() {
  const reason = await buildNative();
  if (reason !== null) {
    process.stderr.write(`apex-kv: no native helper: ${reason}; the plain ports run\n`);
  }
}
