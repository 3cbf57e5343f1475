/** rclone's S3 server on loopback, with the bucket `backups`. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePort, HOST } from '../../../src/runtime/testing/ports.ts';
import { demand } from '../harness/verdict.ts';
import { KEYS_OF_S3, Tool } from './lab.ts';

const OWN = fileURLToPath(new URL('../../../build/rclone/bin/rclone', import.meta.url));
const { RCLONE, PATH } = process.env;

export class S3Server {
  readonly #program = RCLONE || (existsSync(OWN) ? OWN : 'rclone');
  readonly #folder: string;
  readonly #address: string;
  #process: Tool | null = null;

  private constructor(folder: string, port: number) {
    this.#folder = folder;
    this.#address = `${HOST}:${port}`;
  }

  static async open(folder: string): Promise<S3Server> {
    mkdirSync(join(folder, 'buckets', 'backups'), { recursive: true });
    const server = new S3Server(folder, await freePort(new Set()));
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
    const folder = this.#folder;
    const key = [
      '--auth-key',
      `${KEYS_OF_S3.AWS_ACCESS_KEY_ID},${KEYS_OF_S3.AWS_SECRET_ACCESS_KEY}`,
    ];
    const words = ['serve', 's3', 'buckets', '--addr', this.#address, ...key, '--config', ''];
    const logFile = join(folder, `s3-${Date.now()}.log`);
    const env = { PATH, HOME: folder };
    this.#process = new Tool(0, words, { logFile, folder, env }, [this.#program]);
    await this.#process.untilSaid(/Starting s3 server/);
  }

  async stop(): Promise<void> {
    await this.#process?.stop();
  }
}
