/**
 * The native helper's own tests, in three builds: plain, ASan with UBSan, TSan; warnings are errors.
 *
 * Usage: node scripts/checks/native.ts [--build] [--short] [plain|address|thread …]
 *
 * Each has a folder of its own below native/build, so a second run builds only what has changed.
 * The one with ASan also has the addon that the sanitized system tests use.
 * `--build` runs no test. `--short` leaves out the plain build.
 */
import { spawnSync } from 'node:child_process';
import { parseArgs } from 'node:util';
import { ADDRESS_OPTIONS } from '../../test/system/storms/sanitizer.ts';

const { values, positionals: asked } = parseArgs({
  options: {
    build: { type: 'boolean', default: false },
    short: { type: 'boolean', default: false },
  },
  allowPositionals: true,
});

const SOURCE = 'native';
const BUILDS: Readonly<Record<string, readonly string[]>> = {
  plain: [],
  address: ADDRESS_OPTIONS,
  thread: ['-DAPEX_SANITIZE=thread', '-DAPEX_ADDON=OFF'],
};

function run(program: string, args: readonly string[]): boolean {
  const { status, error } = spawnSync(program, args, { stdio: 'inherit' });
  if (error !== undefined) process.stdout.write(`${program}: ${error.message}\n`);
  return status === 0;
}

function check(name: string, options: readonly string[]): boolean {
  process.stdout.write(`native, ${name}\n`);
  const folder = `${SOURCE}/build/check-${name}`;
  return (
    run('cmake', ['-S', SOURCE, '-B', folder, '-DAPEX_WERROR=ON', ...options]) &&
    run('cmake', ['--build', folder, '--parallel', '2']) &&
    (values.build || run('ctest', ['--test-dir', folder, '-j', '2', '--output-on-failure']))
  );
}

const usual = Object.keys(BUILDS).filter((name) => !values.short || name !== 'plain');
for (const name of asked.length > 0 ? asked : usual) {
  const options = BUILDS[name];
  if (options === undefined) process.stdout.write(`there is no build "${name}"\n`);
  if (options === undefined || !check(name, options)) {
    process.exitCode = 1;
    break;
  }
}
