/** Translates a redis.conf or a valkey.conf. What the file leaves out has Redis' default. */
import { resolve } from 'node:path';
import type { Option } from 'commander';
import { exactSizeText, parseSize } from '../../base/quantities.ts';
import { isLoopback } from '../../client/address.ts';
import { checkQuota } from '../../core/settings.ts';
import { DATABASES } from '../../core/types.ts';
import {
  EVICTS_AT_QUOTA,
  exceedsDefaultQuota,
  limitsForRedis,
  SETTINGS_OF_REDIS,
} from '../../transfer/carried-settings.ts';
import { lineError, type TextFile } from './entries.ts';
import { adviceOn } from './foreign-names.ts';
import { RedisFiles } from './redis-directives.ts';
import { translateLogins } from './redis-logins.ts';
import { type Directive, LOOPBACK, SECRETS_FOLDER, Translation } from './translation.ts';

const REDIS_PORT = '6379';
const SENTINEL_PORT = '26379';
/** The modules that come with Redis or Valkey only add commands. Another may check logins. */
const DATA_MODULE = /(search|json|bloom|timeseries|lua)[^/]*$/i;

export function translateRedis(file: TextFile, options: readonly Option[]): Translation {
  const files = new RedisFiles(file);
  refuseSentinel(files);
  const to = new Translation('Redis', { path: file.path, directives: files.directives }, options);
  to.remarks.push(
    'It starts one node: add id and peers for a cluster. `kv import` copies the keys.',
  );
  translatePorts(to, files);
  const needsLogin = translateLogins(to, files);
  translateAddress(to, files, needsLogin);
  to.carryDirectory(to.find('dir'));
  for (const [option, { name }] of SETTINGS_OF_REDIS) to.carry(to.find(option), name);
  translateMemory(to);
  const announced = [
    'cluster-announce-hostname',
    'cluster-announce-ip',
    'replica-announce-ip',
    'slave-announce-ip',
  ].map((name) => to.find(name));
  to.carry(announced.find((it) => it?.value) ?? null, 'advertise');
  to.carry(to.find('availability-zone'), 'zone');
  const level = to.find('loglevel');
  if (says(level, 'debug') || says(level, 'verbose')) to.carry(level, 'debug', 'true');
  warnOfLosses(to, files);
  return to;
}

const says = (directive: Directive | null, word: string): boolean =>
  directive?.value.toLowerCase() === word;

/** A Sentinel has no data, so its file admits everyone and works in /tmp. */
function refuseSentinel({ directives }: RedisFiles): void {
  const lines = directives.filter(({ name }) => name === 'sentinel');
  if (lines.length === 0) return;
  const names = lines.flatMap(({ words: [verb, name] }) => (/^monitor$/i.test(verb!) ? name : []));
  const setting = names.length > 0 ? `, and add "sentinel-names: [${names.join(', ')}]"` : '';
  throw lineError(
    lines[0]!.path,
    lines[0]!.line,
    `this file is for a Sentinel, which a cluster does not need: the nodes answer its clients. Translate the master's redis.conf instead${setting}`,
  );
}

function translatePorts(to: Translation, files: RedisFiles): void {
  const [port, tlsPort] = [to.find('port'), to.find('tls-port')];
  to.set('port', REDIS_PORT);
  if (tlsPort === null || tlsPort.value === '0') {
    to.cover(tlsPort);
    if (says(port, '0')) closeTcp(to, port);
    else to.carry(port, 'port');
  } else {
    to.carry(tlsPort, 'port');
    if (says(port, '0')) to.cover(port);
    else
      to.warn(
        port ?? tlsPort,
        'A node has one port, which now requires TLS. For plain clients too, set tls to require-peers.',
      );
    translateTls(to, tlsPort, files.directory);
  }
  if (says(to.find('bind'), '')) closeTcp(to, to.find('bind'));
}

/** Redis had only a Unix socket, which its file's mode protects. */
function closeTcp(to: Translation, because: Directive | null): void {
  to.set('listen', LOOPBACK);
  to.close(because, 'A node always has a TCP port, which every local user can reach.');
}

function translateTls(to: Translation, tlsPort: Directive, directory: string | null): void {
  to.set('tls', 'require');
  for (const [option, key] of [
    ['tls-cert-file', 'tls-cert'],
    ['tls-key-file', 'tls-key'],
    ['tls-ca-cert-file', 'tls-ca'],
  ] as const) {
    const file = to.find(option);
    if (file?.value) to.carry(file, key, directory && resolve(directory, file.value));
  }
  const check = to.find('tls-auth-clients');
  if (says(check, 'no') || says(check, 'optional')) {
    to.cover(check);
    return;
  }
  to.set('tls-client-auth', 'require');
  const path = `${SECRETS_FOLDER}/ca.crt`;
  const authorities = to.has('tls-ca') ? '' : ` Put their authorities into ${path}.`;
  if (!to.has('tls-ca')) to.set('tls-ca', path);
  const { text } = adviceOn('Redis', 'tls-auth-clients')!;
  to.close(check ?? tlsPort, `Redis demanded a certificate of every client.${authorities} ${text}`);
}

