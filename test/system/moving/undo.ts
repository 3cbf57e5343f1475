/** BullMQ's queues are flushed while a producer goes on. The manual's steps keep every job. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { EXIT } from '../../../src/base/exit.ts';
import { until } from '../harness/cluster.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { output, run } from '../harness/programs.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';
import { CLIENTS, installPackages } from '../redis/install.ts';
import { ask } from './following.ts';
import { nodesOf, withCluster } from './move.ts';
import { demandEnd } from './refusals.ts';

const MANUAL = readFileSync(new URL('../../../docs/operate/undo.md', import.meta.url), 'utf8');
const JOBS = { old: 112, new: 20, later: 200 };

export const undoFlush = (folder: string): Promise<string> =>
  withCluster(folder, { size: 1, groups: 1 }, async (cluster) => {
    await installPackages();
    const [node, archive, nodes] = [cluster.address(1), join(folder, 'undo'), nodesOf(cluster)];
    const jobs = (verb: string, ...words: string[]) =>
      output([process.execPath, 'flushed-jobs.mjs', verb, `${node.port}`, ...words], {
        cwd: CLIENTS,
      });
    const add = (name: keyof typeof JOBS) => jobs('add', name, `${JOBS[name]}`);
    const kv = (line: string) =>
      run([
        LAUNCHER,
        ...line.split(' ').map((it) => (it === 'ARCHIVE' ? archive : it)),
        '--nodes',
        nodes,
      ]);
    using archiver = spawn(LAUNCHER, ['backup', 'follow', archive, '--nodes', nodes]);
    let said = '';
    archiver.stderr.on('data', (text) => {
      said += text;
    });
    await until('the archive begins', PATIENCE_MS, async () => said.includes('took the snapshot'));
    await add('old');
    await ask(node, 'FLUSHALL');
    await add('new');
    archiver.kill();
    await once(archiver, 'close');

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
  });
