import { fileURLToPath } from 'node:url';
import { expect, test, vi } from 'vitest';
import { loadTree, PathWorld } from './world.ts';

test('a compared checkout runs on its own memory port', async () => {
  const tree = await loadTree(fileURLToPath(new URL('../..', import.meta.url)));
  const openMemory = vi.fn(tree.memory.openMemory);
  new PathWorld({ ...tree, memory: { openMemory } }, 1);
  expect(openMemory).toHaveBeenCalledOnce();
});