function translateAddress(to: Translation, files: RedisFiles, needsLogin: boolean): void {
  const [bind, protection] = [to.find('bind'), to.find('protected-mode')];
  to.cover(protection);
  if (to.has('listen')) return;
  const hosts = (bind?.value ?? '* ::*').replace(/ #.*/, '').split(' ').map(hostOf);
  const host = widestOf(hosts);
  const keepLocal = (cause: string): void => {
    to.set('listen', LOOPBACK);
    if (bind === null) to.remarks.push(cause);
    else to.warn(bind, cause);
  };
  const isUnread = [...files.named].some(([{ name }, paths]) => name === 'include' && !paths);
  if (hosts.every(isLoopback)) to.carry(bind, 'listen', host);
  else if (isUnread) {
    keepLocal('A file that was not read may name other addresses, so listen is 127.0.0.1.');
  } else if (!needsLogin && !says(protection, 'no')) {
    keepLocal(
      'Unless the user default has a password, protected mode admits only this machine, so listen is 127.0.0.1. Set a password before you change it.',
    );
  } else if (bind === null) to.set('listen', host);
  else to.carry(bind, 'listen', host);
  if (!needsLogin && !isLoopback(`${to.get('listen')}`))
    to.carry(protection!, 'protected-mode', 'off');
  if (to.get('listen') !== host || host === '::') return;
  const lost = hosts.filter((it) => it !== host && !(host === '0.0.0.0' && /^[\d.]+$/.test(it)));
  const text = `A node listens on one address, here ${host}. Set listen to "::" for all addresses, of IPv6 and of IPv4.`;
  if (!lost.every(isLoopback)) to.warn(bind, text);
  else if (lost.length > 0) to.note(bind, text);
}

/** A minus marks an address that the machine may lack. */
function hostOf(word: string): string {
  const host = word.replace(/^-/, '');
  return host === '*' ? '0.0.0.0' : /^(::\*|[0:]*:[0:]*)$/.test(host) ? '::' : host;
}

/** Returns an address that admits no more than these do. A node's "::" also admits IPv4, but Redis' does not. */
function widestOf(hosts: readonly string[]): string {
  if (hosts.includes('0.0.0.0')) return hosts.includes('::') ? '::' : '0.0.0.0';
  const single = hosts.filter((it) => it !== '::');
  return single.find((it) => !isLoopback(it)) ?? single[0] ?? '::1';
}

function translateMemory(to: Translation): void {
  const limit = to.find('maxmemory');
  const bytes = parseSize(limit?.value ?? '0', 'redis');
  if (bytes === null) {
    to.warn(limit, 'The value is no size. Set maxmemory, and a quota that holds it.');
    return;
  }
  const { maxmemory, quota } = limitsForRedis(bytes);
  if (checkQuota(quota) !== null) {
    to.warn(
      limit,
      'One group cannot hold so much. Set groups, quota and maxmemory as docs/operate/sizing.md describes.',
    );
    return;
  }
  to.carry(limit, 'maxmemory', exactSizeText(maxmemory));
  if (exceedsDefaultQuota(quota)) to.set('quota', exactSizeText(quota));
  if (bytes > 0) {
    to.remarks.push(
      'Keys may count for more here than in Redis: `kv import --check` says whether maxmemory holds them.',
    );
    if (says(to.find('cluster-enabled'), 'yes'))
      to.remarks.push('maxmemory and quota are for all keys here, so add up those of all masters.');
    return;
  }
  to.remarks.push(
    'Unlike Redis, a cluster always has a limit: without quota, it is up to a quarter of the disk.',
  );
  const policy = to.find('maxmemory-policy');
  if (to.has('maxmemory-policy') && !says(policy, 'noeviction'))
    to.note(policy, `${EVICTS_AT_QUOTA}.`);
}

/** These options are harmless with some values. With others, the node would lack what they gave. */
function warnOfLosses(to: Translation, { directives }: RedisFiles): void {
  const master = to.find('replicaof', 'slaveof');
  if (master?.value && !says(master, 'no one')) {
    const { text } = adviceOn('Redis', master.name)!;
    to.warn(
      master,
      `This Redis is a replica, but the node takes writes and copies nothing. ${text}`,
    );
  }
  // A Sentinel that gets its masters by SENTINEL MONITOR has no line of its own until then.
  if (says(to.find('port'), SENTINEL_PORT)) {
    to.warn(
      to.find('port'),
      "This is Sentinel's port. If the file is a Sentinel's, translate the master's instead.",
    );
  }
  const databases = to.find('databases');
  if (Number(databases?.value) > DATABASES)
    to.warn(databases, adviceOn('Redis', 'databases')!.text);
  for (const module of directives) {
    if (module.name !== 'loadmodule' || DATA_MODULE.test(module.words[0]!)) continue;
    const { text } = adviceOn('Redis', module.name)!;
    to.warn(module, `${text} If this module checks logins, add users instead.`);
  }
}
