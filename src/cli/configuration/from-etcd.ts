/** Translates the options of one member of etcd. What they leave out has etcd's default. */

import type { Option } from 'commander';
import { exactSizeText, parseSize } from '../../base/quantities.ts';
import { addressText, isLoopback, isWildcard } from '../../client/address.ts';
import type { NumberKind } from '../../core/setting-kinds.ts';
import { SETTING_ROWS, settingText } from '../../core/setting-table.ts';
import { checkQuota } from '../../core/settings.ts';
import { quotaForEtcd } from '../../transfer/carried-settings.ts';
import { adviceOn } from './foreign-names.ts';
import {
  type Directive,
  LOOPBACK,
  SECRETS_FOLDER,
  type Source,
  Translation,
} from './translation.ts';

interface Endpoint {
  /** The member's name, in `initial-cluster`. */
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

const DEFAULT_CLIENT: Endpoint = { name: '', host: '127.0.0.1', port: 2379 };
const DEFAULT_PEER: Endpoint = { ...DEFAULT_CLIENT, port: 2380 };

/** etcd's sample file lists every option, many without a value or turned off. */
const isUnset = ({ name, value }: Directive): boolean =>
  value === '' || (/(cert-auth|auto-tls|^debug)$/.test(name) && isOff(value));

const isOff = (value: string): boolean => /^(false|f|no|off|0)$/i.test(value);

/** With these values, an option of security asks for nothing that a node lacks. */
const HARMLESS: Readonly<Record<string, string>> = {
  cors: '*',
  'host-whitelist': '*',
  'tls-min-version': 'TLS1.2',
  'tls-max-version': 'TLS1.3',
};

export function translateEtcd(source: Source, options: readonly Option[]): Translation {
  const last = new Map(source.directives.map((it) => [it.name, it]));
  const directives = source.directives.filter((it) => !isUnset(it) && !isUnset(last.get(it.name)!));
  const to = new Translation('etcd', { ...source, directives }, options);
  to.remarks.push(
    'etcd keeps its users with its data, so this file has none.',
    '`kv import etcd://…` copies the keys.',
  );
  for (const each of directives) {
    if (HARMLESS[each.name] === each.value) to.note(each, adviceOn('etcd', each.name)!.text);
  }
  const listening = chosenEndpoint(to, 'listen-client-urls');
  if (listening === null) {
    to.close(
      to.find('listen-client-urls'),
      'A node always has a TCP port, which every local user can reach.',
    );
  }
  const client = listening ?? DEFAULT_CLIENT;
  to.set('listen', client.host);
  to.set('port', `${DEFAULT_CLIENT.port}`);
  to.carry(to.find('listen-client-urls'), 'port', `${client.port}`);
  const advertised = chosenEndpoint(to, 'advertise-client-urls');
  if (advertised !== null) to.carry(to.find('advertise-client-urls'), 'advertise', advertised.host);
  translateMembers(to, client);
  translateTls(to);
  to.carryDirectory(to.find('data-dir') ?? to.find('wal-dir'));
  translateQuota(to);
  translateElectionTimeout(to);
  translateCompaction(to);
  translateLimit(to, 'max-request-bytes', SETTING_ROWS.etcdRequestBytesMax);
  translateLimit(to, 'max-txn-ops', SETTING_ROWS.etcdTxnOperationsMax);
  if (to.find('log-level')?.value === 'debug') to.carry(to.find('log-level'), 'debug', 'true');
  to.carry(to.find('debug'), 'debug');
  translateLogins(to);
  warnOfOtherRoles(to);
  return to;
}

function translateLogins(to: Translation): void {
  // With this option etcd ignores all others, so its addresses are unknown.
  const file = to.find('config-file');
  if (file !== null) to.set('listen', LOOPBACK);
  to.close(file);
  // Only an etcd with users has a reason to choose other tokens than the default.
  const tokens = to.find('auth-token');
  if (tokens?.value === 'simple') to.note(tokens, adviceOn('etcd', tokens.name)!.text);
  else to.close(tokens);
  // Bitnami's image turns on authentication with these variables.
  to.close(to.find('root-password', 'root-password-file'));
}

/** A node would serve more than this etcd does. */
function warnOfOtherRoles(to: Translation): void {
  const [proxy, gateway] = [to.find('proxy'), to.find('enable-grpc-gateway')];
  if (proxy !== null && !isOff(proxy.value)) {
    to.warn(
      proxy,
      'This etcd is a proxy, but the node is a member. Translate the members instead.',
    );
  }
  if (gateway !== null && isOff(gateway.value)) {
    to.warn(gateway, 'A node always serves the API as JSON too, with the same logins and rights.');
  }
}

function endpointsIn(to: Translation, directive: Directive | null): Endpoint[] {
  return (directive?.value.split(',') ?? []).flatMap((part) => {
    const [, name = '', ipv6, host = ipv6, port] =
      /^(?:(.+)=)?https?:\/\/(?:\[(.+)\]|([^:/@]+)):(\d+)\/?$/i.exec(part.trim()) ?? [];
    if (host !== undefined) {
      return { name, host: host === 'localhost' ? '127.0.0.1' : host, port: Number(port) };
    }
    to.warn(
      directive,
      'An address that is not http://HOST:PORT or https://HOST:PORT was left out. Correct it, and translate again.',
    );
    return [];
  });
}

/** Returns the first of an option's URLs that other machines can reach. */
function chosenEndpoint(to: Translation, name: string): Endpoint | null {
  const all = endpointsIn(to, to.find(name));
  const chosen = all.find(({ host }) => !isLoopback(host)) ?? all[0] ?? null;
  if (all.length <= 1) return chosen;
  const text = `A node has one address, here ${addressText(chosen!)}. Set listen to "::" to be reached at all addresses.`;
  const isLost = (it: Endpoint) => !isLoopback(it.host) && addressText(it) !== addressText(chosen!);
  if (all.some(isLost)) to.warn(to.find(name), text);
  else to.note(to.find(name), text);
  return chosen;
}

/** Ids follow the order of the names, so that all members' files agree. */
function translateMembers(to: Translation, client: Endpoint): void {
  const cluster = to.find('initial-cluster');
  const listed = endpointsIn(to, cluster);
  const names = [...new Set(listed.map(({ name }) => name))].sort();
  const discovery = to.find('discovery', 'discovery-srv', 'discovery-endpoints');
  if (names.length <= 1 && discovery === null) return;
  const peer = chosenEndpoint(to, 'listen-peer-urls') ?? DEFAULT_PEER;
  translatePeerAddress(to, client, peer);
  to.set('id', null);
  to.set('peers', null);
  if (names.length <= 1) {
    to.warn(
      discovery,
      'Nodes do not discover each other. Fill in id, and peers as HOST:PORT/PEERPORT:ID.',
    );
    return;
  }
  const peers = names.map((name, index) => {
    const { host, port } = listed.find((member) => member.name === name)!;
    return `${addressText({ host, port: port + client.port - peer.port })}/${port}:${index + 1}`;
  });
  to.carry(cluster, 'peers', peers);
  to.note(
    cluster,
    "etcd does not list the other members' client ports, so check them in peers. Nodes also gossip over UDP at the client port + 1000.",
  );
  const advertised = to.find('initial-advertise-peer-urls');
  const addresses = endpointsIn(to, advertised).map(addressText);
  const own =
    listed.find(({ name }) => name === to.find('name')?.value) ??
    listed.find((member) => addresses.includes(addressText(member)));
  if (own === undefined) {
    to.warn(cluster, 'The file does not say which of the members this is. Fill in id.');
    return;
  }
  const id = `${names.indexOf(own.name) + 1}`;
  to.set('id', id);
  to.cover(to.find('name'));
  to.cover(advertised);
}

/** Clients and peers share one address. It must not open the peers' port, which has no logins, to more machines. */
function translatePeerAddress(to: Translation, client: Endpoint, peer: Endpoint): void {
  const urls = to.find('listen-peer-urls');
  to.set('peer-port', `${peer.port}`);
  to.cover(urls);
  if (peer.host === client.host) return;
  const shared = 'Clients and peers share one address';
  const about = urls ?? to.find('listen-client-urls');
  if (isLoopback(client.host) && !isLoopback(peer.host)) {
    to.set('listen', peer.host);
    to.close(about, `${shared}, so other machines now reach the client port.`);
  } else if (isWildcard(peer.host) || isLoopback(client.host)) {
    to.warn(about, `${shared}, now ${client.host}. Check that the peers reach it.`);
  } else if (isWildcard(client.host)) {
    to.set('listen', peer.host);
    to.warn(about, `${shared}, now ${peer.host}. Check that the clients reach it.`);
  } else {
    to.set('listen', null);
    to.warn(
      about,
      `${shared}. Fill in listen with one that both reach, and keep strangers from peer-port.`,
    );
  }
}

function translateTls(to: Translation): void {
  const urls = to.find('listen-client-urls');
  const secured = (it: Directive | null) => (/(https|unixs):/i.test(it?.value ?? '') ? it : null);
  const peerUrls = secured(to.find('listen-peer-urls')) ?? secured(to.find('initial-cluster'));
  const cause = secured(urls) ?? (to.has('peers') ? peerUrls : null);
  if (cause === null) return;
  to.set('tls', cause === urls ? 'require' : 'require-peers');
  if (cause === urls && /http:/i.test(urls.value)) {
    to.warn(
      urls,
      'A node has one port, which now requires TLS. For plain clients too, set tls to require-peers.',
    );
  }
  if (to.has('peers') || to.find('cert-file') === null) {
    to.set('tls-cert', `${SECRETS_FOLDER}/node.crt`);
    to.set('tls-key', `${SECRETS_FOLDER}/node.key`);
    to.set('tls-ca', `${SECRETS_FOLDER}/ca.crt`);
    to.warn(cause, adviceOn('etcd', 'peer-cert-file')!.text);
    to.carry(to.find('cert-file'), 'tls-public-cert');
    to.carry(to.find('key-file'), 'tls-public-key');
  } else {
    to.carry(to.find('cert-file'), 'tls-cert');
    to.carry(to.find('key-file'), 'tls-key');
    to.carry(to.find('trusted-ca-file'), 'tls-ca');
  }
  // etcd demands certificates as soon as it has an authority for them.
  const demand = to.find('client-cert-auth') ?? to.find('trusted-ca-file');
  to.close(demand, adviceOn('etcd', 'client-cert-auth')!.text);
  if (demand !== null && cause === urls && to.has('tls-ca')) to.set('tls-client-auth', 'require');
  if (demand?.name === 'client-cert-auth') to.set('tls-users', 'common-name');
}

function translateQuota(to: Translation): void {
  const quota = to.find('quota-backend-bytes');
  const bytes = parseSize(quota?.value ?? '0');
  if (bytes === 0) {
    to.cover(quota);
    to.remarks.push(
      "The default quota is 1GiB or more, by the disks, and etcd's is 2GiB: set quota if you need a certain size.",
    );
  } else if (bytes === null || checkQuota(bytes) !== null) {
    to.warn(quota, "etcd's keys lie in one group. Set quota to a size of up to 1TiB.");
  } else to.carry(quota, 'quota', exactSizeText(quotaForEtcd(bytes)));
}

/** A value outside our range becomes the nearest one, and not the default. */
function translateElectionTimeout(to: Translation): void {
  const timeout = to.find('election-timeout');
  if (timeout === null) return;
  const setting = SETTING_ROWS.electionTimeoutMs;
  const ms = Number(timeout.value);
  const nearest = Math.min(Math.max(ms, setting.kind.low), setting.kind.high);
  if (Number.isNaN(ms))
    to.warn(timeout, 'The value is no number of milliseconds. Set election-timeout.');
  else if (nearest === ms) to.carry(timeout, setting.name, `${ms}ms`);
  else {
    const text = settingText(setting, nearest);
    to.set(setting.name, text);
    to.warn(
      timeout,
      `${setting.name} is ${setting.kind.help}, so it is now ${text}. Check that this suits your network.`,
    );
  }
}

/** In the default mode, `periodic`, a number without a unit means hours. */
function translateCompaction(to: Translation): void {
  const [mode, retention] = [to.find('auto-compaction-mode'), to.find('auto-compaction-retention')];
  if (mode !== null && mode.value !== 'periodic' && mode.value !== 'revision') {
    to.warn(mode, 'The mode must be periodic or revision. Correct it, and translate again.');
    return;
  }
  to.cover(mode);
  if (retention === null || retention.value === '0') to.cover(retention);
  else if (mode?.value === 'revision') to.carry(retention, 'etcd-history-revisions');
  else to.carry(retention, 'etcd-history-age', retention.value.replace(/^\d+$/, '$&h'));
}

/** A limit above our highest becomes that, which is nearer to it than the default. */
function translateLimit(
  to: Translation,
  option: string,
  setting: { readonly name: string; readonly kind: NumberKind },
): void {
  const limit = to.find(option);
  const { name, kind } = setting;
  if (Number(limit?.value) > kind.high) {
    const highest = settingText(setting, kind.high);
    to.set(name, highest);
    to.warn(limit, `${name} is at most ${highest}. Check that your clients stay within that.`);
  } else to.carry(limit, name);
}
