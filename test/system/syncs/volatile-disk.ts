/**
 * A file system whose power can be cut.
 *
 *   `folder`: ext4 ─▶ loop device ─▶ image on a second ext4 ─▶ loop device ─▶ image in memory
 *
 * The upper loop device writes to the page cache of the lower ext4, and syncs it when it gets a flush.
 * So that cache acts as a disk's volatile one. The cut shuts the lower ext4 down without writing
 * anything back. Every write that was not both made and flushed is lost, and later ones fail.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Fixture } from '../harness/fixture.ts';
import { run, succeed } from '../harness/programs.ts';
import { eventually } from '../harness/repeat.ts';

export const VOLATILE_DISK_NEEDS = ['root', 'mkfs.ext4', 'fsfreeze', 'python3'];

/** EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH. Node has no ioctl. */
const SHUT_DOWN =
  'import fcntl, os, struct, sys; fcntl.ioctl(os.open(sys.argv[1], os.O_RDONLY), 0x8004587d, struct.pack("I", 2))';

export class VolatileDisk {
  readonly folder: string;
  readonly #memory: string;
  readonly #lower: string;

  private constructor(base: string) {
    this.folder = join(base, 'upper');
    this.#lower = join(base, 'lower');
    this.#memory = join(base, 'memory');
  }

  static async create(fixture: Fixture): Promise<VolatileDisk> {
    const disk = new VolatileDisk(fixture.emptyFolder());
    for (const folder of [disk.#memory, disk.#lower, disk.folder]) {
      mkdirSync(folder);
      fixture.defer(() => run(['umount', folder]));
    }
    await succeed(['mount', '-t', 'tmpfs', '-o', 'size=600m', 'none', disk.#memory]);
    await format(disk.#memory, '500M');
    await mount(disk.#memory, disk.#lower);
    await format(disk.#lower, '400M');
    await mount(disk.#lower, disk.folder);
    return disk;
  }

  /** The disk completes no write while `meanwhile` runs. */
  async stall(meanwhile: () => Promise<void>): Promise<void> {
    await succeed(['fsfreeze', '--freeze', this.#lower]);
    await meanwhile().finally(() => succeed(['fsfreeze', '--unfreeze', this.#lower]));
  }

  async cutPower(): Promise<void> {
    await succeed(['python3', '-c', SHUT_DOWN, this.#lower]);
  }

  /** No process may have a file open. */
  async restorePower(): Promise<void> {
    await succeed(['umount', this.folder]);
    await eventually(() => succeed(['umount', this.#lower]));
    await mount(this.#memory, this.#lower);
    await mount(this.#lower, this.folder);
  }
}

async function format(holder: string, size: string): Promise<void> {
  await succeed(['mkfs.ext4', '-q', '-b', '4096', join(holder, 'image'), size]);
  await succeed(['sync', '-f', holder]);
}

async function mount(holder: string, folder: string): Promise<void> {
  await succeed(['mount', '-o', 'loop', join(holder, 'image'), folder]);
}
