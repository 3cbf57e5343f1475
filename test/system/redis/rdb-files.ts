/**
 * Imports the RDB and append-only files that Redis 7.2 and Valkey 9.1 write, and has both load an export.
 *
 * RDB_SAMPLES may name a folder of further files. Each is compared with a real server that loads it.
 * OTHER_REDIS may name one more program, such as a Redis 8, for the files that the first two refuse.
 */
import assert from 'node:assert/strict';
import { copyFileSync, mkdtempSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { EXIT } from '../../../src/base/exit.ts';
import { addressText } from '../../../src/client/address.ts';
import type { RespConnection } from '../../../src/client/resp-connection.ts';
import { FEATURE_LEVEL_MAX } from '../../../src/core/capabilities.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { versionIn } from '../../../src/core/rdb/file.ts';
import { VERSION } from '../../../src/core/rdb/format.ts';
import { DATABASES } from '../../../src/core/types.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { output, run } from '../harness/programs.ts';
import {
  connect,
  PATIENCE_MS,
  referenceRedis,
  referenceValkey,
  withRedis,
} from '../harness/redis-server.ts';
import { ABSOLUTE_MS_MIN, RandomCommands } from './random-commands.ts';
import { contentOf, RandomValues, VALUE_TYPES } from './random-values.ts';

/** An import starts a consumer's times again. An old file may have a stream's length wrong. */
const UNCOMPARED = /^(seen-time|active-time|length)$/;
const LIBRARY = "#!lua name=greetings\nredis.register_function('hello', function() return 1 end)";

async function everything(server: RespConnection): Promise<Map<string, unknown>> {
  const contents = new Map<string, unknown>();
  for (let db = DATABASES - 1; db >= 0; db--) {
    await server.call('SELECT', `${db}`);
    for (const key of (await server.call('KEYS', '*')).items.map((it) => textOf(it)!)) {
      contents.set(`${db} ${key}`, await contentOf(server, key, UNCOMPARED));
    }
  }
  return contents;
}

function demandEqual(found: Map<string, unknown>, wanted: Map<string, unknown>): void {
  assert.deepEqual([...found.keys()].sort(), [...wanted.keys()].sort());
  for (const [name, content] of wanted) assert.deepEqual([name, found.get(name)], [name, content]);
}

/** Runs a server that has loaded `dump.rdb` from that folder, if there is one. */
async function withServer<Result>(
  program: string,
  folder: string,
  use: (server: RespConnection) => Promise<Result>,
  ...more: string[]
): Promise<Result> {
  let result: Result;
  const flags = ['--dir', folder, '--sanitize-dump-payload', 'yes', ...more];
  await withRedis(
    flags,
    async (address) => {
      const server = connect(address);
      try {
        await until(
          'it has loaded',
          PATIENCE_MS,
          async () => (await server.call('PING')).kind === '+',
        );
        result = await use(server);
        return '';
      } finally {
        server.close();
      }
    },
    program,
  );
  return result!;
}

const checkerOf = (program: string): string => program.replace(/server$/, 'check-rdb');

class Trial {
  readonly #cluster: Cluster;
  readonly #folder: string;
  readonly #programs: readonly string[];
  readonly ours: RespConnection;

  constructor(cluster: Cluster, folder: string) {
    const { OTHER_REDIS } = process.env;
    this.#cluster = cluster;
    this.#folder = folder;
    this.#programs = [referenceRedis(), referenceValkey(), ...(OTHER_REDIS ? [OTHER_REDIS] : [])];
    this.ours = connect(cluster.address(1));
  }

  async importAndExport(seed: number, count: number): Promise<void> {
    let wanted = new Map<string, unknown>();
    // Redis 7.2 comes last. It has no expiring fields, which an export cannot keep.
    for (const program of this.#programs.toReversed()) {
      const path = this.#newPath();
      wanted = await withServer(program, dirname(path), async (server) => {
        await fill(server, new RandomCommands(seed, FEATURE_LEVEL_MAX), count);
        return await everything(server);
      });
      const { status, stdout, stderr } = await this.#import(path);
      assert.equal(status, EXIT.OK, stdout + stderr);
      demandEqual(await everything(this.ours), wanted);
      assert.equal(textOf(await this.ours.call('FCALL', 'hello', '0')), '1');
    }
    const path = this.#newPath();
    await output([LAUNCHER, 'export', path, '--http', this.#cluster.httpAddress(1)]);
    for (const program of this.#programs) {
      assert.match(await output([checkerOf(program), path]), /RDB looks OK/);
      await withServer(program, dirname(path), async (server) => {
        demandEqual(await everything(server), wanted);
        assert.equal(textOf(await server.call('FCALL', 'hello', '0')), '1');
      });
    }
  }

  /** Redis writes its base as commands, and Valkey as RDB. Each then changes the keys, and adds more. */
  async importAppendOnly(seed: number, count: number): Promise<void> {
    for (const [at, program] of this.#programs.entries()) {
      const folder = dirname(this.#newPath());
      const draw = new RandomCommands(seed, FEATURE_LEVEL_MAX);
      const flags = ['--appendonly', 'yes', '--aof-use-rdb-preamble', at === 0 ? 'no' : 'yes'];
      const write = async (server: RespConnection): Promise<void> => {
        await fill(server, draw, count);
        await server.call('BGREWRITEAOF');
        await until('it has rewritten', PATIENCE_MS, async () =>
          /aof_rewrite_in_progress:0/.test(textOf(await server.call('INFO', 'persistence'))!),
        );
        await fill(server, draw, count, 'later');
        const moves = [['MULTI'], ['RENAME', 'later0', 'moved'], ['DEL', 'later1'], ['EXEC']];
        await server.pipeline([['SELECT', '0'], ['MSET', 'later0', '0', 'later1', '1'], ...moves]);
      };
      await withServer(program, folder, write, ...flags, '--aof-timestamp-enabled', 'yes');
      const { status, stdout, stderr } = await this.#import(folder);
      assert.equal(status, EXIT.OK, stdout + stderr);
      demandEqual(
        await everything(this.ours),
        await withServer(program, folder, everything, ...flags),
      );
      assert.equal(textOf(await this.ours.call('FCALL', 'hello', '0')), '1');
    }
  }

  /** Returns what it has found. */
  async sample(file: string): Promise<string> {
    const { status, stdout, stderr } = await this.#import(file);
    if (stdout !== '') {
      assert.equal(status, EXIT.ERROR);
      return `skipped ${JSON.stringify(stdout)}`;
    }
    assert.equal(status, EXIT.OK, `${file}: ${stderr}`);
    const path = this.#newPath();
    copyFileSync(file, path);
    const version = versionIn(readFileSync(path))!;
    const program =
      this.#programs[version <= VERSION.COMMON ? 0 : version === VERSION.VALKEY ? 1 : 2];
    assert.ok(program !== undefined, `${file} has version ${version}, so it needs OTHER_REDIS`);
    const wanted = await withServer(program, dirname(path), everything);
    demandEqual(await everything(this.ours), wanted);
    return `${wanted.size} keys as in ${program}`;
  }

  async empty(): Promise<void> {
    await this.ours.pipeline([['FLUSHALL'], ['FUNCTION', 'FLUSH']]);
  }

  #newPath(): string {
    return join(mkdtempSync(join(this.#folder, 'rdb-')), 'dump.rdb');
  }

  async #import(path: string) {
    await this.empty();
    return await run([LAUNCHER, 'import', path, '--to', addressText(this.#cluster.address(1))]);
  }
}

async function fill(server: RespConnection, draw: RandomCommands, count: number, prefix = 'k') {
  const hasFieldTimes = (await server.call('HPEXPIRETIME', 'k', 'FIELDS', '1', 'f')).kind !== '-';
  const values = new RandomValues(draw, !hasFieldTimes);
  for (let n = 0; n < count; n++) {
    const key = `${prefix}${n}`;
    const expiry = n % 5 === 0 ? [['PEXPIREAT', key, `${ABSOLUTE_MS_MIN + n}`]] : [];
    const commands = values.commands(key, VALUE_TYPES[n % VALUE_TYPES.length]!);
    await server.pipeline([['SELECT', draw.pick(draw.databases)], ...commands, ...expiry]);
  }
  await server.pipeline([['FUNCTION', 'LOAD', 'REPLACE', LIBRARY], ['SAVE']]);
}

export async function rdbFiles(cluster: Cluster, folder: string, seed: number, count: number) {
  const { RDB_SAMPLES } = process.env;
  const names = RDB_SAMPLES ? readdirSync(RDB_SAMPLES).filter((it) => it.endsWith('.rdb')) : [];
  const trial = new Trial(cluster, folder);
  try {
    await trial.importAndExport(seed, count);
    await trial.importAppendOnly(seed, Math.ceil(count / 4));
    for (const name of names) {
      console.log(`      ${name}: ${await trial.sample(join(RDB_SAMPLES!, name))}`);
    }
    await trial.empty();
  } finally {
    trial.ours.close();
  }
  return `seed ${seed}: files with ${count} keys go in and out; ${names.length} samples`;
}
