/** `kv member`: lists, adds, removes and moves members, and moves the leadership. */

import { type Command, InvalidArgumentError, Option } from 'commander';
import { EXIT } from '../base/exit.ts';
import { asFailure } from '../client/access.ts';
import { readAddress, readId, writeAddress } from '../core/roster/record.ts';
import { MEMBERS_PATH, type MemberPlan, type MemberRequest } from '../operator/membership/types.ts';
import { printableJson } from '../terminal/quoting.ts';
import { openCluster, withClusterFlags } from './member/flags.ts';
import { planText, viewText } from './member/texts.ts';
import { awaitChange } from './member/waiting.ts';
import { duration, valueParser } from './options/arguments.ts';

interface Flags {
  readonly plan?: true;
  readonly wait?: boolean;
  readonly timeout?: number;
  readonly learner?: true;
}

export function register(program: Command): void {
  const member = program.command('member');
  withClusterFlags(member.command('list'))
    .description('show the members, and a change in progress')
    .action((_, command: Command) => list(command));
  withChangeFlags(member.command('add'))
    .description('add nodes, or change whether members vote')
    .argument('<id>', "the node's --id", id)
    .argument('<address>', "the node's address, HOST:PORT or HOST:PORT/PEERPORT", address)
    .argument('[more...]', 'the ids and addresses of further nodes; all become voters together')
    .option('--learner', 'make the nodes learners, which hold a copy for reads and do not vote')
    .action((first: number, at: string, more: string[], flags: Flags, command: Command) => {
      const role = flags.learner ? 'learner' : 'voter';
      const all = [{ id: first, address: at }, ...pairsIn(more, command)];
      return change(command, { add: all.map((one) => ({ ...one, role })) });
    });
  withChangeFlags(member.command('remove'))
    .description('remove members; a leader transfers its leadership first')
    .argument('<ids...>', 'the ids of the members to remove', (text, ids: number[] = []) => [
      ...ids,
      id(text),
    ])
    .action((remove: number[], _, command: Command) => change(command, { remove }));
  withChangeFlags(member.command('move'))
    .description('give a member another address; then restart it there')
    .argument('<id>', "the member's id", id)
    .argument('<address>', "the member's new address, HOST:PORT or HOST:PORT/PEERPORT", address)
    .action((moved: number, to: string, _, command: Command) =>
      change(command, { move: { id: moved, address: to } }),
    );
  withClusterFlags(member.command('transfer-leader'))
    .description('make another voter the leader; with several groups, the leader of group 0')
    .argument('[id]', 'the new leader (default: the voter with the least lag)', id)
    .action((to: number | undefined, _, command: Command) => transfer(command, to));
}

const withChangeFlags = (command: Command): Command =>
  withClusterFlags(command)
    .option(
      '--plan',
      'show the steps and how many failures the cluster survives at each, and change nothing',
    )
    .option('--no-wait', 'return once the change is recorded')
    .addOption(
      new Option(
        '--timeout <duration>',
        'how long to wait for the change (default: until it is done)',
      )
        .argParser(duration)
        .conflicts('plan'),
    );

const id = valueParser<number>('an id from 1 to 65535', readId);

function address(text: string): string {
  const value = readAddress(text);
  if (value !== null) return writeAddress(value);
  throw new InvalidArgumentError('Expected the HOST:PORT at which the others reach the node.');
}

function pairsIn(words: readonly string[], command: Command): { id: number; address: string }[] {
  try {
    return Array.from({ length: Math.ceil(words.length / 2) }, (_, at) => ({
      id: id(words[2 * at]!),
      address: address(words[2 * at + 1] ?? ''),
    }));
  } catch (error) {
    return command.error(`error: give pairs of ID HOST:PORT. ${(error as Error).message}`);
  }
}

async function list(command: Command): Promise<void> {
  const { api, form } = await openCluster(command);
  const view = await api.view();
  if (view.survives < 0) process.exitCode = EXIT.CLUSTER_UNHEALTHY;
  process.stdout.write(viewText(view, form));
}

async function change(command: Command, request: MemberRequest): Promise<void> {
  const { plan = false, wait, timeout = null } = command.opts<Flags>();
  const { api, form } = await openCluster(command);
  // The given nodes may be the ones that leave.
  if (!plan && wait) await api.view().catch(asFailure);
  const answer = await api.post<MemberPlan>(MEMBERS_PATH, { ...request, plan });
  if (plan || !wait) process.stdout.write(planText(answer, form));
  else process.stdout.write(viewText(await awaitChange(api, request, timeout), form));
}

async function transfer(command: Command, to: number | undefined): Promise<void> {
  const { api, form } = await openCluster(command);
  const answer = await api.post<{ leader: number }>(`${MEMBERS_PATH}/leader`, { to });
  const text = form === 'table' ? `node ${answer.leader} leads` : `${answer.leader}`;
  process.stdout.write(`${form.startsWith('json') ? printableJson(answer) : text}\n`);
}
