/**
 * /api/v1/config: the cluster's settings, the only thing that HTTP may change.
 *
 * 1. GET returns the settings in force on this node.
 * 2. POST {"quota": bytes, "durability": "…", "featureLevel": n, "scriptBudget": n,
 *    "readLeases": "on" or "off"}, any of them or of core/named-settings.ts, proposes a change at
 *    the leader and replies when it is in force there. Errors: 400 BAD_SETTING, 503 with the leader's id if this
 *    node is not the leader, 504 UNCERTAIN if the proposal was not applied in time. Matching
 *    settings prove nothing, because an earlier change may still be in the log. So the proposal
 *    must be applied in the term in which it was made.
 * 3. Web pages must not change settings. A POST needs our own header, which a form cannot send, and
 *    no Origin. Without a login its Host must be an address, localhost or a name of the cluster,
 *    which prevents DNS rebinding.
 * 4. The log says who proposed a change.
 * 5. With several groups it is the leader of group 0, and it replies once the other leaders have
 *    copied the change. There are three more settings: "replicas", "healAfterMs" and "healing".
 */

import type { IncomingMessage } from 'node:http';
import net from 'node:net';
import { setImmediate as afterTurn, setTimeout as sleep } from 'node:timers/promises';
import { type ErrorCode, type Failure, failure } from '../../base/errors.ts';
import { fieldsIn } from '../../base/json.ts';
import { NOBODY, type Term } from '../../base/units.ts';
import { encodeCommand } from '../../core/command.ts';
import { isNamedKey, type NamedChange } from '../../core/named-settings.ts';
import { changePolicy, DEFAULT_POLICY, type Policy } from '../../core/placement/record.ts';
import { signed } from '../../core/protocol/authors.ts';
import { isFormed } from '../../core/raft/configurations.ts';
import { lastIndex } from '../../core/raft/log.ts';
import { dataGroupCount } from '../../core/router/ring.ts';
import {
  checkChanges,
  checkMaxMemory,
  checkQuota,
  DURABILITIES,
  encodeChanges,
  LEVEL_5,
  numberIn,
  type SettingChange,
} from '../../core/settings.ts';
import { type Durability, OPERATION, type Settings } from '../../core/types.ts';
import type { AdminRequest } from '../../node/contract.ts';
import { type Group, isLeading } from '../../node/group.ts';
import { authorAt } from '../../node/proposals/own-entries.ts';
import { checkLevel } from '../../node/replication/feature-level.ts';
import type { NodeState } from '../../node/state.ts';
import { CHANGE_HEADER } from '../api/access.ts';
import { type Answer, json, LOGIN_ENDED } from '../api/answer.ts';
import { addressOf, type Caller, isProven } from '../api/callers.ts';
import type { BodyLimit, Transfer } from '../api/transfer.ts';
import { catalogOf, hasSeveralGroups, settingsOf } from '../groups/catalog.ts';
import {
  type GroupRoutes,
  includesChanges,
  type PolicyChange,
  settingsInForce,
} from '../groups/routes.ts';
import { listText } from '../groups/texts.ts';
import { unformedFailure } from '../health/health.ts';
import type { DaemonLog } from '../log/log.ts';

const BODY_LIMIT: BodyLimit = {
  bytesMax: 4096,
  code: 'BAD_SETTING',
  detail: 'the settings have at most 4 KiB',
};
const LOOK_EVERY_MS = 10;

export interface ConfigEndpoint {
  readonly node: NodeState;
  readonly log: DaemonLog;
  readonly ask: (request: AdminRequest) => void;
  readonly groups: GroupRoutes;
}

interface Changes {
  readonly settings: readonly SettingChange[];
  readonly policy: readonly PolicyChange[];
}

/** By their names in JSON: the names for GROUPS SET, and the types. */
const POLICY_SETTINGS = new Map([
  ['replicas', ['replicas', 'number']],
  ['healAfterMs', ['heal-after', 'number']],
  ['healing', ['healing', 'string']],
]);

