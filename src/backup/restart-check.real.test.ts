/** A tool that runs while a cluster of several groups goes back takes none of its later writes (ADR 0076). */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { putAndGet } from '../runtime/testing/cluster.ts';
import { BackupError } from './failure.ts';
import { RestartCheck } from './restart-check.ts';
import { Source } from './source.ts';
import { archiveIn, LoneNode, MemoryPlace, Transcript } from './testing/backup-stage.ts';
import { numbers, start } from './testing/standby-stage.ts';
import { planLatest } from './timeline.ts';

const writeToAllGroups = (node: LoneNode) => node.run(...numbers(20).map((n) => `SET new${n} 1`));

/** The group with the lost write answers late, so that the others have time to send their logs. */
async function loseWrite(node: LoneNode, untilRead: () => Promise<unknown>): Promise<void> {
  await untilRead();
  const putBack = node.copyWhileRunning();
  const { groups } = node.members[0]!.daemon.node.state;
  const indexes = groups.map(({ store }) => store.appliedIndex);
  // The library would also write its session to every group.
  await putAndGet(node.ports.port, 1);
  await untilRead();
  const losers = groups.filter(({ store }, at) => store.appliedIndex !== indexes[at]);
  expect(losers.length).toBe(1);
  const loser = losers[0]!.id;
  const written = Promise.withResolvers<void>();
  const late = written.promise.then(() => sleep(1000));
  onTestFinished(() => void vi.restoreAllMocks());
  for (const name of ['position', 'historyAt', 'log'] as const) {
    const ask = Source.prototype[name];
    const askLate = async function (this: Source, ...words: [number | { group: number }]) {
      if ((typeof words[0] === 'number' ? words[0] : words[0].group) === loser) await late;
      return await Reflect.apply(ask, this, words);
    };
    vi.spyOn(Source.prototype, name).mockImplementation(askLate);
  }
  await putBack();
  await writeToAllGroups(node);
  written.resolve();
}

test('a running archiver stores no later write of a group that has lost nothing', async () => {
  const [node, place] = [await LoneNode.boot({ groupCount: 3 }), new MemoryPlace()];
  const { untilStored, untilEnded } = await node.follow(place);
  const ending = expect(untilEnded()).rejects.toThrow(/^BACKUP_DIVERGED/);
  await loseWrite(node, untilStored);
  await ending;
  const target = await LoneNode.boot();
  await target.restore(planLatest(await archiveIn(place)));
  expect(await target.run('KEYS *')).toEqual(['key 0']);
});

test('a running importer sends no later write of a group that has lost nothing', async () => {
  const { source, target, follow, caughtUp, ended } = await start(3, 1);
  await follow();
  const ending = expect(ended()).rejects.toThrow(/^SOURCE_DIVERGED/);
  await loseWrite(source, caughtUp);
  await ending;
  expect(await target.run('KEYS *')).toEqual(['key 0']);
});

test('a group without a leader delays the others only after a restart, and is named', async () => {
  const [node, progress] = [await LoneNode.boot({ groupCount: 2 }), new Transcript()];
  const source = await node.source();
  const marks = [await source.position(0), await source.position(1)];
  const { signal } = new AbortController();
  const check = new RestartCheck({ source, progress, signal, lastEntries: () => marks });
  await check.confirm();
  const historyAt = source.historyAt.bind(source);
  source.historyAt = (entry) =>
    entry.group === 1 ? Promise.reject(new BackupError('UNAVAILABLE', '')) : historyAt(entry);
  await check.confirm();
  expect(progress.lines).toEqual([]);

  await node.copy();
  const confirming = check.confirm();
  await progress.untilSaid(/^note: group 1 cannot confirm .* wait for it/);
  source.historyAt = historyAt;
  await confirming;
  expect(progress.lines.slice(1)).toEqual(['new writes are read again']);
});
