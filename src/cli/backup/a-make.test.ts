import { rmSync, writeFileSync } from 'node:fs';
import { test } from 'vitest';
import { LoneNode } from '../testing/backup-stage.ts';
import { dump, EVERY_TYPE } from '../testing/every-type.ts';
import { Folder } from './folder.ts';
test('make', async () => {
  const path = '/tmp/wt/backup/src/cli/backup/testdata/format-1';
  rmSync(path, { recursive: true, force: true });
  const [node, place] = [await LoneNode.boot(), new Folder(path)];
  await node.run(...EVERY_TYPE, 'ACL SETUSER ann on >secret ~a:* +@read');
  const { stop, untilStored } = await node.follow(place, { intervalMs: 1000 });
  await node.run(['EVAL', "return redis.call('APPEND', KEYS[1], ' and more')", 1, 'text'], 'SREM set b');
  await node.client.put('native', 'value');
  await untilStored();
  await node.backUp(place, 'later.apexkv');
  await node.run('RPUSH list last');
  await stop();
  writeFileSync(`${path}.json`, JSON.stringify(await dump(node.client)));
});
