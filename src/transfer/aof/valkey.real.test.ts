/** An append-only file cannot be asked for a document again, as a live Valkey can. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { LoneNode } from '../../backup/testing/backup-stage.ts';
import { kv } from '../../cli/testing/file-commands.ts';
import { encodeCommands } from '../../core/protocol/resp/client.ts';

/** A snapshot without keys and without a checksum. Without a server, the file has no snapshot. */
const preambleOf = (server: string): Buffer => {
  if (server === '') return Buffer.alloc(0);
  const name = `${server}-ver`;
  const property = `\xfa${String.fromCharCode(name.length)}${name}\x058.1.0`;
  return Buffer.from(`REDIS0011${property}\xff${'\0'.repeat(8)}`, 'latin1');
};

test("the JSON commands that Valkey may mean otherwise are gaps, but not Redis' own", async () => {
  const node = await LoneNode.boot();
  const check = async (server: string, line: string, flags = '') => {
    const commands = encodeCommands([line.split(' ')]);
    writeFileSync(join(node.directory, 'a.aof'), Buffer.concat([preambleOf(server), commands]));
    return (await kv(node, `import a.aof --dry-run${flags}`)).exit;
  };
  for (const server of ['valkey', ''])
    expect(await check(server, 'JSON.SET a $ {"n":1.5}')).toBe(0);
  for (const line of ['JSON.DEL a $..n', 'JSON.SET a $ [1.123456789012345678]']) {
    expect([await check('valkey', line), await check('redis', line)]).toEqual([1, 0]);
    expect(await check('', line)).toBe(1);
    expect(await check('valkey', line, ' --allow-missing keys')).toBe(0);
  }
});
