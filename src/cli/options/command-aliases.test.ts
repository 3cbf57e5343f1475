import { expect, test } from 'vitest';
import { withCommand } from './command-aliases.ts';

const commands = ['serve', 'client', 'bench', 'test'];
const after = (line: string, known = commands): string =>
  withCommand(
    line.split(' ').filter((word) => word !== ''),
    known,
  ).join(' ');

test('flag aliases become commands', () => {
  expect(after('--id 1 --port 7001 --debug')).toBe('serve --id 1 --port 7001 --debug');
  expect(after('--port 7001')).toBe('serve --port 7001');
  expect(after('--client 127.0.0.1:7001')).toBe('client 127.0.0.1:7001');
  expect(after('--client=127.0.0.1:7001')).toBe('client 127.0.0.1:7001');
  expect(after('--bench 127.0.0.1:7001 --threads 8 --ops 100000')).toBe(
    'bench 127.0.0.1:7001 --threads 8 --ops 100000',
  );
  expect(after('--threads 8 --bench 127.0.0.1:7001')).toBe('bench --threads 8 127.0.0.1:7001');
  expect(after('--test')).toBe('test');
});

test('commands, help and version stay as they are', () => {
  for (const line of ['serve --id 1', 'client HOST --client', '--help', '-V', '--version', '']) {
    expect(after(line)).toBe(line);
  }
});

test('arguments after -- are unchanged', () => {
  expect(after('--client HOST PUT f -- --test=1')).toBe('client HOST PUT f -- --test=1');
  expect(after('--id 1 -- --client=HOST')).toBe('serve --id 1 -- --client=HOST');
});

test('the alias of an unregistered command is not translated', () => {
  expect(after('--client HOST', ['serve'])).toBe('serve --client HOST');
});
