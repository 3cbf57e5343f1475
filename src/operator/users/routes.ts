/** Users and their rights as this node has applied them, and the nodes' ACL LOG. No password's hash is shown. */
import { RIGHT } from '../../core/access/categories.ts';
import { commandRules } from '../../core/access/command-rules.ts';
import { REFUSALS_MAX } from '../../core/access/refusal-log.ts';
import { EVERY_DATABASE, type Grant } from '../../core/access/rights.ts';
import type { User } from '../../core/access/users.ts';
import { latin1Bytes } from '../../core/commands/arguments.ts';
import { COMMAND, hasFlag } from '../../core/commands/row.ts';
import { actsAsAdmin, COMMANDS, mayRun } from '../../core/protocol/resp/table.ts';
import type { CommonView } from '../../node/common.ts';
import { offeredLevel } from '../../node/replication/feature-level.ts';
import { maySeeRefusals } from '../http/access.ts';
import { type Answer, json, refusal } from '../http/answer.ts';
import { encodeKey } from '../http/key-text.ts';
import type { Members } from '../http/members.ts';
import type { Route } from '../http/route.ts';
import type { GrantView, Refusals, UserCommands, UserList, UserView } from './types.ts';

const REFUSALS_PATH = '/api/v1/refusals';
const ACCESS_NAMES = ['read', 'write', 'read-write'] as const;

const encoded = (text: string): string => encodeKey(latin1Bytes(text));

const grantView = ({ name, isPrefix, access, database }: Grant): GrantView => ({
  name: encoded(name),
  isPrefix,
  access: ACCESS_NAMES[access - 1]!,
  db: database === EVERY_DATABASE ? null : database,
});

const userView = ({ name, isEnabled, isOpen, passwords, rights, etcdKeys }: User): UserView => ({
  name,
  isEnabled,
  passwords: isOpen ? null : passwords.length,
  isAdmin: actsAsAdmin(rights),
  takesBackups: rights.has(RIGHT.BACKUP),
  commands: commandRules(rights),
  keys: rights.keys.map(grantView),
  etcdKeys: etcdKeys.map(grantView),
  channels: rights.channels.map(grantView),
});

function listUsers(node: CommonView, caller: User): UserList {
  const isComplete = mayRun(caller.rights, 'acl|list');
  const users = isComplete ? node.connections.logins.users.all : [caller];
  return { isComplete, showsRefusals: maySeeRefusals(caller.rights), users: users.map(userView) };
}

function listCommands(node: CommonView, caller: User, name: string): Answer {
  const isOwn = name === caller.name;
  if (!isOwn && !mayRun(caller.rights, 'acl|list')) {
    const detail = `other users need the command acl|list, which ${caller.name} lacks`;
    return refusal(403, 'FORBIDDEN', detail);
  }
  const user = node.connections.logins.users.find(name);
  if (user === null) return refusal(404, 'MALFORMED', 'there is no such user');
  const groups = new Map<string, { name: string; allowed: string[]; denied: string[] }>();
  const level = offeredLevel(node);
  for (const row of COMMANDS.filter((each) => each.level <= level)) {
    const group = groups.getOrInsert(row.group, { name: row.group, allowed: [], denied: [] });
    const isAllowed = hasFlag(row, COMMAND.BEFORE_LOGIN) || user.rights.allows(row);
    (isAllowed ? group.allowed : group.denied).push(row.name);
  }
  return json(200, { groups: [...groups.values()] } satisfies UserCommands);
}

function ownRefusals({ config, connections }: CommonView): Refusals {
  const refusals = connections.logins.accessControl.refusals.entries.map((entry) => {
    const { id, reason, context, user, count, updatedMs } = entry;
    const address = /\baddr=(\S*)/.exec(entry.client)?.[1] ?? '';
    const object = encoded(entry.object);
    return { node: config.id, id, reason, context, object, user, address, count, updatedMs };
  });
  return { refusals: refusals.reverse(), silent: [] };
}

async function allRefusals(node: CommonView, members: Members): Promise<Refusals> {
  const { peers } = members;
  const answers = (await members.askPeers(REFUSALS_PATH)) as (Partial<Refusals> | null)[];
  const refusals = [ownRefusals(node), ...answers]
    .flatMap((answer) => answer?.refusals ?? [])
    .sort((one, other) => other.updatedMs - one.updatedMs);
  const silent = peers.filter((_, at) => answers[at]?.refusals === undefined);
  return { refusals: refusals.slice(0, REFUSALS_MAX), silent: silent.map((peer) => peer.node) };
}

export function userRoutes(node: CommonView, members: Members): Route[] {
  const methods = ['GET', 'HEAD'];
  const users: Route['answer'] = (_, caller) => json(200, listUsers(node, caller!.user));
  const commands: Route['answer'] = ({ query }, caller) =>
    listCommands(node, caller!.user, query.get('user') ?? caller!.user.name);
  const everywhere = async (): Promise<Answer> => json(200, await allRefusals(node, members));
  return [
    { methods, needs: 'keys', path: '/api/v1/users', answer: users },
    { methods, needs: 'keys', path: '/api/v1/users/commands', answer: commands },
    { methods, needs: 'refusals', path: REFUSALS_PATH, answer: () => json(200, ownRefusals(node)) },
    { methods, needs: 'refusals', path: '/api/v1/cluster/refusals', answer: everywhere },
  ];
}
