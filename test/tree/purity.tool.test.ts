/** The purity rules: machines use no clocks, randomness, asynchrony or locales. */
import { readFileSync } from 'node:fs';

import { ModuleKind } from 'typescript/sync';
import { describe, expect, test } from 'vitest';
import { impurities } from './purity.ts';
import { productFiles } from './sources.ts';
import { compiler } from './syntax.ts';

/** The parts of the simulator that use the host system. */
const realWorld = /^sim\/(cli|conformance)\//;

/** Files that use forbidden names on purpose, each with the reason. */
const exempt: ReadonlyMap<string, string> = new Map([
  ['sim/world/purity.ts', 'replaces randomness and clocks with traps during a run'],
]);

function findings(folder: string, strictness: 'machine' | 'driver'): readonly string[] {
  return productFiles(folder)
    .filter((file) => !realWorld.test(file) && !exempt.has(file))
    .flatMap((file) =>
      impurities(readFileSync(file, 'utf8'), strictness).map((what) => `${file}:${what}`),
    );
}

describe('the machines and the simulated world', () => {
  test.each(['src/base', 'src/core', 'src/lua', 'src/stemmers', 'src/ports', 'sim'])(
    '%s is pure',
    (folder) => {
      expect(findings(folder, 'machine')).toEqual([]);
    },
  );

  test('src/node is pure, except for arithmetic that decides nothing', () => {
    expect(findings('src/node', 'driver')).toEqual([]);
  });
});

test('ports contain only types', () => {
  const running = productFiles('src/ports').filter((file) => {
    const { outputText } = compiler.transpileModule(readFileSync(file, 'utf8'), {
      compilerOptions: { module: ModuleKind.ESNext, removeComments: true },
    });
    return outputText.replace(/export \{\s*\};?/, '').trim() !== '';
  });
  expect(running).toEqual([]);
});

describe('the scan', () => {
  test.each([
    ['const t = Date.now();', 'Date'],
    ['const t: Date = it;', 'Date'],
    ['const t = new Date(0);', 'Date'],
    ['const r = Math.random();', 'Math.random'],
    ['const r = Math.log(2);', 'Math.log'],
    ['const r = Math.pow(2, 3);', 'Math.pow'],
    ['const r = Math.sin(2);', 'Math.sin'],
    ['const { exp } = Math;', 'Math'],
    ["const r = Math['random']();", 'Math'],
    ['const f = async () => {};', 'async'],
    ['async function f() {}', 'async'],
    ['class C { async f() {} }', 'async'],
    ['const f = async () => { await it; };', 'await'],
    ['for await (const x of it) {}', 'for await'],
    ['export declare function f(): Promise<void>;', 'Promise'],
    ['Promise.resolve();', 'Promise'],
    ["const f = new Intl.NumberFormat('en');", 'Intl'],
    ['a.localeCompare(b);', 'localeCompare'],
    ['a.toLocaleLowerCase();', 'toLocaleLowerCase'],
    ['globalThis.Date.now();', 'globalThis'],
    ['const { now } = Date;', 'Date'],
    ['const it = { Date };', 'Date'],
    ['const r = new WeakRef(it);', 'WeakRef'],
    ["const f = new Function('return 1');", 'Function'],
  ])('refuses %s', (text, what) => {
    expect(impurities(text, 'machine')).toContain(`1: ${what}`);
  });

  test.each([
    'const n = Math.floor(7 / 2) + Math.imul(3, 5) + 2 ** 32;',
    '// Date.now() and Math.random() are named here only.',
    "const text = 'await a Promise';",
    'const age = entry.Date; const row = { Promise: 1 };',
    'interface Row { readonly Intl: string; eval(): void }',
  ])('allows %s', (text) => {
    expect(impurities(text, 'machine')).toEqual([]);
  });

  test('allows logarithms in a driver, but no randomness', () => {
    expect(impurities('Math.log2(8);', 'driver')).toEqual([]);
    expect(impurities('Math.random();', 'driver')).toEqual(['1: Math.random']);
  });
});
