import { expect, test } from 'vitest';
import { whyNotLocal } from './origins.ts';

test("a request as nginx passes it on by default does not count as a local client's", () => {
  const local = { address: '127.0.0.1', headers: { host: '127.0.0.1:9001' }, isEncrypted: false };
  expect(whyNotLocal({ ...local, httpVersion: '1.1' }, [])).toBeNull();
  expect(whyNotLocal({ ...local, httpVersion: '1.0' }, [])).toContain('through a proxy');
  expect(whyNotLocal({ ...local, httpVersion: '1.0', address: null }, [])).toBeNull();
});
