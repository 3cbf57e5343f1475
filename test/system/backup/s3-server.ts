/** rclone's S3 server on loopback, with the bucket `backups`. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { HOST } from '../../../src/runtime/testing/ports.ts';
import type { Fixture } from '../harness/fixture.ts';
import type { Started } from '../harness/programs.ts';
import { KEYS_OF_S3 } from '../harness/site.ts';
import { demand } from '../harness/verdict.ts';

const OWN = fileURLToPath(new URL('../../../build/rclone/bin/rclone', import.meta.url));
const { RCLONE, PATH } = process.env;

export class S3Server {
  readonly #program = RCLONE || (existsSync(OWN) ? OWN : 'rclone');
  /** The folder that holds the bucket's files. */
  readonly bucket: string;
  readonly #fixture: Fixture;
  readonly #address: string;
  #process: Started | null = null;

  private constructor(fixture: Fixture, port: number) {
    this.bucket = join(fixture.folder, 'buckets', 'backups');
    this.#fixture = fixture;
    this.#address = `${HOST}:${port}`;
  }

  static async open(fixture: Fixture): Promise<S3Server> {
    const server = new S3Server(fixture, await fixture.port());
    mkdirSync(server.bucket, { recursive: true });
    demand(
      spawnSync(server.#program, ['serve', 's3', '--help']).status === 0,
      'rclone 1.65 or later is missing. Run "micromamba create -y -p ./build/rclone -c conda-forge ' +
        'rclone" in the repository, or set RCLONE to its path.',
    );
    await server.start();
    return server;
  }

  /** The words that name a place in the bucket. */
  place(path: string): string[] {
    return [`s3://backups/${path}`, '--s3-endpoint', `http://${this.#address}`];
  }

  async start(): Promise<void> {
    const { folder } = this.#fixture;
    const key = [
      '--auth-key',
      `${KEYS_OF_S3.AWS_ACCESS_KEY_ID},${KEYS_OF_S3.AWS_SECRET_ACCESS_KEY}`,
    ];
    const words = ['serve', 's3', 'buckets', '--addr', this.#address, ...key, '--config', ''];
    const removed = Object.keys(process.env).map((name) => [name, undefined]);
    const env = { ...Object.fromEntries(removed), PATH, HOME: folder };
    this.#process = this.#fixture.start([this.#program, ...words], { cwd: folder, env });
    await this.#process.untilSaid(/Starting s3 server/);
  }

  async stop(): Promise<void> {
    await this.#process?.end('SIGTERM');
  }
}
