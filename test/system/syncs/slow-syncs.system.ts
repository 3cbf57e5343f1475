/**
 * A disk turns slow under a lone writer: strace delays every call that syncs. No write is answered
 * before its sync, and the main thread, which serves the reads, waits for at most one of them.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type Fixture, systemTest } from '../harness/fixture.ts';
import { ask, connect } from '../harness/redis-server.ts';
import { untilTaken, WAYS } from './ways.ts';

const DELAY_MS = 150;
const SLOW_WRITES = 4;

function folderInMemory(fixture: Fixture): string {
  const folder = mkdtempSync('/dev/shm/apex-kv-');
  fixture.defer(() => rmSync(folder, { recursive: true }));
  return folder;
}

for (const way of WAYS.filter(({ name }) => name !== 'thread')) {
  systemTest(
    `${way.name}: slow syncs delay every write, and block the node at most once`,
    async (fixture) => {
      // No turn waits for the disk of a busy machine, and AIO cannot write to memory.
      const data = way.name === 'aio' ? fixture.emptyFolder() : folderInMemory(fixture);
      const argsOf = (own: readonly string[]) => ['serve', ...own, '--wal-dir', data, ...way.flags];
      const cluster = await fixture.cluster({ size: 1, argsOf });
      const address = cluster.address(1);
      const writer = connect(address);
      fixture.defer(() => writer.close());
      const write = (value: number) => writer.pipeline([['SET', 'key', `${value}`]]);
      const stopWriting = fixture.repeat(write);
      await untilTaken(cluster, way);

      const { pid } = cluster.member(1).process!;
      const trace = join(fixture.folder, 'trace');
      // Only the native disk makes writes that also sync.
      const calls = way.flags.includes('native') ? 'pwrite64,io_submit,fdatasync' : 'fdatasync';
      const delay = ['-e', `trace=${calls}`, '-e', `inject=${calls}:delay_enter=${DELAY_MS}ms`];
      const strace = fixture.start(['strace', '-fy', '-p', `${pid}`, '-o', trace, ...delay]);
      await strace.untilSaid(/attached/);
      await stopWriting();
      for (let value = 0; value < SLOW_WRITES; value++) {
        const since = performance.now();
        await write(value);
        assert.ok(performance.now() - since >= DELAY_MS, 'a write was answered before its sync');
      }
      assert.equal(await ask(address, 'GET', 'key'), `${SLOW_WRITES - 1}`);
      await strace.end('SIGTERM');

      const syncs = readFileSync(trace, 'utf8')
        .split('\n')
        .filter((line) => /^\d+ +(pwrite64|fdatasync|io_submit)\(.*\.segment>/.test(line));
      const blocking = syncs.filter((line) => Number.parseInt(line, 10) === pid);
      assert.ok(syncs.length >= SLOW_WRITES, `strace has seen only:\n${syncs.join('\n')}`);
      assert.ok(blocking.length <= 1, `the main thread has made:\n${blocking.join('\n')}`);
      return `the main thread has made ${blocking.length} of ${syncs.length} slow syncs`;
    },
    { needs: ['strace'] },
  );
}