export async function answerConfig(
  endpoint: ConfigEndpoint,
  request: IncomingMessage,
  transfer: Transfer,
  caller: Caller,
): Promise<Answer> {
  if (request.method !== 'POST') return inForce(endpoint.node);
  if (!isAllowed(endpoint.node, request, caller)) {
    return refusal(403, 'HTTP_FORBIDDEN', 'this request might come from a web page');
  }
  const body = await transfer.readBody(BODY_LIMIT);
  if ('status' in body) return body;
  const changes = readChanges(body.toString());
  if ('code' in changes) return refusal(400, changes.code, changes.detail);
  if (!caller.isValid()) return LOGIN_ENDED;
  return change(endpoint, changes, caller, () => {
    const [user, address, settings] = [caller.user.name, addressOf(request), fieldsIn(`${body}`)];
    const line = {
      component: 'http',
      event: 'settings.requested',
      user,
      address,
      settings,
    } as const;
    endpoint.log.info(line, `${user} at ${address} sets ${JSON.stringify(settings)}`);
  });
}

function inForce(node: NodeState): Answer {
  const settings = settingsOf(node);
  if (settings === null) return refusal(503, 'UNAVAILABLE', 'this node has no settings yet');
  const { record } = node.placement;
  return json(200, { ...settingsJson(settings), ...(record && policyJson(record)) });
}

const policyJson = ({ replicas, healAfterMs, isPaused }: Policy): object => ({
  replicas,
  healAfterMs,
  healing: isPaused ? 'paused' : 'on',
});

const settingsJson = ({ quotaBytes, durability, groupCount, ...rest }: Settings): object => ({
  quota: quotaBytes,
  durability,
  groups: dataGroupCount(groupCount),
  sessionsMax: rest.sessionsMax,
  sessionIdleMs: rest.sessionIdleMs,
  sessionResultBytesMax: rest.sessionResultBytesMax,
  featureLevel: rest.featureLevel,
  scriptBudget: rest.scriptBudget,
  readLeases: rest.readLeases ? 'on' : 'off',
  ...(rest.featureLevel >= LEVEL_5 ? rest.named : {}),
});

function refusal(status: number, code: ErrorCode, detail: string): Answer {
  return json(status, { code, detail });
}

function isAllowed({ roster }: NodeState, { headers }: IncomingMessage, caller: Caller): boolean {
  if (headers[CHANGE_HEADER] === undefined || headers.origin !== undefined) return false;
  if (isProven(caller)) return true;
  const host = URL.parse(`http://${headers.host}`)?.hostname.replace(/^\[|\]$/g, '') ?? '';
  const names = [...roster.addresses.values()].map((address) => address.replace(/:\d+$/, ''));
  return host === 'localhost' || net.isIP(host) !== 0 || names.includes(host);
}

function readChanges(body: string): Changes | Failure {
  const wanted = fieldsIn(body);
  if (wanted === null) return failure('BAD_SETTING', 'the body is not an object of settings');
  const settings: SettingChange[] = [];
  const policy: PolicyChange[] = [];
  for (const [name, value] of Object.entries(wanted)) {
    const change = changeOf(name, value);
    const [word, type] = POLICY_SETTINGS.get(name) ?? [];
    if (change !== null) settings.push(change);
    else if (typeof value === type) policy.push([word!, `${value}`]);
    else return failure('BAD_SETTING', `${name}: ${JSON.stringify(value)}`);
  }
  const isEmpty = settings.length + policy.length === 0;
  return isEmpty ? failure('BAD_SETTING', 'no setting is named') : { settings, policy };
}

function changeOf(name: string, value: unknown): SettingChange | null {
  // `checkChanges` says what is wrong with the value.
  if (isNamedKey(name)) return { name, value } as NamedChange;
  if (name === 'quota' && typeof value === 'number') return { name: 'quotaBytes', value };
  const isNumber = name === 'featureLevel' || name === 'scriptBudget';
  if (isNumber && typeof value === 'number') return { name, value };
  const isSwitch = value === 'on' || value === 'off';
  if (name === 'readLeases' && isSwitch) return { name, value: Number(value === 'on') };
  const place = DURABILITIES.indexOf(value as Durability);
  return name === 'durability' && place >= 0 ? { name, value: place } : null;
}

