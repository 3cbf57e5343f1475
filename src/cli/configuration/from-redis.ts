/** Translates a redis.conf or a valkey.conf. What the file leaves out has Redis' default. */
import type { Option } from 'commander';
import { exactSizeText, parseSize } from '../../base/quantities.ts';
import { isLoopback } from '../../client/address.ts';
import { Arguments } from '../../core/commands/arguments.ts';
import { splitInline } from '../../core/commands/inline.ts';
import { SETTING_TABLE } from '../../core/setting-table.ts';
import { checkQuota, DEFAULT_SETTINGS } from '../../core/settings.ts';
import { lineError, type TextFile } from './entries.ts';
import { adviceOn } from './foreign-names.ts';
import { type Directive, SECRETS_FOLDER, Translation } from './translation.ts';

const REDIS_PORT = '6379';
/** CONFIG REWRITE adds this rule to the file of an open server. It is our default too. */
const OPEN_USER = /^default on nopass (sanitize-payload )?~\* (&\* )?\+@all$/;

export function translateRedis(file: TextFile, options: readonly Option[]): Translation {
  const directives = directivesIn(file).filter(
    (it) => it.name !== 'user' || !OPEN_USER.test(it.value),
  );
  const to = new Translation('Redis', directives, options);
  to.remarks.push(
    'It starts one node: add id and peers for a cluster. `kv import` copies the keys.',
  );
  translatePorts(to);
  const needsLogin = translateLogins(to);
  if (!to.has('listen')) translateAddress(to, needsLogin);
  to.carryDirectory(to.find('dir'));
  for (const { name } of SETTING_TABLE) if (name !== 'maxmemory') to.carry(to.find(name), name);
  translateMemory(to);
  to.carry(to.find('cluster-enabled'), 'cluster-mode');
  const announced = to.find(
    'cluster-announce-hostname',
    'cluster-announce-ip',
    'replica-announce-ip',
    'slave-announce-ip',
  );
  if (announced?.value) to.carry(announced, 'advertise');
  to.carry(to.find('availability-zone'), 'zone');
  const level = to.find('loglevel');
  if (says(level, 'debug') || says(level, 'verbose')) to.carry(level, 'debug', 'true');
  return to;
}

const says = (directive: Directive | null, word: string): boolean =>
  directive?.value.toLowerCase() === word;

function directivesIn({ path, text }: TextFile): Directive[] {
  const args = new Arguments();
  return text.split('\n').flatMap((content, index) => {
    const line = index + 1;
    if (/^\s*(#|$)/.test(content)) return [];
    if (!splitInline(Buffer.from(content), args))
      throw lineError(path, line, 'the quotes are unbalanced');
    const [name = '', ...words] = Array.from({ length: args.count }, (_, word) =>
      Buffer.from(args.view(word)).toString(),
    );
    if (!/^[\w.-]+$/.test(name) || words.length === 0) {
      throw lineError(path, line, 'expected the name of an option of Redis, and its value');
    }
    return { line, name: name.toLowerCase(), value: words.join(' ') };
  });
}

function translatePorts(to: Translation): void {
  const [port, tlsPort] = [to.find('port'), to.find('tls-port')];
  to.set('port', REDIS_PORT);
  if (tlsPort === null || tlsPort.value === '0') {
    to.cover(tlsPort);
    if (says(port, '0')) {
      to.set('listen', '127.0.0.1');
      to.close(port, 'A node always has a TCP port, which every local user can reach.');
    } else to.carry(port, 'port');
    return;
  }
  to.carry(tlsPort, 'port');
  to.set('tls', 'require');
  if (says(port, '0')) to.cover(port);
  else
    to.warn(
      port ?? tlsPort,
      'A node has one port, which now requires TLS. For plain clients too, set tls to require-peers.',
    );
  to.carry(to.find('tls-cert-file'), 'tls-cert');
  to.carry(to.find('tls-key-file'), 'tls-key');
  to.carry(to.find('tls-ca-cert-file'), 'tls-ca');
  const check = to.find('tls-auth-clients');
  if (says(check, 'no') || says(check, 'optional')) to.cover(check);
  else {
    const { text } = adviceOn('Redis', 'tls-auth-clients')!;
    to.close(check ?? tlsPort, `Redis demanded a certificate of every client. ${text}`);
  }
}

/** Returns whether Redis had a password or users, which lift its protected mode. */
function translateLogins(to: Translation): boolean {
  for (const name of ['user', 'aclfile', 'include', 'rename-command']) {
    if (to.find(name)?.value) to.close(to.find(name));
  }
  const isClosed = to.has('admin-password-file');
  const password = to.find('requirepass');
  if (password === null || password.value === '') {
    to.cover(password);
    return Boolean(to.find('user', 'aclfile')?.value);
  }
  if (isClosed) {
    to.warn(
      password,
      'The user default starts turned off, because other lines limit it. Give it its password and its rights with ACL SETUSER.',
    );
  } else {
    const path = `${SECRETS_FOLDER}/default.password`;
    to.carry(password, 'requirepass-file', path);
    to.warn(password, `The configuration holds no secrets. Write the password into ${path}.`);
  }
  return true;
}

function translateAddress(to: Translation, needsLogin: boolean): void {
  const [bind, protection] = [to.find('bind'), to.find('protected-mode')];
  const hosts = (bind?.value ?? '::*')
    .split(' ')
    .map(
      (host) =>
        host.replace(/^-/, '').replace(/^\*$/, '0.0.0.0').replace('::*', '::') || '127.0.0.1',
    );
  const isEverywhere = hosts.includes('::') && hosts.includes('0.0.0.0');
  const host = isEverywhere ? '::' : (hosts.find((it) => !isLoopback(it)) ?? hosts[0]!);
  if (!isLoopback(host) && !needsLogin && !says(protection, 'no')) {
    to.set('listen', '127.0.0.1');
    to.warn(
      bind,
      'Without a password, protected mode admits only this machine, so listen is 127.0.0.1. Set requirepass-file before you change it.',
    );
  } else if (bind === null) to.set('listen', host);
  else {
    to.carry(bind, 'listen', host);
    if (hosts.length > 1 && !isEverywhere) {
      to.note(
        bind,
        `A node listens on one address, here ${host}. Set listen to "::" for all addresses.`,
      );
    }
  }
  to.cover(protection);
}

/** `maxmemory` must fit the quota. */
function translateMemory(to: Translation): void {
  const limit = to.find('maxmemory');
  const bytes = parseSize(limit?.value ?? '', 'redis');
  if (bytes === null) to.carry(limit, 'maxmemory');
  else if (checkQuota(bytes) !== null) {
    to.warn(
      limit,
      'One group cannot hold so much. Set groups, quota and maxmemory as docs/operate/sizing.md describes.',
    );
  } else {
    to.carry(limit, 'maxmemory', exactSizeText(bytes));
    if (bytes > DEFAULT_SETTINGS.quotaBytes) to.set('quota', exactSizeText(bytes));
  }
  if (!bytes)
    to.remarks.push(
      'Unlike Redis, a cluster always has a limit: set quota if you store more than 1GiB.',
    );
}
