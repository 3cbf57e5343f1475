import { describe, expect, test } from 'vitest';

import { CIRCLE_FILES_MAX, folderCycles, type Graph, largeCircles, readImports } from './cycles.ts';

describe('the core and the runtime (node test/cycles/main.ts explains a failure)', () => {
  const imports = readImports();

  test('are read with their imports of types', () => {
    expect(imports.get('src/core/budget/refusal.ts')).toEqual(['src/core/budget/job.ts']);
  });

  test('have no cycle of folders', () => {
    expect(folderCycles(imports)).toEqual([]);
  });

  test(`have no circle of more than ${CIRCLE_FILES_MAX} files`, () => {
    expect(largeCircles(imports)).toEqual([]);
  });
});

test.each([
  ['src/core/raft/', 'src/core/wal/'],
  ['src/core/', 'src/core/commands/'],
  ['src/core/features/geo/', 'src/core/features/zsets/'],
  ['src/runtime/disk/', 'src/runtime/net/'],
])('%s and %s form a cycle even if no files do', (one, other) => {
  const imports: Graph = new Map([
    [`${one}a.ts`, [`${other}a.ts`]],
    [`${other}b.ts`, [`${one}b.ts`]],
  ]);
  expect(folderCycles(imports)).toEqual([[one, other]]);
});

test('a circle is too large with one file more than the limit', () => {
  const circleOf = (count: number): Graph =>
    new Map(Array.from({ length: count }, (_, n) => [`${n}`, [`${(n + 1) % count}`, 'outside']]));
  expect(largeCircles(circleOf(CIRCLE_FILES_MAX))).toEqual([]);
  expect(largeCircles(circleOf(CIRCLE_FILES_MAX + 1))).toMatchObject([
    { length: CIRCLE_FILES_MAX + 1 },
  ]);
});
