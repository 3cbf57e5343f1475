/**
 * Runs an image as an engine would: as process 1, as the image's user, without capabilities, on a
 * read-only root, and in a network namespace of its own.
 */
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Fixture } from '../harness/fixture.ts';
import { output, type Started, succeed } from '../harness/programs.ts';
import type { Image } from './dockerfile.ts';
import { initOf, onlyVariables, SYSTEM_PATH, signalInit } from './namespaces.ts';
import { Network } from './network.ts';

export interface Spec {
  /** The names under which the others reach it. */
  readonly hosts: readonly string[];
  readonly environment: Record<string, string>;
  readonly args: readonly string[] | null;
  /** Replaces the image's entry point and command. */
  readonly program?: readonly string[];
  /** Folders of this machine, by the path at which the container reads them. */
  readonly mounts: Record<string, string>;
  /** A folder that keeps /data for a later container. */
  readonly volume?: string;
}

export interface Container extends Started {
  readonly address: string;
  exec(command: readonly string[]): Promise<string>;
}

export class Engine {
  /** What the next containers run. */
  image: Image;
  readonly #fixture: Fixture;
  readonly #network: Network;
  readonly #host: string;
  #count = 0;

  constructor(fixture: Fixture, image: Image, network = new Network(fixture)) {
    this.#fixture = fixture;
    this.image = image;
    this.#network = network;
    this.#host = this.#network.add('10.0.1.1');
  }

  /** Runs a command of this machine on the containers' bridge. It knows none of their names. */
  onHost(...command: string[]): Promise<string> {
    return output(['nsenter', `--net=/run/netns/${this.#host}`, 'env', 'no_proxy=*', ...command]);
  }

  startAll(specs: readonly Spec[], prefix = '10.0.0.'): Container[] {
    const addresses = specs.map(() => `${prefix}${++this.#count}`);
    const hosts = join(this.#fixture.folder, `hosts-${this.#count}`);
    const lines = specs.map((spec, at) => `${addresses[at]} ${spec.hosts.join(' ')}\n`);
    writeFileSync(hosts, `127.0.0.1 localhost\n${lines.join('')}`);
    return specs.map((spec, at) => this.start(spec, addresses[at]!, hosts));
  }

  /** `hosts` is the file that becomes its /etc/hosts. */
  start(spec: Omit<Spec, 'hosts'>, address: string, hosts: string): Container {
    const { environment, args, mounts, program } = spec;
    const { root, user, entrypoint, command, borrowed } = this.image;
    const options = onlyVariables({ PATH: SYSTEM_PATH });
    const settings = Object.entries({ ...this.image.environment, ...environment });
    // These are this machine's programs, because an image may have none. The last needs no PATH.
    const asUser = ['setpriv', '--bounding-set=-all,+sys_chroot,+setuid,+setgid', '--no-new-privs'];
    asUser.push('env', ...settings.map(([name, value]) => `${name}=${value}`));
    asUser.push('/usr/sbin/chroot', `--userspec=${user}`, '--groups=', root);
    const volume = spec.volume ?? mkdtempSync(join(this.#fixture.folder, 'volume-'));
    const folders = Object.entries({ ...borrowed, ...mounts });
    for (const [path] of folders) mkdirSync(join(root, path), { recursive: true });
    const script = [
      `mount --bind -o ro '${root}' '${root}'`,
      `cp -a '${root}/data' '${volume}'; mount --bind '${volume}/data' '${root}/data'`,
      `mount --bind '${hosts}' '${root}/etc/hosts'; mount -t proc proc '${root}/proc'`,
      ...folders.map(([path, source]) => `mount --bind -o ro '${source}' '${root}${path}'`),
      'exec "$@"',
    ];
    const started = this.#fixture.start(
      [
        ...['nsenter', `--net=/run/netns/${this.#network.add(address)}`],
        ...['unshare', '--mount', '--pid', '--kill-child', 'sh', '-ec', script.join('\n'), 'sh'],
        ...[...asUser, ...(program ?? [...entrypoint, ...(args ?? command)])],
      ],
      options,
    );
    this.#fixture.defer(() => signalInit(started, 'SIGKILL'));
    const exec = async (other: readonly string[]) => {
      const enter = ['nsenter', '--all', `--target=${initOf(started.child)}`];
      return (await succeed([...enter, ...asUser, ...other], options)).output;
    };
    return Object.assign(started, { address, exec });
  }
}
