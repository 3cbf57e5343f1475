import { basicOf, type Login } from '../../client/access.ts';
import { type Address, addressText } from '../../client/address.ts';
import { type Outgoing, readWhole, sendRequest } from '../../client/http-request.ts';
import { expecting } from '../../client/trust.ts';
import { FEATURE_LEVEL_MAX, SERVED_LEVEL_MIN } from '../../core/capabilities.ts';
import { allMembers } from '../../core/members.ts';
import type { Configuration } from '../../core/types.ts';
import { clockOffset, closedPorts } from '../../operator/doctor/probes.ts';
import type { ClockOffset } from '../../operator/doctor/types.ts';
import { httpPortOf } from '../../runtime/net/listeners.ts';
import { identitiesOf, identitiesText } from '../../runtime/tls/identity.ts';
import { type NodeTls, PEER_SERVER_NAME } from '../../runtime/tls/node-tls.ts';
import { OLDER_CLUSTERS } from '../../terminal/advice.ts';
import { VERSION } from '../version.ts';
import type { Diagnosis } from './findings.ts';
import { judgeClock } from './rules.ts';

export interface Visit {
  readonly node: number;
  /** Client addresses, each with the port for peers. */
  readonly members: readonly (Address & { readonly peerPort: number })[];
  /** A machine that joins needs its members to run. One that forms a cluster may be the first. */
  readonly isJoining: boolean;
  readonly tls: NodeTls | null | 'unusable';
  readonly login: Login | null;
  readonly timeoutMs: number;
}

interface Page {
  readonly fields: Readonly<Record<string, unknown>>;
  readonly clock: ClockOffset | null;
}

/** What decides how much a node must hold. */
export interface VisitedCluster {
  readonly quota: number;
  readonly groups: number;
  readonly replicas: number;
  readonly members: readonly number[];
}

/** Null: no member tells its settings. */
export async function visitMembers(to: Diagnosis, visit: Visit): Promise<VisitedCluster | null> {
  const { node, members } = visit;
  const visits = await Promise.all(members.map((member) => visitOne(to, visit, member)));
  const answered = visits.filter((one) => one !== null);
  if (answered.length === 0) return null;
  to.note('ports', node, `it reaches ${answered.map(({ name }) => name).join(', ')}`);
  const clocks = answered.flatMap(({ health }) => health.clock ?? []);
  const median = clocks.sort((a, b) => a.aheadMs - b.aheadMs)[clocks.length >> 1];
  if (median) judgeClock(to, node, { ...median, aheadMs: -median.aheadMs }, "the members' median");
  const before = to.findings.length;
  for (const { name, health } of answered) {
    const { version } = health.fields;
    if (version === VERSION) continue;
    to.find('VERSIONS_DIFFER', node, `this is ${VERSION}, but ${name} runs ${version}`);
  }
  const teller = answered.find(({ settings }) => settings);
  const { featureLevel, quota, groups = 1, replicas = 1 } = teller?.settings ?? {};
  if (typeof featureLevel === 'number' && featureLevel < SERVED_LEVEL_MIN) {
    const detail = `the feature level is ${featureLevel}, at which this version does not serve`;
    to.find('LEVEL_LOW', null, detail, { severity: 'error', remedy: `${OLDER_CLUSTERS}.` });
  } else if (typeof featureLevel === 'number' && featureLevel < FEATURE_LEVEL_MAX) {
    to.find(
      'LEVEL_LOW',
      null,
      `the feature level is ${featureLevel}, and could be ${FEATURE_LEVEL_MAX}`,
    );
  }
  const why = visit.login === null ? '' : ', and no member has accepted this one';
  const level =
    featureLevel === undefined
      ? `; the cluster's feature level and quota need a login${why}`
      : `, feature level ${featureLevel}`;
  if (to.findings.length === before) to.note('versions', node, `${VERSION}${level}`);
  if (typeof quota !== 'number') return null;
  const counts = { groups: Number(groups), replicas: Number(replicas) };
  return { quota, ...counts, members: membersIn(teller!.health) };
}

