import { expect, test } from 'vitest';
import { descriptorShares, OPEN_FILES_WANTED } from './descriptors.ts';

test('under any limit, sockets and value files leave 128 descriptors to the disk and to Node', () => {
  for (let limit = 288; limit <= 2 * OPEN_FILES_WANTED; limit++) {
    const { sockets, http, valueFiles } = descriptorShares(limit);
    if (sockets + http + valueFiles + 128 > limit) expect.fail(`${limit} are too few`);
  }
  expect(descriptorShares(1024)).toEqual({ sockets: 512, http: 192, valueFiles: 192 });
  expect(descriptorShares(OPEN_FILES_WANTED)).toEqual(descriptorShares(2 ** 20));
});
