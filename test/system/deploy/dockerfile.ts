/** Builds the Dockerfile without a container engine: each stage is a folder, each RUN a chroot. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Fixture } from '../harness/fixture.ts';
import { output, REPOSITORY, Started, succeed } from '../harness/programs.ts';
import { onlyVariables, SYSTEM_PATH } from './namespaces.ts';

export interface Image {
  readonly root: string;
  /** Its `kv`, as a path of this machine. */
  readonly executable: string;
  /** Folders of this machine that stand in for its own, by their path in the image. */
  readonly borrowed: Record<string, string>;
  readonly environment: Record<string, string>;
  workdir: string;
  user: string;
  entrypoint: string[];
  command: string[];
  healthcheck: string[];
}

function instructions(): RegExpExecArray[] {
  const text = readFileSync(join(REPOSITORY, 'Dockerfile'), 'utf8').replaceAll('\\\n', '');
  return [...text.matchAll(/^([^#\s]+) (.*)$/gm)];
}

const emptyImage = (root: string): Image => ({
  root,
  executable: join(root, 'usr/local/bin/kv'),
  borrowed: {},
  environment: { PATH: SYSTEM_PATH },
  workdir: '/',
  user: '0:0',
  entrypoint: [],
  command: [],
  healthcheck: [],
});

/** The settings of the last stage, with the given `kv` and this machine's other programs. */
export async function borrowImage(executable: string, folder: string): Promise<Image> {
  const image = {
    ...emptyImage(join(folder, 'image')),
    executable,
    borrowed: { '/usr': '/usr' },
    environment: { PATH: `/opt:${SYSTEM_PATH}` },
  };
  const all = instructions();
  for (const [, word, rest] of all.slice(all.findLastIndex(([, it]) => it === 'FROM') + 1)) {
    if (word !== 'RUN' && word !== 'COPY') await apply(image, word!, rest!, new Map());
  }
  const script = `mkdir "$0"; cd "$0"; mkdir data dev etc opt proc; touch etc/hosts; chown "$2" data
    for link in bin sbin lib lib64; do ln -s usr/$link $link; done
    cp -a /dev/null /dev/urandom dev; install "$1" opt/kv`;
  await succeed(['sh', '-ec', script, image.root, executable, image.user]);
  return image;
}

/** The target `scratch`, from a `kv` that is already built. It needs no base. */
export async function scratchImage(executable: string, folder: string): Promise<Image> {
  const build = emptyImage(join(folder, 'built'));
  cpSync(executable, join(build.root, 'src/dist/kv'));
  writeFileSync(join(build.root, 'src/dist/kv-licenses.txt'), '');
  mkdirSync(join(build.root, 'empty'));
  const image = await unpack('scratch', '', join(folder, 'from-scratch'));
  const all = instructions();
  for (const [, word, rest] of all.slice(all.findIndex(([it]) => / AS scratch$/.test(it)) + 1)) {
    if (word === 'FROM') break;
    await apply(image, word!, rest!, new Map([['build', build]]));
  }
  return image;
}

/** `base` is an unpacked Debian. Returns the last stage. */
export async function buildImage(fixture: Fixture, base: string): Promise<Image> {
  const stages = new Map<string, Image>();
  let image: Image | null = null;
  for (const [line, word, rest] of instructions()) {
    await fixture.step(line.slice(0, 80), async () => {
      if (word !== 'FROM') return await apply(image!, word!, rest!, stages);
      const [from, name = 'last'] = rest!.split(' AS ');
      image = await unpack(from!, base, join(fixture.folder, name));
      stages.set(name, image);
    });
  }
  return image!;
}

async function unpack(from: string, base: string, root: string): Promise<Image> {
  if (from === 'scratch') {
    // An engine supplies these.
    const script = `mkdir "$0"; cd "$0"; mkdir dev etc proc; touch etc/hosts
      cp -a /dev/null /dev/urandom dev`;
    await succeed(['sh', '-ec', script, root]);
    return emptyImage(root);
  }
  if (from.startsWith('mambaorg/micromamba:')) {
    // Only its program is used, so this machine's stands in.
    cpSync(await pathOf('micromamba'), join(root, 'bin/micromamba'));
    return emptyImage(root);
  }
  const node = `node:${process.versions.node.split('.')[0]}-trixie-slim`;
  assert.ok(from === node || from === 'debian:trixie-slim', `no substitute for the image ${from}`);
  await succeed(['cp', '-a', base, root]);
  // An engine supplies these.
  await succeed(['cp', '-L', '/etc/hosts', '/etc/resolv.conf', join(root, 'etc')]);
  const image = emptyImage(root);
  if (from === node) await addNode(image);
  return image;
}

const pathOf = async (program: string): Promise<string> =>
  realpathSync((await output(['sh', '-c', `command -v ${program}`])).trim());

/** Node's image is Debian with Node and npm in /usr/local. This takes both from this machine. */
async function addNode(image: Image): Promise<void> {
  const npm = await pathOf('npm');
  await succeed(['cp', '-aL', join(npm, '../..'), join(image.root, 'usr/local/lib/npm')]);
  cpSync(process.execPath, join(image.root, 'usr/local/bin/node'));
  const headers = join(process.execPath, '../../include/node');
  cpSync(headers, join(image.root, 'usr/local/include/node'), { recursive: true });
  await runInside(image, 'ln -s ../lib/npm/bin/npm-cli.js /usr/local/bin/npm');
  await runInside(image, 'apt-get update && apt-get install -y libatomic1');
  // For a registry behind a proxy.
  const { NODE_EXTRA_CA_CERTS: certificates } = process.env;
  if (certificates === undefined) return;
  // Installing ca-certificates would overwrite the copy if it lay among the system's.
  const copy = '/proxy-ca.crt';
  cpSync(certificates, join(image.root, copy), { dereference: true });
  Object.assign(image.environment, { NODE_EXTRA_CA_CERTS: copy, MAMBA_SSL_VERIFY: copy });
}

function runInside({ root, workdir, environment }: Image, commands: string): Promise<string> {
  const unshare = ['unshare', '--pid', '--kill-child', '--mount-proc', `--root=${root}`];
  const command = [...unshare, `--wd=${workdir}`, 'sh', '-c', commands];
  return new Started(command, onlyVariables(environment)).succeed();
}

async function apply(image: Image, word: string, rest: string, stages: Map<string, Image>) {
  switch (word) {
    case 'RUN':
      await runInside(image, rest);
      break;
    case 'COPY':
      await copy(image, rest, stages);
      break;
    case 'WORKDIR':
      image.workdir = rest;
      mkdirSync(join(image.root, rest), { recursive: true });
      break;
    case 'ENV':
      Object.assign(
        image.environment,
        Object.fromEntries(rest.split(' ').map((it) => it.split('='))),
      );
      break;
    case 'USER':
      image.user = rest;
      break;
    case 'ENTRYPOINT':
      image.entrypoint = JSON.parse(rest);
      break;
    case 'CMD':
      image.command = JSON.parse(rest);
      break;
    case 'HEALTHCHECK':
      image.healthcheck = JSON.parse(rest.split(' CMD ')[1]!);
      break;
    default:
      assert.ok(word === 'VOLUME' || word === 'EXPOSE', `${word} is not supported`);
  }
}

async function copy({ root, workdir }: Image, rest: string, stages: Map<string, Image>) {
  const [, stage, owner = '0:0', source, target] =
    /^--from=(\S+) (?:--chown=(\S+) )?(\S+) (\S+)$/.exec(rest) ?? [];
  if (stage !== undefined) {
    cpSync(join(stages.get(stage)!.root, source!), join(root, target!), { recursive: true });
    await succeed(['chown', '-R', owner, join(root, target!)]);
    return;
  }
  assert.equal(rest, '. .');
  // The files of a fresh clone, without .git.
  for (const path of (await output(['git', 'ls-files', '-z'])).split('\0')) {
    const file = join(REPOSITORY, path);
    if (path !== '' && existsSync(file))
      cpSync(file, join(root, workdir, path), { verbatimSymlinks: true });
  }
}
