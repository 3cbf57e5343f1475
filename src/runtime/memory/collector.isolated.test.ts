import { isBuiltin } from 'node:module';
import { expect, test, vi } from 'vitest';
import { loadAddon } from '../native/load.ts';
import { openCollector } from './collector.ts';

const MIB = 2 ** 20;

test.for([
  ['with', loadAddon().addon],
  ['without', null],
] as const)(
  '%s the helper, garbage between live buffers goes back',
  async ([, addon], { skip }) => {
    skip(addon === null && !isBuiltin('node:ffi'));
    const warn = vi.spyOn(process, 'emitWarning');
    const collector = openCollector(addon);
    const collect = () => new Promise<void>((resolve) => collector.collect(resolve));
    let buffers = Array.from({ length: 2048 }, () => new Uint8Array(MIB / 16).fill(1));
    await collect();
    const before = collector.residentBytes();
    buffers = buffers.filter((_, at) => at % 16 === 15);
    await collect();
    const freedBytes = () => {
      collector.trim();
      return before - collector.residentBytes();
    };
    await expect.poll(freedBytes, { timeout: 5000 }).toBeGreaterThan(100 * MIB);
    expect(buffers.every((buffer) => !buffer.includes(0))).toBe(true);
    expect(warn).not.toHaveBeenCalled();
    expect(process.emitWarning).toBe(warn);
  },
);
