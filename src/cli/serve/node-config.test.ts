import { Command } from 'commander';
import { expect, test } from 'vitest';
import { addServeFlags, readServeFlags } from './flags.ts';
import { nodeConfigOf } from './node-config.ts';

test.each([
  ['--advertise kv1.example.com --port 7005', 'kv1.example.com:7005'],
  ['--advertise 2001:db8::1', '[2001:db8::1]:7001'],
  ['--listen 0.0.0.0', null],
])('with %s a leader advertises %s', (line, address) => {
  const command = addServeFlags(new Command()).parse(line.split(' '), { from: 'user' });
  expect(nodeConfigOf(readServeFlags(command), '1.2.3').advertised).toBe(address);
});
