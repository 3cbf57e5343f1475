/** Runs test/redis-clients/standby-jobs.mjs at one site after the other, and keeps what it has printed. */
import { createInterface } from 'node:readline';
import { type Cluster, until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import type { Started } from '../harness/programs.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import { CLIENTS } from '../redis/install.ts';

const NUMBERS_PER_RUN = 1_000_000;

export class Shop {
  readonly acknowledged = new Set<number>();
  readonly ran = new Set<number>();
  readonly #fixture: Fixture;
  #program: Started | null = null;
  #runs = 0;
  #isResting = false;

  constructor(fixture: Fixture) {
    this.#fixture = fixture;
  }

  async start({ members, authority }: Cluster): Promise<void> {
    const args = [members.map(({ port }) => port).join(), `${NUMBERS_PER_RUN * this.#runs++}`];
    const login = { APEX_USER: 'shop', APEX_PASSWORD: 'sale', APEX_TLS_CA: authority.ca };
    const options = { cwd: CLIENTS, env: login, input: null };
    this.#program = this.#fixture.start([process.execPath, 'standby-jobs.mjs', ...args], options);
    this.#isResting = false;
    createInterface(this.#program.child.stdout).on('line', (line) => {
      const [word, number] = line.split(' ');
      if (word === 'resting') this.#isResting = true;
      else (word === 'ran' ? this.ran : this.acknowledged).add(Number(number));
    });
    await this.#untilMore();
  }

  /** Lets jobs pile up that no worker takes. */
  async rest(): Promise<void> {
    this.#program!.child.stdin.write('rest\n');
    await this.#until('the worker closes', () => this.#isResting);
    await this.#untilMore();
  }

  async end(word: 'stop' | 'drain'): Promise<void> {
    this.#program!.child.stdin.write(`${word}\n`);
    await this.#until(`the clients ${word}`, () => !this.#program!.isRunning);
    await this.#program!.succeed();
  }

  async kill(): Promise<void> {
    await this.#program!.end('SIGKILL');
  }

  #untilMore(): Promise<void> {
    const wanted = this.acknowledged.size + 20;
    return this.#until('jobs are added', () => this.acknowledged.size >= wanted);
  }

  #until(what: string, isReached: () => boolean): Promise<void> {
    return until(what, PATIENCE_MS, async () => isReached()).catch((error) =>
      demand(false, `${error.message}\n${this.#program!.stderr.slice(-2000)}`),
    );
  }
}
