import { copyFileSync, renameSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { TestFiles } from '../testing/certificates.ts';
import { good, until } from '../testing/cluster.ts';
import { TestLog, testAuthority, testFolder } from '../testing/tls.ts';
import { Certificates } from './certificates.ts';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] }));
afterEach(() => void vi.useRealTimers());

async function open({ cert, key, ca }: TestFiles) {
  const log = new TestLog();
  const holder = { node: 1, hasPeers: true, advertised: null };
  const files = { node: { cert, key }, public: null, ca };
  const certificates = good(await Certificates.open({ files, holder, log: log.log }));
  onTestFinished(() => certificates.close());
  return { certificates, log };
}

const lookUntil = (isReached: () => boolean): Promise<void> =>
  until(() => {
    vi.advanceTimersToNextTimer();
    return isReached();
  });

test('a swapped symbolic link is noticed without a signal', async () => {
  const data = join(await testFolder(), '..data');
  const mount = async (): Promise<void> => {
    symlinkSync(dirname((await (await testAuthority()).node(1)).cert), `${data}.new`);
    renameSync(`${data}.new`, data);
  };
  await mount();
  const files = { cert: `${data}/node-1.crt`, key: `${data}/node-1.key`, ca: `${data}/ca.crt` };
  const { certificates, log } = await open(files);
  const before = certificates.set;
  await mount();
  await lookUntil(() => certificates.reloads === 1);
  expect(certificates.set.ca).not.toBe(before.ca);
  await log.says('tls.reloaded', files.cert);
});

test('invalid files are reported once, and the old set stays until they are repaired', async () => {
  const authority = await testAuthority();
  const files = await authority.node(1);
  const renewed = await authority.issue('renewed', { kind: 'node', node: 1, hosts: [] }, 5);
  const { certificates, log } = await open(files);
  const before = certificates.set;
  copyFileSync(renewed.cert, files.cert);
  await lookUntil(() => certificates.problem !== null);
  expect(certificates.set).toBe(before);
  expect(certificates.warnings.join()).toContain('node-1.key: the key does not belong');
  copyFileSync(renewed.key, files.key);
  await lookUntil(() => certificates.problem === null);
  expect(log.lines.filter(({ event }) => event === 'tls.reload-failed')).toHaveLength(1);
  expect(certificates.lifetimes()[0]!.daysLeft).toBeCloseTo(5, 1);
  expect(certificates.warnings).toEqual([expect.stringContaining('expires in 5.0 days')]);
});

test("a reload does not take another cluster's certificate", async () => {
  const authority = await testAuthority();
  const [files, foreign] = [await authority.node(1), await authority.forCluster('other').node(1)];
  const { certificates, log } = await open(files);
  for (const file of ['cert', 'key'] as const) copyFileSync(foreign[file], files[file]);
  await certificates.reload();
  await log.says('tls.reload-failed', 'names the cluster other, but this node is in apex');
  expect(certificates.set.cluster).toBe('apex');
});
