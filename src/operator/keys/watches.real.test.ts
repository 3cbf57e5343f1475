/** Server-sent changes from a real node. */
import { expect, test } from 'vitest';
import { until } from '../../runtime/testing/cluster.ts';
import { stageOfAll } from '../../runtime/testing/stage.ts';

const stage = stageOfAll(1);
const urlOf = (path: string): string => stage.url(`/api/v1/${path}`);

async function put(key: string, body: string | Uint8Array<ArrayBuffer>): Promise<void> {
  const request = { method: 'PUT', headers: { 'x-apex-kv': '1' }, body };
  expect((await fetch(urlOf(`kv/${key}`), request)).status).toBe(200);
}

async function open(query: string, headers: Record<string, string> = {}) {
  const response = await fetch(urlOf(`watch?${query}`), { headers });
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  let text = '';
  /** The next event of this name. */
  const next = async (name: string): Promise<{ id: string; data: unknown }> => {
    for (;;) {
      const found = new RegExp(`event: ${name}\nid: (.*)\ndata: (.*)\n\n`).exec(text);
      if (found !== null) {
        text = text.slice(found.index + found[0].length);
        return { id: found[1]!, data: JSON.parse(found[2]!) };
      }
      const { done, value } = await reader.read();
      expect(done, text).toBe(false);
      text += value;
    }
  };
  return { response, next, close: () => reader.cancel() };
}

test('a stream has the changes of a prefix, and resumes after Last-Event-ID', async () => {
  const first = await open('prefix=app/');
  expect(first.response.headers.get('content-type')).toBe('text/event-stream');
  await first.next('start');
  await put('other', 'x');
  await put('app/a%20b', 'one\n');
  const { id, data } = await first.next('change');
  const events = [{ kind: 'put', key: 'app/a%20b', type: 'string', value: 'one\n' }];
  expect(data).toEqual({ cursor: id, group: 0, revision: Number(id.split(':')[1]), events });
  await first.close();
  await put('app/b', Uint8Array.of(0xff));
  const second = await open('prefix=app/&after=0', { 'last-event-id': id });
  expect((await second.next('change')).data).toMatchObject({ events: [{ valueBase64: '/w==' }] });
  await second.close();
  await until(() => stage.members[0]!.daemon.node.state.watch.watchers.all.size === 0);
});

test.each([
  ['', 400, 'MALFORMED'],
  ['key=a&prefix=b', 400, 'MALFORMED'],
  ['key=a&db=16', 400, 'MALFORMED'],
  ['key=a&after=x', 400, 'BAD_CURSOR'],
  ['key=a&after=99999999', 410, 'BAD_CURSOR'],
])('watch?%s is refused', async (query, status, code) => {
  const response = await fetch(urlOf(`watch?${query}`));
  expect([response.status, await response.json()]).toMatchObject([status, { code }]);
});
