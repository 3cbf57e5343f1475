import { expect, test } from 'vitest';
import { asciiBytes } from '../../../src/base/text.ts';
import { newRequestView } from '../../../src/core/protocol/client.ts';
import { ReplyReader } from '../../../src/core/protocol/replies.ts';
import { REPLY, REQUEST } from '../../../src/core/protocol/wire.ts';
import { STATUS } from '../../../src/core/types.ts';
import { Revisions } from './revisions.ts';

interface Reply {
  readonly revision: number;
  readonly key?: string;
  readonly command?: number;
}

const request = (command: number, key: string, value: string) => ({
  ...newRequestView(),
  ...{ command, key: asciiBytes(key), value: asciiBytes(value) },
});

function answer(status: number, shown: string, { revision, command = REPLY.RESULT }: Reply) {
  const reader = new ReplyReader();
  reader.command[0] = command;
  reader.status[0] = status;
  reader.revision[0] = revision;
  reader.values = Uint8Array.from(asciiBytes(shown));
  reader.valueBytes[0] = shown.length;
  return reader;
}

const written = (known: Revisions, check: Reply) => () =>
  known.check(request(REQUEST.PUT, check.key ?? 'k1', 'c1.7'), answer(STATUS.OK, '', check), 0);
const shown = (known: Revisions, check: Reply) => () =>
  known.check(request(REQUEST.GET, check.key ?? 'k1', ''), answer(STATUS.VALUE, 'c1.7', check), 0);

test('a value has the revision from the reply to its write', () => {
  const known = new Revisions();
  written(known, { revision: 5 })();
  expect(shown(known, { revision: 5 })).not.toThrow();
  expect(shown(known, { revision: 6 })).toThrow('has revision 6, and had 5');
  expect(shown(known, { revision: 0 })).toThrow('has revision 0');
});

test('a value has a revision even if its write got no reply', () => {
  const known = new Revisions();
  expect(shown(known, { revision: 0 })).toThrow('and had none');
  shown(known, { revision: 9 })();
  expect(written(known, { revision: 8 })).toThrow('has revision 8, and had 9');
});

test('plain replies name no revision, and other keys change theirs', () => {
  const known = new Revisions();
  expect(shown(known, { revision: 0, command: REPLY.VALUE })).not.toThrow();
  shown(known, { key: 't1', revision: 1 })();
  expect(shown(known, { key: 't1', revision: 2 })).not.toThrow();
});
