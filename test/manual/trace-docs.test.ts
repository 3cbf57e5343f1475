import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

test("the trace format's page warns that etcd's specification rejects our traces", () => {
  const page = readFileSync(
    new URL('../../docs/internals/formats/raft-trace.md', import.meta.url),
    'utf8',
  );
  expect(page.replaceAll('\n', ' ')).toMatch(/Traceetcdraft\.tla`\) does not accept/);
});