async function change(
  endpoint: ConfigEndpoint,
  { settings: changes, policy }: Changes,
  caller: Caller,
  proposed: () => void,
): Promise<Answer> {
  const { node, groups } = endpoint;
  const group = catalogOf(node);
  const settings = group?.store.settings ?? null;
  if (group === null || settings === null || !isLeading(group)) return notLeader(node, group);
  if (!isFormed(group.raft)) {
    const { code, detail } = unformedFailure(group);
    return refusal(503, code, detail);
  }
  const problem =
    checkChanges(settings, changes) ??
    checkMaxMemory(settings, changes) ??
    checkQuota(numberIn(changes, 'quotaBytes') ?? 0) ??
    checkLevel(node, group, numberIn(changes, 'featureLevel') ?? 0) ??
    checkPolicy(node, policy);
  if (problem !== null) return refusal(400, problem.code, problem.detail);
  if (changes.length === 0) proposed();
  const refused =
    changes.length === 0 ? null : await propose(endpoint, group, { changes, caller }, proposed);
  if (refused !== null) return refused;
  const failed = policy.length === 0 ? null : await groups.setPolicy(policy, caller);
  if (failed !== null) return refusal(STATUS_OF[failed.code] ?? 503, failed.code, failed.detail);
  const late =
    changes.length > 0 && hasSeveralGroups(node) ? await groups.untilCopied(changes) : [];
  if (late.length === 0) return inForce(node);
  const detail = `the change is recorded, but not yet in force in ${listText('group', late)}`;
  return refusal(504, 'UNCERTAIN', detail);
}

const STATUS_OF: Partial<Record<ErrorCode, number>> = {
  BAD_SETTING: 400,
  FORBIDDEN: 403,
  UNCERTAIN: 504,
};

function checkPolicy(node: NodeState, changes: readonly PolicyChange[]): Failure | null {
  for (const [name, value] of changes) {
    const result = hasSeveralGroups(node)
      ? changePolicy(DEFAULT_POLICY, name, value)
      : `${name} needs several groups, and this cluster has one, which every node holds`;
    if (typeof result === 'string') return failure('BAD_SETTING', result);
  }
  return null;
}

/** Null: the changes are in force in the group. */
async function propose(
  { node, ask }: ConfigEndpoint,
  group: Group,
  { changes, caller }: { readonly changes: readonly SettingChange[]; readonly caller: Caller },
  proposed: () => void,
): Promise<Answer | null> {
  const value = encodeChanges(changes);
  const author = node.connections.logins.gate.authors.of(caller.user.name, caller.address);
  const fields = { operation: OPERATION.SETTINGS, value, ...signed(authorAt(group, author)) };
  const command = encodeCommand(fields);
  const { raft } = group;
  const term = raft.currentTerm;
  const before = lastIndex(raft.log);
  ask({ kind: 'propose', group: group.id, commands: [command] });
  await afterTurn();
  const through = lastIndex(raft.log);
  if (through === before && isLeadingIn(group, term)) {
    return refusal(503, 'UNAVAILABLE', 'the leader accepts no changes right now');
  }
  proposed();
  const giveUpAt = performance.now() + node.config.requestTimeoutMs;
  while (isLeadingIn(group, term) && performance.now() <= giveUpAt) {
    const settings = group.store.appliedIndex >= through ? settingsInForce(group) : null;
    if (settings !== null && includesChanges(settings, changes)) return null;
    await sleep(LOOK_EVERY_MS);
  }
  return refusal(504, 'UNCERTAIN', 'the change was proposed, and is not known to be in force');
}

const isLeadingIn = (group: Group, term: Term): boolean =>
  isLeading(group) && group.raft.currentTerm === term;

/** With several groups a cluster may be large, so that a caller does not list all of its nodes. */
function notLeader(node: NodeState, group: Group | null): Answer {
  const leader = group === null || group.raft.leader === NOBODY ? null : group.raft.leader;
  const detail = leader === null ? 'there is no leader' : `node ${leader} leads`;
  const address = leader !== null && hasSeveralGroups(node) && node.roster.addresses.get(leader);
  const where = address ? { addresses: [address] } : {};
  return json(503, { code: 'UNAVAILABLE', detail, leader, ...where });
}
