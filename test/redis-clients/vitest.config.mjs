// Some of Keyv's tests assume that a write takes less than 100 ms. A busy machine gets more tries.
export default {
  test: { include: ['keyv.suite.mjs'], testTimeout: 120_000, retry: 5, cache: false },
};
