/** `kv doctor`: asks one node for the examinations of all members, and compares them. */

import { fieldsIn } from '../../base/json.ts';
import { type Access, asFailure, CommandError, isDenial } from '../../client/access.ts';
import { type Address, addressText } from '../../client/address.ts';
import { httpGet } from '../../client/http.ts';
import { HttpCaller } from '../../client/http-caller.ts';
import { DEFAULT_SETTINGS } from '../../core/settings.ts';
import { DOCTOR_PATH } from '../../operator/doctor/routes.ts';
import type {
  ClusterExamination,
  Examination,
  ExaminedMember,
} from '../../operator/doctor/types.ts';
import { newestView, standbyText, standbyTroubleOf } from '../../operator/standby/view.ts';
import { clusterIn, mixedClustersText } from '../status/clusters.ts';
import { Diagnosis, raiseLevelText } from './findings.ts';
import { judgeGroups } from './groups.ts';
import { judgeClock, judgeMachine, judgeTls } from './rules.ts';
import { judgeCapacity, judgeStore } from './store.ts';

const HEALTH_WITHIN_MS = 2000;

/** Prefers the answer of a member. A node that joins or was removed may not know all of them. */
export async function examineCluster(
  nodes: readonly Address[],
  access: Access,
  timeoutMs: number,
): Promise<ClusterExamination> {
  try {
    return await new HttpCaller(nodes, { access, timeoutMs, staysAtGiven: true }).call({
      path: DOCTOR_PATH,
      isRepeatable: true,
      read: examinationIn,
      isGood: ({ isMember }) => isMember,
      asksNextAfter: () => true,
      rankOf: (code) => Number(isDenial(code)),
      whyMissing: 'the node runs a version without kv doctor; upgrade one node first',
    });
  } catch (error) {
    const { code, detail } = asFailure(error);
    throw new CommandError(isDenial(code) ? code : 'UNAVAILABLE', detail);
  }
}

function examinationIn(body: string): ClusterExamination | null {
  const found = fieldsIn(body) as ClusterExamination | null;
  return Array.isArray(found?.members) ? found : null;
}

export function judgeCluster({ self, members: all, groups = null }: ClusterExamination): Diagnosis {
  const to = new Diagnosis();
  const members = all.filter(({ foreignCluster }) => foreignCluster === undefined);
  const foreign = all.filter((one) => !members.includes(one));
  const examined = members.flatMap(({ examination }) => examination ?? []);
  const { quotaBytes } = examined.find(({ settings }) => settings)?.settings ?? DEFAULT_SETTINGS;
  for (const one of examined) {
    judgeMachine(to, { ...one, quotaBytes, groups: one.groups ?? 1, members: members.length });
    judgeTls(to, one.node, one.tls);
    for (const { code, detail, remedy } of one.problems) {
      to.find('NOT_READY', one.node, code === 'NOT_READY' ? detail : `${code}: ${detail}`, {
        remedy,
      });
    }
    if (one.problems.length === 0) to.note('health', one.node, 'ready');
  }
  const silent = members.filter((one) => one.examination === null);
  for (const { node, address } of silent) {
    to.find('NO_ANSWER', node, `node ${self} gets no report from the HTTP port of ${address}`);
  }
  judgeClocks(to, members);
  judgeFlags(to, examined, foreign);
  judgeReach(to, examined, silent, foreign);
  judgeModes(to, examined);
  judgeVersions(to, members, examined);
  judgeGroups(to, groups);
  judgeStore(to, examined);
  for (const examination of examined) judgeCapacity(to, examination);
  judgeStandby(to, examined);
  return to;
}

/** Finds the nodes that are in another cluster, or at another address, than they should be. */
function judgeFlags(
  to: Diagnosis,
  examined: readonly Examination[],
  foreign: readonly ExaminedMember[],
): void {
  for (const { node, address, foreignCluster } of foreign) {
    to.find(
      'WRONG_CLUSTER',
      node,
      `the node at ${address} belongs to another cluster (${foreignCluster})`,
    );
  }
  for (const { node, warnings = [] } of examined) {
    for (const { code, detail } of warnings) {
      // Every member warns of a foreign one, which is named above.
      const isNews = code === 'WRONG_CLUSTER' && foreign.length === 0;
      if (isNews || code === 'ADDRESS_OUTDATED') to.find(code, node, detail);
    }
  }
}