/** Every node is a voter or a learner of group 0. */
function membersIn({ fields: { groups } }: Page): number[] {
  const [catalog] = (groups ?? []) as { readonly configuration?: Configuration }[];
  return catalog?.configuration ? allMembers(catalog.configuration).map(({ id }) => id) : [];
}

async function visitOne(to: Diagnosis, visit: Visit, member: Visit['members'][number]) {
  const { node, tls, timeoutMs } = visit;
  const { host, port, peerPort } = member;
  const name = addressText(member);
  const web = { host, port: httpPortOf(port) };
  const closed = await closedPorts([member, { host, port: peerPort }, web]);
  const own = visit.isJoining ? {} : ({ severity: 'warning' } as const);
  if (closed.length > 0) {
    const ports = closed.map(({ address, reason }) => `${address} (${reason})`).join(', ');
    to.find('PORT_CLOSED', node, `it cannot connect to ${ports}`, own);
  }
  if (closed.some(({ address }) => address === addressText(web))) return null;
  // This page needs neither TLS nor a login.
  const health = await ask(web, '/health', { tls: null, login: null, timeoutMs });
  if (typeof health === 'string' || !('phase' in health.fields)) {
    const why = typeof health === 'string' ? health : 'it is not a node';
    to.find('NO_ANSWER', null, `${addressText(web)}: ${why}`, own);
    return null;
  }
  if (tls === 'unusable') return { name, health, settings: null };
  const page = await ask(web, '/api/v1/config', { tls, login: null, timeoutMs });
  const { code, detail } = typeof page === 'string' ? { code: 'TLS_', detail: page } : page.fields;
  if (`${code}`.startsWith('TLS_')) {
    // Under `allow` a node also talks to members without TLS.
    const mild = tls?.mode === 'allow' ? ({ severity: 'warning' } as const) : {};
    to.find('TLS_REFUSED', node, `${name}: ${detail}`, mild);
    return { name, health, settings: null };
  }
  // Only now, so that a node which requires TLS never gets a password without it.
  const mustLogIn = code === 'AUTH_REQUIRED' && visit.login !== null;
  const last = mustLogIn ? await ask(web, '/api/v1/config', { ...visit, tls }) : page;
  const isRead = typeof last !== 'string' && 'quota' in last.fields;
  return { name, health, settings: isRead ? last.fields : null };
}

type How = Pick<Visit, 'login' | 'timeoutMs'> & { readonly tls: NodeTls | null };

/** With TLS both sides check each other as peers do. Returns the page, or why there is none. */
async function ask(address: Address, path: string, how: How): Promise<Page | string> {
  const { tls, login, timeoutMs } = how;
  const headers = login === null ? {} : { authorization: basicOf(login) };
  const signal = AbortSignal.timeout(timeoutMs);
  const options = { ...address, path, headers, signal, agent: false };
  try {
    const askedAt = Date.now();
    const response = await sendRequest({ ...options, ...(tls && asPeer(tls)) });
    // The header has whole seconds.
    const second = Date.parse(response.headers.date ?? '');
    const { aheadMs, errorMs } = clockOffset([askedAt, Date.now()], [second + 500, second + 500]);
    const { body } = await readWhole(response);
    const fields = body.startsWith('{') ? JSON.parse(body) : {};
    return { fields, clock: Number.isNaN(second) ? null : { aheadMs, errorMs: errorMs + 500 } };
  } catch (error) {
    const { name, code, message } = error as NodeJS.ErrnoException;
    if (name === 'AbortError') return `no answer within ${timeoutMs} ms`;
    return code === 'EPROTO' ? 'it does not speak TLS' : message;
  }
}

function asPeer({ certificates: { set } }: NodeTls): Outgoing {
  return {
    protocol: 'https:',
    ca: [set.ca],
    cert: set.node.cert,
    key: set.node.key,
    ...expecting(PEER_SERVER_NAME, (certificate) => {
      const named = identitiesOf(certificate);
      const fits = named.some(({ kind, cluster }) => kind === 'node' && cluster === set.cluster);
      if (fits) return null;
      const theirs = identitiesText(named);
      return new Error(`its certificate names ${theirs}, not a node of ${set.cluster}`);
    }),
  };
}
