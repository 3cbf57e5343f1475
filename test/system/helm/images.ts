/** The images that the pods can pull. Each has the Dockerfile's settings, and runs a bundle of `kv`. */
import { existsSync, mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { borrowImage, type Image } from '../deploy/dockerfile.ts';
import { REPOSITORY, succeed } from '../harness/programs.ts';
import { releaseOf, unpackRelease } from '../integration/released.ts';

export const RELEASED = '0e688ae8';

/** Returns the script that runs the bundle, which starts several times faster than the sources. */
async function bundleIn(sources: string): Promise<string> {
  const code = "await (await import('./scripts/package/bundle.ts')).bundle()";
  await succeed(['env', '-C', sources, process.execPath, '-e', code]);
  return `exec '${process.execPath}' '${sources}/lib/kv.js' "$@"`;
}

/** The image `broken` ends at once, like a node with a wrong flag. */
export async function makeImages(folder: string): Promise<Map<string, Image>> {
  const [released, current] = [join(folder, 'release'), join(folder, 'sources')];
  await unpackRelease(releaseOf(RELEASED), folder);
  mkdirSync(current);
  await succeed(['sh', '-c', 'cp -r src sim scripts *.json "$0"', current]);
  for (const name of ['clients', 'native', 'node_modules', 'ui']) {
    symlinkSync(join(REPOSITORY, name), join(current, name));
  }
  const scripts = {
    current: await bundleIn(current),
    [RELEASED]: await bundleIn(released),
    broken: 'exit 2',
  };
  const sources = [
    '.',
    'node_modules',
    'native/build',
    dirname(process.execPath),
    released,
    current,
  ]
    .map((path) => resolve(REPOSITORY, path))
    .filter(existsSync)
    .map((path) => realpathSync(path));
  const images = new Map<string, Image>();
  for (const [tag, script] of Object.entries(scripts)) {
    const home = join(folder, tag);
    mkdirSync(home);
    writeFileSync(join(home, 'kv'), `#!/bin/sh\n${script}\n`);
    const image = await borrowImage(join(home, 'kv'), home);
    for (const path of sources) image.borrowed[path] = path;
    images.set(`apex-kv:${tag}`, image);
  }
  return images;
}
