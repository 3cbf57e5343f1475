/** `kv config set` against fake HTTP endpoints. */
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { EXIT } from '../base/exit.ts';
import * as config from './config.ts';
import { newProgram, runProgram } from './program.ts';

const endpoints: http.Server[] = [];
let said = '';
let complaints = '';

beforeEach(() => {
  [said, complaints] = ['', ''];
  vi.spyOn(process.stdout, 'write').mockImplementation((text) => {
    said += text;
    return true;
  });
  vi.spyOn(process.stderr, 'write').mockImplementation((text) => {
    complaints += text;
    return true;
  });
});
afterEach(() => {
  vi.restoreAllMocks();
  process.exitCode = undefined;
  for (const endpoint of endpoints.splice(0)) endpoint.close();
});

/** Returns a fake endpoint's address and the Host headers of its settings requests. */
async function openEndpoint(
  answer: http.RequestListener,
  metrics = '',
): Promise<{ at: string; hosts: string[] }> {
  const hosts: string[] = [];
  const endpoint = http.createServer((request, response) => {
    if (request.url === '/metrics') return void response.end(metrics);
    hosts.push(request.headers.host ?? '');
    answer(request, response);
  });
  endpoints.push(endpoint);
  await new Promise<void>((resolve) => {
    endpoint.listen(0, '127.0.0.1', resolve);
  });
  return { at: `127.0.0.1:${(endpoint.address() as AddressInfo).port}`, hosts };
}

/** Ends as the entry point does: a command's failure becomes the exit status. */
async function run(...words: readonly string[]): Promise<void> {
  process.exitCode =
    (await runProgram(newProgram([config]), ['config', ...words])) ?? process.exitCode;
}

const set = (...words: readonly string[]): Promise<void> => run('set', ...words);
const setQuota = (...nodes: readonly string[]) => set('quota', '1GiB', '--http', nodes.join());

const takes: http.RequestListener = (_, response) => void response.end('{"quota":1073741824}');

test('an unanswered change is uncertain and is not sent to another node', async () => {
  const silent = await openEndpoint(({ socket }) => void socket.destroy());
  const other = await openEndpoint(takes);
  await setQuota(silent.at, other.at);
  expect(complaints).toMatch(/^UNCERTAIN the change was sent and not answered: /);
  expect([process.exitCode, said]).toEqual([EXIT.OUTCOME_UNKNOWN, '']);
  expect([silent.hosts.length, other.hosts.length]).toEqual([1, 0]);
});

test('after a refused connection the next node is tried', async () => {
  const other = await openEndpoint(takes);
  await setQuota('127.0.0.1:1', other.at);
  expect([process.exitCode, said, complaints]).toEqual([undefined, 'quota\t1073741824\n', '']);
});

test('the Host header is always localhost', async () => {
  const { at, hosts } = await openEndpoint(takes);
  await setQuota(at);
  expect(hosts).toEqual(['localhost']);
});

test.each([
  [['quota', '1.5'], 'it is a size, like 512MiB, or a whole number of bytes'],
  [['durability', 'high'], 'it is one of unsafe, durable, strict'],
  [['cluster-mode', 'maybe'], 'it is one of off, on'],
  [['maxmemory', '1.5'], 'it is a size, like 512MiB, or a whole number of bytes'],
])('%j is refused with the valid choices', async (words, help) => {
  await set(...words);
  expect(complaints).toBe(`BAD_SETTING ${words.join(' ')}: ${help}\n`);
  expect(process.exitCode).toBe(EXIT.USAGE);
});

test('an unknown name gets the list of settings, without the value', async () => {
  await set('masterauth', 'secret');
  expect(complaints).toMatch(/^BAD_SETTING masterauth: the settings are quota, .*heal-after/);
});

test('a quota below what the leader stores must be forced', async () => {
  const metricsOf = (role: string, bytes: number): string =>
    `apex_raft_role{group="0",role="${role}"} 1\napex_store_bytes ${bytes}\n`;
  const follower = await openEndpoint(takes, metricsOf('follower', 5));
  const leader = await openEndpoint(takes, metricsOf('leader', 2 ** 31));
  const nodes = [follower.at, leader.at];
  await setQuota(...nodes);
  expect(complaints).toMatch(/^BAD_SETTING quota 1GiB: 2147483648 bytes are stored, .* --force /);
  expect([follower.hosts.length, leader.hosts.length, process.exitCode]).toEqual([
    0,
    0,
    EXIT.USAGE,
  ]);
  await set('quota', '2GiB', '--http', nodes.join());
  await set('quota', '1GiB', '--force', '--http', nodes.join());
  expect([...follower.hosts, ...leader.hosts]).toHaveLength(2);
});

test('when no node answers, every address and --http are named', async () => {
  const broken = await openEndpoint(({ socket }) => void socket.destroy());
  const foreign = await openEndpoint((_, response) => void response.end('<html>'));
  await run('get', '--http', `${broken.at},${foreign.at}`);
  for (const part of [broken.at, foreign.at, '--http']) expect(complaints).toContain(part);
  expect(process.exitCode).toBe(EXIT.UNAVAILABLE);
});

test("a change that ends with a proxy's error page is uncertain", async () => {
  const proxy = await openEndpoint((_, response) => void response.writeHead(502).end('<html>'));
  await setQuota(proxy.at);
  expect(process.exitCode).toBe(EXIT.OUTCOME_UNKNOWN);
});
