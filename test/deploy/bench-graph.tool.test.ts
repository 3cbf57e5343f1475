import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { kv, ROOT, startNode } from './node.ts';

function graph(input: string | Buffer, encoding = 'utf-8') {
  const env = { ...process.env, COLUMNS: '60', PYTHONIOENCODING: encoding };
  const script = join(ROOT, 'scripts/bench-graph.py');
  return spawnSync('python3', [script], { input, env, encoding: 'utf8' });
}

function jsonLine(opsPerSecond: number, errors = 0): string {
  const latencies = { p50us: 100, p90us: 200, p99us: 1500, p999us: 2000, maxus: 2_500_000 };
  return `${JSON.stringify({ opsPerSecond, ...latencies, errors })}\n`;
}

describe.skipIf(spawnSync('python3', ['--version']).status !== 0)('bench-graph.py', () => {
  test("it draws a real benchmark's table and JSON", async () => {
    const { address } = await startNode();
    const bench = ['--bench', address, '--threads', '2', '--ops', '200'];
    const table = (await kv(...bench).ended).stdout;
    const perSecond = Number(/^ *put +\d+ +(\d+)/m.exec(table)![1]).toLocaleString('en-US');
    expect(graph(table).stdout).toMatch(new RegExp(`put +${perSecond} ops/s +█.*get p99 `, 's'));
    const json = (await kv(...bench, '--json').ended).stdout;
    expect(graph(json).stdout).toMatch(/all +[\d,]+ ops\/s +█.*all max /s);
  });

  test('runs share one scale that fits the terminal, in ASCII if need be', () => {
    const { stdout, status } = graph(jsonLine(3300) + jsonLine(1100), 'ascii');
    expect(stdout).toContain(`run 1 all  3,300 ops/s  ${'#'.repeat(33)}\n`);
    expect(stdout).toContain(`run 2 all  1,100 ops/s  ${'#'.repeat(11)}\n`);
    expect(stdout).toMatch(/p50 +100 us +#\n.*p99 +1.50 ms.*max +2.50 s/s);
    expect(status).toBe(0);
  });

  test.each(['utf8', 'utf16le'] as const)('it reads %s with a mark and CRLF', (encoding) => {
    const saved = Buffer.from(`\ufeff${jsonLine(5).replace('\n', '\r\n\r\n')}`, encoding);
    expect(graph(saved).stdout).toBe(graph(jsonLine(5)).stdout);
  });

  test('failed requests fail the pipeline', () => {
    const { stdout, status } = graph(jsonLine(0, 7));
    expect([stdout.split('\n').at(-2), status]).toEqual(['all: 7 requests failed', 1]);
  });

  test.each([
    ['', 'no result in the input'],
    ['{"ops":1}', "'p50us' is missing"],
  ])('input %j is refused with the cause', (input, cause) => {
    expect(graph(input)).toMatchObject({ status: 1, stderr: expect.stringContaining(cause) });
  });
});
