/** What a cluster serves and refuses at a feature level, and the raise to the highest one. */
import { FEATURE_LEVEL_MAX } from '../../../src/core/capabilities.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { type Ran, run } from '../harness/programs.ts';
import { demand } from '../harness/verdict.ts';
import { demandLevel4Refused } from './level-4.ts';
import { runScript } from './prompt.ts';

const WITHIN_MS = 120_000;

interface Command {
  readonly text: string;
  /** The lowest level that serves it. */
  readonly level: number;
}

/** It would remove the load's keys, so it is sent only where it must be refused. */
const FLUSH = 'FLUSHALL';

/** Samples of the prompt's commands. Those of level 4 are in level-4.ts. */
const COMMANDS: readonly Command[] = [
  { text: 'SET a 1 EX 10', level: 3 },
  { text: 'SET a 2 XX', level: 3 },
  { text: 'TTL a', level: 3 },
  { text: 'SCAN 0', level: 3 },
  { text: 'MSET a 1 b 2', level: 3 },
  { text: 'SET expires 1 PX 1', level: 3 },
  { text: FLUSH, level: 3 },
  { text: 'HGETDEL no-hash FIELDS 1 a', level: 5 },
  { text: 'HEXPIRE no-hash 9 FIELDS 1 a', level: 5 },
  { text: 'FUNCTION STATS', level: 5 },
  { text: 'SETTINGS GET timeout', level: 6 },
  { text: 'JSON.SET document $ 1', level: 7 },
  { text: 'BF.ADD filter item', level: 7 },
  { text: 'FT._LIST', level: 7 },
];

/** A command above level 4 is unknown, unless the node is not sure of its level. */
function isRefusal(line: string, { text, level }: Command): boolean {
  const isUnknown = text
    .split(' ')
    .some((word, at) => line.includes(`unknown ${at === 0 ? '' : 'sub'}command '${word}'`));
  return line.startsWith('FEATURE_LEVEL_TOO_LOW ') || (level > 4 && isUnknown);
}

/** The node refuses the commands above `level`. This changes no key. */
export async function demandRefusedAbove(
  cluster: Cluster,
  id: number,
  level: number,
): Promise<void> {
  if (level < 4) await demandLevel4Refused(cluster, id);
  const refused = COMMANDS.filter((it) => it.level > level);
  if (refused.length === 0) return;
  const texts = refused.map(({ text }) => text);
  const { stdout } = await runScript(cluster.address(id), texts);
  const refusals = stdout.split('\n').filter((line) => refused.some((it) => isRefusal(line, it)));
  demand(refusals.length === refused.length, `at level ${level}, node ${id} said: ${stdout}`);
}

/** The node is at `level`. It serves the commands up to that level, and refuses the others. */
export async function demandLevel(cluster: Cluster, id: number, level: number): Promise<void> {
  const found = await levelOf(cluster, id);
  demand(found === level, `node ${id} is at feature level ${found}, not ${level}`);
  await demandRefusedAbove(cluster, id, level);
  const node = cluster.address(id);
  const served = COMMANDS.filter((it) => it.level <= level && it.text !== FLUSH).map(
    ({ text }) => text,
  );
  if (served.length === 0) return;
  // An election may fail a command.
  await until(`node ${id} serves the commands of level ${level}`, WITHIN_MS, async () => {
    const { status, stdout } = await runScript(node, served);
    demand(
      !stdout.includes('FEATURE_LEVEL_TOO_LOW'),
      `at level ${level}, node ${id} said: ${stdout}`,
    );
    return status === 0;
  });
}

/** Call it while a member knows no level above `level`. Returns the error; null: none is higher. */
export async function demandRaiseRefused(cluster: Cluster, level: number): Promise<string | null> {
  if (level === FEATURE_LEVEL_MAX) return null;
  const { status, stderr } = await setLevel(cluster, level + 1);
  demand(status !== 0, 'the level was raised while a member is old');
  return stderr.split('\n')[0]!;
}

/** Raises the cluster from `level` to the highest one, if that is higher. */
export async function raiseLevel(cluster: Cluster, level: number): Promise<void> {
  if (level === FEATURE_LEVEL_MAX) return;
  // A leader that has just started may not have heard from every member yet.
  await until('the raise is accepted', WITHIN_MS, async () => {
    return (await setLevel(cluster, FEATURE_LEVEL_MAX)).status === 0;
  });
}

export async function levelOf(cluster: Cluster, id: number): Promise<number | undefined> {
  const answer = await fetch(`http://${cluster.httpAddress(id)}/api/v1/config`, {
    signal: AbortSignal.timeout(WITHIN_MS),
  });
  return ((await answer.json()) as { featureLevel?: number }).featureLevel;
}

function setLevel(cluster: Cluster, level: number): Promise<Ran> {
  const http = cluster.ids.map((id) => cluster.httpAddress(id)).join(',');
  return run([LAUNCHER, 'config', 'set', 'feature-level', `${level}`, '--http', http]);
}
