/**
 * Builds the native helper for each platform that has a compiler here, into native/prebuilt.
 *
 * The C++ library is linked statically, so a helper needs only the C library.
 */
import { cpSync, rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { platformName } from '../../src/runtime/native/platform.ts';
import { isInstalled, run, say } from './run.ts';

/** The platforms of a release, with their cross compilers. */
export const CROSS_COMPILERS: ReadonlyMap<string, string> = new Map([
  ['linux-x64-glibc', 'x86_64-linux-gnu-g++'],
  ['linux-arm64-glibc', 'aarch64-linux-gnu-g++'],
]);

const LINK_FLAGS = '-s -static-libstdc++ -Wl,--exclude-libs,ALL,--gc-sections';

export function buildHelpers(): void {
  rmSync('native/prebuilt', { recursive: true, force: true });
  for (const [platform, compiler] of new Map([...CROSS_COMPILERS, [platformName(), 'c++']])) {
    const missing = ['cmake', compiler].find((tool) => !isInstalled(tool));
    if (missing === undefined) buildHelper(platform, compiler);
    else say(`apex-kv: no native helper for ${platform}: ${missing} is not installed`);
  }
}

function buildHelper(platform: string, compiler: string): void {
  const folder = `native/build/${platform}`;
  const settings = [
    `-DCMAKE_CXX_COMPILER=${compiler}`,
    `-DCMAKE_MODULE_LINKER_FLAGS=${LINK_FLAGS}`,
    '-DAPEX_TESTS=OFF',
  ];
  run('cmake', ['-S', 'native', '-B', folder, ...settings]);
  run('cmake', ['--build', folder, '--target', 'apex', '--parallel', `${availableParallelism()}`]);
  cpSync(`${folder}/apex.node`, `native/prebuilt/${platform}/apex.node`);
}
