import { expect, test, vi } from 'vitest';

test('the store does not load in an engine that cannot normalize', async () => {
  const normalize = vi.spyOn(String.prototype, 'normalize');
  normalize.mockImplementation(function (this: string) {
    return this;
  });
  // With a query, the module is evaluated again.
  const fresh = './composing.ts?without-icu';
  try {
    await expect(import(fresh)).rejects.toThrow('built without ICU');
  } finally {
    normalize.mockRestore();
  }
});
