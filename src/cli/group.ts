/** `kv group`: shows where the groups live, waits for their moves, and pauses healing. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import { EXIT } from '../base/exit.ts';
import { CommandError } from '../client/access.ts';
import { troublesOf } from '../operator/groups/troubles.ts';
import type { GroupsView } from '../operator/groups/types.ts';
import type { OutputForm } from '../terminal/output.ts';
import { escapeControls, printableJson } from '../terminal/quoting.ts';
import { addCheck } from './group/check.ts';
import { groupsText, nodesText, unsettledText } from './group/texts.ts';
import { isFailure, type MemberApi } from './member/cluster.ts';
import { openCluster, withClusterFlags } from './member/flags.ts';
import { ifPassing, newProgressLine, POLL_MS } from './member/waiting.ts';
import { duration } from './options/arguments.ts';

const CONFIG_PATH = '/api/v1/config';

export function register(program: Command): void {
  const group = program.command('group');
  withClusterFlags(group.command('list'))
    .description("show each group's leader, replicas and size, and a move in progress")
    .action((_, command: Command) => show(command, groupsText));
  withClusterFlags(group.command('nodes'))
    .description("show each node's zone, groups and share of the data")
    .action((_, command: Command) => show(command, nodesText));
  withClusterFlags(group.command('wait'))
    .description('wait until every group has a leader and all its replicas, and none moves')
    .option('--timeout <duration>', 'how long to wait for the groups (default: no limit)', duration)
    .action(({ timeout = Number.POSITIVE_INFINITY }, command: Command) => wait(command, timeout));
  withClusterFlags(group.command('pause-healing'))
    .description('let dead nodes keep their replicas, as during long maintenance')
    .action((_, command: Command) => setHealing(command, 'paused'));
  withClusterFlags(group.command('resume-healing'))
    .description("end pause-healing, so that a dead node's replicas are replaced again")
    .action((_, command: Command) => setHealing(command, 'on'));
  addCheck(group);
}

type Render = (view: GroupsView, form: OutputForm) => string;

async function show(command: Command, render: Render): Promise<void> {
  const { api, form } = await openCluster(command);
  const view = await api.groups();
  if (view.groups.some((it) => !it.isAvailable)) process.exitCode = EXIT.CLUSTER_UNHEALTHY;
  process.stdout.write(render(view, form));
}

async function wait(command: Command, timeoutMs: number): Promise<void> {
  const { api, form } = await openCluster(command);
  process.stdout.write(groupsText(await untilSettled(api, timeoutMs), form));
}

async function untilSettled(api: MemberApi, timeoutMs: number): Promise<GroupsView> {
  const giveUpAt = performance.now() + timeoutMs;
  const show = newProgressLine();
  for (; ; await sleep(POLL_MS)) {
    const view = await api.groups().catch(ifPassing);
    const state = isFailure(view) ? view.detail : unsettledText(view);
    if (state === null) return view as GroupsView;
    if (performance.now() >= giveUpAt) {
      const code = isFailure(view) ? view.code : troublesOf(view)[0]?.code;
      throw new CommandError(code ?? 'CHANGE_PENDING', state);
    }
    show(escapeControls(state));
  }
}

async function setHealing(command: Command, healing: 'on' | 'paused'): Promise<void> {
  const { api, form } = await openCluster(command);
  await api.post(CONFIG_PATH, { healing });
  const text = form === 'table' ? `healing is ${healing}` : healing;
  process.stdout.write(`${form.startsWith('json') ? printableJson({ healing }) : text}\n`);
}
