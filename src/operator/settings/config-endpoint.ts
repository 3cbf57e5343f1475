/**
 * /api/v1/config: the cluster's settings.
 *
 * 1. GET returns the settings in force on this node.
 * 2. POST with an object of settings, by their names in core/setting-table.ts, proposes a change at
 *    the leader and replies when it is in force there. Errors: 400 BAD_SETTING, 503 with the leader's id if this
 *    node is not the leader, 504 UNCERTAIN if the proposal was not applied in time. Matching
 *    settings prove nothing, because an earlier change may still be in the log. So the proposal
 *    must be applied in the term in which it was made.
 * 3. Web pages must not change settings. A POST needs our own header, which a form cannot send, and
 *    no Origin. Without a login its Host must be an address, localhost or a name of the cluster,
 *    which prevents DNS rebinding.
 * 4. The log says who proposed a change.
 * 5. With several groups it is the leader of group 0, and it replies once the other leaders have
 *    copied the change.
 */

import type { IncomingMessage } from 'node:http';
import net from 'node:net';
import { setImmediate as afterTurn, setTimeout as sleep } from 'node:timers/promises';
import { type ErrorCode, type Failure, failure } from '../../base/errors.ts';
import { fieldsIn } from '../../base/json.ts';
import { NOBODY, type Term } from '../../base/units.ts';
import { encodeCommand } from '../../core/command.ts';
import { checkRequest } from '../../core/features/settings/public.ts';
import { signed } from '../../core/protocol/authors.ts';
import { isFormed } from '../../core/raft/configurations.ts';
import { lastIndex } from '../../core/raft/log.ts';
import { changeOf, isInGroups, valuesIn } from '../../core/setting-stores.ts';
import {
  type Assignment,
  acceptedValue,
  assignmentsIn,
  findSetting,
  fixedText,
  parseSetting,
  type Setting,
  type SettingValue,
  valuesFrom,
} from '../../core/setting-table.ts';
import { encodeChanges, numberIn, type SettingChange } from '../../core/settings.ts';
import { OPERATION, type Settings } from '../../core/types.ts';
import { storesOf } from '../../node/directory/topology.ts';
import { type Group, isLeading } from '../../node/group.ts';
import { checkLevel } from '../../node/replication/feature-level.ts';
import { catalogOf, hasSeveralGroups } from '../../runtime/catalog.ts';
import type { SettingFacts } from '../facts.ts';
import { listText } from '../groups/texts.ts';
import { unformedFailure } from '../health/health.ts';
import type { Sources } from '../host.ts';
import { CHANGE_HEADER } from '../http/access.ts';
import { type Answer, json, LOGIN_ENDED } from '../http/answer.ts';
import { addressOf, type Caller, isProven } from '../http/callers.ts';
import type { Transfer } from '../http/transfer.ts';
import { type GroupRoutes, includesChanges, settingsInForce } from './group-routes.ts';
import { BODY_LIMIT, refusalOf } from './setting-route.ts';

const LOOK_EVERY_MS = 10;

type ConfigEndpoint = Sources<SettingFacts, 'log' | 'ask'> & { readonly groups: GroupRoutes };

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

function inForce(node: SettingFacts): Answer {
  const stores = storesOf(node);
  if (stores === null) return refusal(503, 'UNAVAILABLE', 'this node has no settings yet');
  const shown = assignmentsIn(valuesIn(stores)).filter(
    ([{ store, level }]) => store === 'header' || level <= stores.settings.featureLevel,
  );
  return json(200, valuesFrom(shown));
}

function refusal(status: number, code: ErrorCode, detail: string): Answer {
  return json(status, { code, detail });
}

function isAllowed(
  { roster }: SettingFacts,
  { headers }: IncomingMessage,
  caller: Caller,
): boolean {
  if (headers[CHANGE_HEADER] === undefined || headers.origin !== undefined) return false;
  if (isProven(caller)) return true;
  const host = URL.parse(`http://${headers.host}`)?.hostname.replace(/^\[|\]$/g, '') ?? '';
  const names = [...roster.addresses.values()].map((address) => address.replace(/:\d+$/, ''));
  return host === 'localhost' || net.isIP(host) !== 0 || names.includes(host);
}

function readChanges(body: string): Assignment[] | Failure {
  const wanted = fieldsIn(body);
  if (wanted === null) return failure('BAD_SETTING', 'the body is not an object of settings');
  const changes = new Map<Setting, SettingValue>();
  for (const [name, given] of Object.entries(wanted)) {
    const setting = findSetting(name);
    if (setting === null) return failure('BAD_SETTING', `${name} is not a setting`);
    if (setting.isFixed) return failure('BAD_SETTING', fixedText(setting));
    if (changes.has(setting)) return failure('BAD_SETTING', `${setting.name} is named twice`);
    // A list must be an array, because a text with a space could mean one item or two.
    const isText = typeof given === 'string' && !Array.isArray(setting.usual);
    const value = isText ? parseSetting(setting, given) : acceptedValue(setting, given);
    if (value === null) return failure('BAD_SETTING', `${setting.name} is ${setting.kind.help}`);
    changes.set(setting, value);
  }
  return changes.size === 0 ? failure('BAD_SETTING', 'no setting is named') : [...changes];
}

async function change(
  endpoint: ConfigEndpoint,
  wanted: readonly Assignment[],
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
  const changes = wanted.filter(([setting]) => isInGroups(setting)).map(changeOf);
  const inCatalog = wanted.filter(([setting]) => !isInGroups(setting));
  const problem =
    checkRequest(settings, changes) ??
    checkLevel(node, group, numberIn(changes, 'featureLevel') ?? 0) ??
    checkCatalog(settings, inCatalog);
  if (problem !== null) return refusal(400, problem.code, problem.detail);
  if (changes.length === 0) proposed();
  const refused =
    changes.length === 0 ? null : await propose(endpoint, group, { changes, caller }, proposed);
  if (refused !== null) return refused;
  const failed = inCatalog.length === 0 ? null : await groups.setInCatalog(inCatalog, caller);
  if (failed !== null) return refusalOf(failed);
  const late =
    changes.length > 0 && hasSeveralGroups(node) ? await groups.untilCopied(changes) : [];
  if (late.length === 0) return inForce(node);
  const detail = `the change is recorded, but not yet in force in ${listText('group', late)}`;
  return refusal(504, 'UNCERTAIN', detail);
}

function checkCatalog(
  { groupCount, featureLevel }: Settings,
  changes: readonly Assignment[],
): Failure | null {
  for (const [{ name, store, level }] of changes) {
    if (store === 'placement' && groupCount === 1) {
      return failure(
        'BAD_SETTING',
        `${name} needs several groups, and this cluster has one, which every node holds`,
      );
    }
    if (featureLevel < level)
      return failure('BAD_SETTING', `${name}: raise the feature level to ${level} first`);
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
  const author = node.connections.logins.accessControl.authors.of(caller.user.name, caller.address);
  const fields = { operation: OPERATION.SETTINGS, value, ...signed(author) };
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
function notLeader(node: SettingFacts, group: Group | null): Answer {
  const leader = group === null || group.raft.leader === NOBODY ? null : group.raft.leader;
  const detail = leader === null ? 'there is no leader' : `node ${leader} leads`;
  const address = leader !== null && hasSeveralGroups(node) && node.roster.addresses.get(leader);
  const where = address ? { addresses: [address] } : {};
  return json(503, { code: 'UNAVAILABLE', detail, leader, ...where });
}
