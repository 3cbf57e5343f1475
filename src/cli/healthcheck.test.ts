import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { ANONYMOUS } from '../client/access.ts';
import { problemOf } from './healthcheck.ts';

test('a failed check is named once, and not by its alias', async () => {
  const page = ['seat: no vote', 'room: full', 'vote: no vote', 'space: full'].map(
    (it) => `[-] ${it}\n`,
  );
  await using server = createServer((_, response) => {
    response.writeHead(503, { connection: 'close' }).end(`${page.join('')}not ready\n`);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const problem = await problemOf({ host: '127.0.0.1', port }, 60_000, ANONYMOUS);
  expect(problem?.detail).toBe(`127.0.0.1:${port}: vote: no vote; space: full`);
});