/** `examineCluster` asks only one of the given nodes, so this compares the clusters of all. */
export async function judgeGivenNodes(
  to: Diagnosis,
  nodes: readonly Address[],
  access: Access,
): Promise<void> {
  if (nodes.length < 2 || to.findings.some(({ code }) => code === 'WRONG_CLUSTER')) return;
  const asked = nodes.map(async (address) => ({
    address: addressText(address),
    cluster: clusterIn(await httpGet(address, '/health', HEALTH_WITHIN_MS, access)),
  }));
  const mixed = mixedClustersText(await Promise.all(asked));
  if (mixed !== null) to.find('WRONG_CLUSTER', null, mixed);
}

function judgeStandby(to: Diagnosis, examined: readonly Examination[]): void {
  const view = newestView(examined.map(({ standby }) => standby));
  if (view === null) return;
  const [trouble, text] = [standbyTroubleOf(view), `the cluster ${standbyText(view)}`];
  if (trouble === null) to.note('standby', null, text);
  else to.find(trouble.code, null, `${trouble.detail}; ${text}`);
}

function judgeClocks(to: Diagnosis, members: readonly ExaminedMember[]): void {
  const clocks = members.flatMap(({ node, clock }) => (clock === null ? [] : { node, ...clock }));
  if (clocks.length < 2) return;
  const median = clocks.toSorted((a, b) => a.aheadMs - b.aheadMs)[clocks.length >> 1]!;
  for (const { node, aheadMs, errorMs } of clocks) {
    const bothErrorsMs = node === median.node ? 0 : errorMs + median.errorMs;
    const offset = { aheadMs: aheadMs - median.aheadMs, errorMs: bothErrorsMs };
    judgeClock(to, node, offset, "the members' median");
  }
}

function judgeReach(
  to: Diagnosis,
  examined: readonly Examination[],
  silent: readonly ExaminedMember[],
  foreign: readonly ExaminedMember[],
): void {
  // A node of another cluster drops gossip, which is no fault of the network.
  const all = examined
    .flatMap(({ node: from, reach }) => reach.map((one) => ({ from, ...one })))
    .filter((path) => foreign.every(({ node }) => node !== path.node));
  // NO_ANSWER says it all about a node that nobody can connect to.
  const isDown = (id: number): boolean =>
    silent.some(({ node }) => node === id) &&
    all.every(({ node, closed }) => node !== id || closed.length > 1);
  let open = 0;
  for (const { from, node, closed, refusal, silentGossip } of all) {
    if (isDown(node)) continue;
    if (closed.length > 0) {
      const ports = closed.map(({ address, reason }) => `${address} (${reason})`).join(', ');
      to.find('PORT_CLOSED', from, `it cannot connect to node ${node} at ${ports}`);
    } else if (refusal !== null) {
      to.find('TLS_REFUSED', from, `its link to node ${node} fails with ${refusal}`);
    } else if (silentGossip !== null) {
      to.find('GOSSIP_BLOCKED', from, `its pings to node ${node} at ${silentGossip} get no answer`);
    } else open++;
  }
  if (open > 0) to.note('ports', null, `${open} of ${all.length} paths between members are open`);
}

const listed = (groups: Map<string, { node: number }[]>): string =>
  [...groups]
    .map(([what, all]) => `${what} on ${all.map(({ node }) => node).join(', ')}`)
    .join('; ');

function judgeModes(to: Diagnosis, examined: readonly Examination[]): void {
  const modes = Map.groupBy(examined, ({ tls }): string => tls?.mode ?? 'off');
  if (modes.size > 1) to.find('TLS_MODES_DIFFER', null, `--tls is ${listed(modes)}`);
}

function judgeVersions(
  to: Diagnosis,
  members: readonly ExaminedMember[],
  examined: readonly Examination[],
): void {
  const answering = members.filter((one) => one.examination);
  const versions = Map.groupBy(
    answering,
    ({ examination: it }) => `${it!.version} (up to level ${it!.levelMax})`,
  );
  if (versions.size > 1) to.find('VERSIONS_DIFFER', null, `the nodes run ${listed(versions)}`);
  const level = Math.max(0, ...examined.map(({ settings }) => settings?.featureLevel ?? 0));
  const known = Math.max(...examined.map(({ levelMax }) => levelMax));
  if (level > 0 && level < known) {
    to.find('LEVEL_LOW', null, `the feature level is ${level}, and could be ${known}`, {
      remedy: raiseLevelText(known),
    });
  } else if (level > 0 && versions.size === 1) {
    to.note('versions', null, `${examined[0]!.version}, feature level ${level}`);
  }
  if (examined.some(({ couldSayLoading }) => couldSayLoading)) {
    const detail =
      'Redis clients get CLUSTERDOWN in an outage, and workers of Celery and RQ exit on it';
    to.find('OUTAGE_REPLY_OLD', null, detail);
  }
}
