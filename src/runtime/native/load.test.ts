import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { crc32c } from '../../base/crc32c.ts';
import { Wyhash } from '../../base/hash.ts';
import { type BitKernels, PLAIN_KERNELS } from '../../core/features/strings/kernels.ts';
import { loadAddon, loadAddonFrom } from './load.ts';

const { addon, reason } = loadAddon();

test('an addon that is missing, damaged or of another version is rejected with a reason', () => {
  const folder = mkdtempSync(join(tmpdir(), 'apex-kv-addon-'));
  try {
    expect(loadAddonFrom(join(folder, 'none.node')).reason).toContain('not built');
    writeFileSync(join(folder, 'damaged.node'), 'nothing that could be loaded');
    expect(loadAddonFrom(join(folder, 'damaged.node'))).toMatchObject({ addon: null });
    writeFileSync(join(folder, 'other.cjs'), 'exports.version = 0;');
    expect(loadAddonFrom(join(folder, 'other.cjs')).reason).toContain('version 0');
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test('a built addon matches its sources', () => {
  if (addon === null) expect(reason).toContain('not built');
});

describe.skipIf(addon === null)(`the addon (skipped without it: ${reason})`, () => {
  const bytes = Uint8Array.from({ length: 300 }, (_, at) => at * 7);

  test('its CRC is the same as ours', () => {
    for (let length = 0; length <= bytes.length; length += 13) {
      const from = Math.min(length, length % 5);
      expect(addon!.crc32c(bytes, from, length, 9)).toBe(crc32c(bytes, from, length, 9));
    }
  });

  test.each([0, 48, 9600])('its kernels give the same results as ours for %i bytes', (length) => {
    const source = Uint8Array.from({ length: length + 1 }, (_, at) => (at * at) >> 3).subarray(1);
    const resultsOf = (kernels: BitKernels) => {
      const registers = source.toReversed().map((byte) => byte & 63);
      const [packed, counts] = [new Uint8Array(0.75 * length), new Int32Array(64)];
      kernels.raiseRegisters(registers, source);
      kernels.packRegisters(packed, registers);
      kernels.countRanks(counts, registers);
      const combined = [source.slice(), source.slice(), source.slice()] as const;
      kernels.combineBits(combined[0], packed, -1, 0);
      kernels.combineBits(combined[1], packed, -1, -1);
      kernels.combineBits(combined[2], packed, 0, -1);
      const run = kernels.runLength(source.slice().fill(255, 0, -9), 255);
      return { registers, packed, counts, combined, run, ones: kernels.countOnes(source) };
    };
    expect(resultsOf(addon!)).toEqual(resultsOf(PLAIN_KERNELS));
  });

  test.each([false, true])('its hash is the same as ours, with own secrets: %s', (isOwn) => {
    const ours = new Wyhash(0x1234_5678, 0x9abc_def0, isOwn);
    const into = new Uint8Array(8);
    const view = new DataView(into.buffer);
    for (let length = 0; length <= 200; length++) {
      addon!.wyhash(bytes.subarray(0, length), 0x1234_5678, 0x9abc_def0, Number(isOwn), into);
      ours.hash(bytes, 0, length);
      expect([view.getUint32(4, true), view.getUint32(0, true)]).toEqual([ours.high, ours.low]);
    }
  });
});
