/** Restores of clusters that have filled their quota, or hold more than it. */
import { describe, expect, test } from 'vitest';
import { ANONYMOUS } from '../../client/access.ts';
import { HttpCaller } from '../../client/http-caller.ts';
import { defaultQuotaBytes } from '../../core/default-quota.ts';
import { groupCountFor } from '../../core/router/ring.ts';
import { HOST } from '../../runtime/testing/ports.ts';
import { LoneNode, Transcript } from '../testing/backup-stage.ts';

const MIB = 1024 * 1024;

async function configure({ members }: LoneNode, change: object): Promise<void> {
  const nodes = [{ host: HOST, port: members[0]!.listeners.ports.httpPort }];
  const caller = new HttpCaller(nodes, { access: ANONYMOUS, timeoutMs: 30_000, tool: 'restore' });
  await caller.call({ path: '/api/v1/config', body: change, isRepeatable: true });
}

describe.each([1, 2])('groups: %d', (groups) => {
  const boot = (quotaBytes: number) =>
    LoneNode.boot({ groupCount: groupCountFor(groups), quotaBytes });

  /** One of its groups has no byte of its quota left. */
  async function fullSource(): Promise<LoneNode> {
    const source = await boot(MIB);
    for (let bytes = MIB / 2; bytes >= 1; bytes /= 2) {
      await source
        .run(['APPEND', 'key', 'x'.repeat(bytes)])
        .catch(({ code }) => expect(code).toBe('QUOTA_EXCEEDED'));
    }
    return source;
  }

  async function restore(source: LoneNode, given?: LoneNode) {
    const [target, progress] = [given ?? (await boot(defaultQuotaBytes(groups))), new Transcript()];
    const changeSettings = (change: object) => configure(target, change);
    await target.restore(await source.backUp(), { account: progress.account, changeSettings });
    expect(await target.run('STRLEN key')).toBe(await source.run('STRLEN key'));
    const { quota } = await target.asTarget().status(0);
    return { quota, notes: progress.lines.filter((line) => line.includes('quota')) };
  }

  const RAISED = { quota: 2 * MIB, notes: [expect.stringContaining('so it becomes')] };

  test('a cluster with some room keeps its quota', async () => {
    const source = await boot(MIB);
    await source.run(['SET', 'key', 'x'.repeat(1_000_000)]);
    expect(await restore(source)).toEqual({ quota: MIB, notes: [] });
  });

  test('a full quota is raised, because the restore needs room for its own record', async () => {
    expect(await restore(await fullSource())).toEqual(RAISED);
  });

  test('a repeated restore raises the quota that the first attempt has set', async () => {
    const target = await boot(MIB);
    await target.run('BACKUP BEGIN 0 first 0');
    expect(await restore(await fullSource(), target)).toEqual(RAISED);
  });

  test("a dry run warns that the backup fills the cluster's own quota", async () => {
    const [source, target, progress] = [await fullSource(), await boot(MIB), new Transcript()];
    const report = await target.restore(await source.backUp(), {
      account: progress.account,
      isDryRun: true,
    });
    expect(report!.settings.quota).toBeUndefined();
    expect(progress.lines).toContainEqual(expect.stringContaining('kv config set quota 2MiB'));
  });

  test('scripts beyond a full quota raise it', async () => {
    const source = await fullSource();
    await source.run(['SCRIPT', 'LOAD', `return 1 --${'x'.repeat(100_000)}`]);
    expect(await restore(source)).toEqual(RAISED);
  });

  test('keys beyond a lowered quota raise it', async () => {
    const source = await fullSource();
    await configure(source, { quota: MIB / 2 });
    expect(await restore(source)).toEqual(RAISED);
  });
});

test('one raise makes room for all groups of the backup', async () => {
  const source = await LoneNode.boot({ groupCount: groupCountFor(3) });
  const value = 'x'.repeat(10_000);
  await source.run(...Array.from({ length: 600 }, (_, n) => ['SET', `k${n}`, value]));
  await configure(source, { quota: MIB / 4 });
  const target = await LoneNode.boot({ quotaBytes: defaultQuotaBytes(1) });
  const report = await target.restore(await source.backUp(), { isDryRun: true });
  expect(report!.settings.quota).toBe(8 * MIB);
});
