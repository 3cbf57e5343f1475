/** BullMQ's queues are flushed while a producer goes on. The manual's steps keep every job. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { EXIT } from '../../../src/base/exit.ts';
import type { Fixture } from '../harness/fixture.ts';
import { output } from '../harness/programs.ts';
import { ask } from '../harness/redis-server.ts';
import { CLIENTS, installPackages } from '../redis/install.ts';
import { LONE } from './move.ts';
import { demandEnd } from './refusals.ts';

const MANUAL = readFileSync(new URL('../../../docs/operate/undo.md', import.meta.url), 'utf8');
const JOBS = { old: 112, new: 20, later: 200 };

export async function undoFlush(fixture: Fixture): Promise<string> {
  await installPackages();
  const site = await fixture.site(LONE);
  const [node, archive] = [site.cluster.address(1), join(fixture.folder, 'undo')];
  const jobs = (verb: string, ...words: string[]) =>
    output([process.execPath, 'flushed-jobs.mjs', verb, `${node.port}`, ...words], {
      cwd: CLIENTS,
    });
  const add = (name: keyof typeof JOBS) => jobs('add', name, `${JOBS[name]}`);
  const kv = (line: string) =>
    site.attempt(line.split(' ').map((it) => (it === 'ARCHIVE' ? archive : it)));
  const archiver = site.start(['backup', 'follow', archive]);
  await archiver.untilSaid(/took the snapshot/);
  await add('old');
  await ask(node, 'FLUSHALL');
  await add('new');
  await archiver.end('SIGTERM');

  const [before] = /--before \d+/.exec((await kv('audit')).stdout)!;
  const keys = await ask(node, 'DBSIZE');
  const inPlace = await kv(`restore ARCHIVE --match * ${before} --dry-run`);
  demandEnd(inPlace, EXIT.OK, /The old jobs do not come back/, /--db 0 --to-db 15/);
  assert.equal(await ask(node, 'DBSIZE'), keys);
  const [, line, database] = /kv (restore ARCHIVE .* --to-db (\d+))$/m.exec(MANUAL)!;
  const [aside] = await Promise.all([kv(line!.replace(/--before \d+/, before)), add('later')]);
  demandEnd(aside, EXIT.OK, / 0 in conflict/);
  const ran = await Promise.all([jobs('work', '0'), jobs('work', database!)]);
  const wanted = Object.entries(JOBS).flatMap(([name, length]) =>
    Array.from({ length }, (_, n) => `${name} ${n}`),
  );
  assert.deepEqual(ran.flatMap((text) => text.trim().split('\n')).sort(), wanted.sort());
  return `${JOBS.old} flushed jobs and ${JOBS.new + JOBS.later} new ones have each run once`;
}
