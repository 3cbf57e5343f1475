/**
 * /api/v1/config: the cluster's settings, the only thing that HTTP may change.
 *
 * 1. GET returns the settings in force on this node.
 * 2. POST {"quota": bytes, "durability": "…", "featureLevel": n, "scriptBudget": n}, any of them,
 *    proposes a change at the leader and replies when it is in force there. Errors: 400 BAD_SETTING, 503 with the leader's id if this
 *    node is not the leader, 504 UNCERTAIN if the proposal was not applied in time. Matching
 *    settings prove nothing, because an earlier change may still be in the log. So the proposal
 *    must be applied in the term in which it was made.
 * 3. Web pages must not change settings. A POST needs our own header, which a form cannot send, and
 *    no Origin. Without a login its Host must be an address, localhost or a name of the cluster,
 *    which prevents DNS rebinding.
 * 4. The log says who proposed a change.
 */
import type { IncomingMessage } from 'node:http';
import net from 'node:net';
import { setImmediate as afterTurn, setTimeout as sleep } from 'node:timers/promises';
import { type ErrorCode, type Failure, failure } from '../../base/errors.ts';
import { NOBODY, type Term } from '../../base/units.ts';
import { encodeCommand } from '../../core/command.ts';
import { isCommitHeld } from '../../core/raft/commit.ts';
import { isFormed } from '../../core/raft/configurations.ts';
import { lastIndex } from '../../core/raft/log.ts';
import {
  checkChanges,
  checkQuota,
  DURABILITIES,
  encodeChanges,
  type SettingChange,
  settingValue,
} from '../../core/settings.ts';
import { type Durability, OPERATION, type Settings } from '../../core/types.ts';
import type { AdminRequest } from '../../node/contract.ts';
import { type Group, isLeading } from '../../node/group.ts';
import { checkLevel } from '../../node/replication/feature-level.ts';
import type { NodeState } from '../../node/state.ts';
import { CHANGE_HEADER } from '../api/access.ts';
import { type Answer, json, LOGIN_ENDED } from '../api/answer.ts';
import { addressOf, type Caller, isProven } from '../api/callers.ts';
import type { BodyLimit, Transfer } from '../api/transfer.ts';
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
}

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
  return change(endpoint, changes, () => {
    const [user, address, settings] = [caller.user.name, addressOf(request), parsed(`${body}`)];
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
  const settings = node.groups[0]?.store.settings ?? null;
  if (settings === null) return refusal(503, 'UNAVAILABLE', 'this node has no settings yet');
  return json(200, settingsJson(settings));
}

const settingsJson = ({ quotaBytes, durability, groupCount, ...rest }: Settings): object => ({
  quota: quotaBytes,
  durability,
  groups: groupCount,
  sessionsMax: rest.sessionsMax,
  sessionIdleMs: rest.sessionIdleMs,
  sessionResultBytesMax: rest.sessionResultBytesMax,
  featureLevel: rest.featureLevel,
  scriptBudget: rest.scriptBudget,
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

function readChanges(body: string): readonly SettingChange[] | Failure {
  const wanted = parsed(body);
  if (wanted === null) return failure('BAD_SETTING', 'the body is not an object of settings');
  const changes: SettingChange[] = [];
  for (const [name, value] of Object.entries(wanted)) {
    const change = changeOf(name, value);
    if (change === null) return failure('BAD_SETTING', `${name}: ${JSON.stringify(value)}`);
    changes.push(change);
  }
  return changes.length > 0 ? changes : failure('BAD_SETTING', 'no setting is named');
}

function parsed(body: string): object | null {
  try {
    const value: unknown = JSON.parse(body);
    return typeof value === 'object' ? value : null;
  } catch {
    return null;
  }
}

function changeOf(name: string, value: unknown): SettingChange | null {
  if (name === 'quota' && typeof value === 'number') return { name: 'quotaBytes', value };
  const isNumber = name === 'featureLevel' || name === 'scriptBudget';
  if (isNumber && typeof value === 'number') return { name, value };
  const place = DURABILITIES.indexOf(value as Durability);
  return name === 'durability' && place >= 0 ? { name, value: place } : null;
}

async function change(
  endpoint: ConfigEndpoint,
  changes: readonly SettingChange[],
  proposed: () => void,
): Promise<Answer> {
  const { node, ask } = endpoint;
  const group = node.groups[0];
  const settings = group?.store.settings ?? null;
  if (group === undefined || settings === null || !isLeading(group)) return notLeader(group);
  if (!isFormed(group.raft)) {
    const { code, detail } = unformedFailure(group);
    return refusal(503, code, detail);
  }
  const quota = changes.find(({ name }) => name === 'quotaBytes');
  const level = changes.find(({ name }) => name === 'featureLevel');
  const problem =
    checkChanges(settings, changes) ??
    checkQuota(quota?.value ?? 0) ??
    checkLevel(node, group, level?.value ?? 0);
  if (problem !== null) return refusal(400, problem.code, problem.detail);
  const value = encodeChanges(changes);
  const command = encodeCommand({ operation: OPERATION.SETTINGS, key: new Uint8Array(0), value });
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
    if (group.store.appliedIndex >= through && isInForce(group, changes)) return inForce(node);
    await sleep(LOOK_EVERY_MS);
  }
  return refusal(504, 'UNCERTAIN', 'the change was proposed, and is not known to be in force');
}

const isLeadingIn = (group: Group, term: Term): boolean =>
  isLeading(group) && group.raft.currentTerm === term;

function notLeader(group: Group | undefined): Answer {
  const leader = group === undefined || group.raft.leader === NOBODY ? null : group.raft.leader;
  const detail = leader === null ? 'there is no leader' : `node ${leader} leads`;
  return json(503, { code: 'UNAVAILABLE', detail, leader });
}

/** A durability mode is in force once it also covers all acknowledged writes. */
function isInForce({ raft, store }: Group, changes: readonly SettingChange[]): boolean {
  const { settings } = store;
  if (settings === null || raft.durability !== settings.durability || !isCommitHeld(raft)) {
    return false;
  }
  return changes.every((each) => settingValue(settings, each.name) === each.value);
}
