import {
  appendFileSync,
  copyFileSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { TestFiles } from '../testing/certificates.ts';
import { good, until } from '../testing/cluster.ts';
import { folderOfTest } from '../testing/folders.ts';
import { TestLog, testAuthority } from '../testing/tls.ts';
import { Certificates } from './certificates.ts';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'Date'] }));
afterEach(() => void vi.useRealTimers());

async function open({ cert, key, ca }: TestFiles, shown: TestFiles | null = null) {
  const log = new TestLog();
  const holder = { node: 1, hasPeers: true, advertised: null };
  const files = { node: { cert, key }, public: shown, ca };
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
  const data = join(folderOfTest(), '..data');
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

const DAY_MS = 86_400_000;

/** A node with a public certificate for 5 days. It trusts a second authority until `distrust`. */
async function openWithTwoAuthorities() {
  const [own, other] = [await testAuthority(), await testAuthority()];
  const files = await own.node(1);
  const shown = await own.issue('server', { kind: 'server', hosts: ['kv.test'] }, 5);
  const alone = readFileSync(own.ca);
  appendFileSync(own.ca, readFileSync(other.ca));
  const distrust = (): void => writeFileSync(own.ca, alone);
  return { ...(await open(files, shown)), own, files, shown, distrust };
}

test.each([
  ['the public certificate', 10],
  ["the node's certificate", 100],
  ["the node's authority", 200],
])('an authority is removed although %s has expired', async (_, days) => {
  const { certificates, distrust } = await openWithTwoAuthorities();
  vi.setSystemTime(Date.now() + days * DAY_MS);
  distrust();
  await certificates.reload();
  expect([certificates.set.authorities.length, certificates.problem]).toEqual([1, null]);
  expect(certificates.warnings.join()).toContain('server.crt has expired');
});

test.each(['expired', 'missing'])('a new file that is %s keeps no other out', async (fault) => {
  const { certificates, own, shown, distrust } = await openWithTwoAuthorities();
  const before = certificates.set;
  if (fault === 'missing') rmSync(shown.key);
  else await own.issue('server', { kind: 'server', hosts: ['kv.test'] }, -0.01);
  await own.node(1);
  distrust();
  await certificates.reload();
  const { set, problem } = certificates;
  expect([set.authorities.length, set.public]).toEqual([1, before.public]);
  expect(set.node.cert).not.toBe(before.node.cert);
  expect(problem).toMatch(/server\.(crt: .* expired at|key: there is no such file)/);
  await own.server();
  await certificates.reload();
  expect([certificates.problem, certificates.reloads]).toEqual([null, 2]);
});

test("authorities without the node's own are refused, but a renewal beside them is not", async () => {
  const { certificates, own } = await openWithTwoAuthorities();
  const before = certificates.set;
  copyFileSync((await testAuthority()).ca, own.ca);
  await own.server();
  await certificates.reload();
  expect(certificates.problem).toContain('is not among the authorities');
  expect(certificates.set.ca).toBe(before.ca);
  expect(certificates.set.public).not.toBe(before.public);
});
