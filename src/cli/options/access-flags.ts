/** The flags and variables with which a command names a cluster, uses TLS and logs in. */
import { type Command, Option } from 'commander';
import {
  type Access,
  AccessError,
  type Login,
  type Password,
  pemsOf,
  readPassword,
  type TlsFiles,
} from '../../client/access.ts';
import type { Address } from '../../client/address.ts';
import { addresses } from './arguments.ts';
import { askSecret } from './ask-secret.ts';
import { ACCESS_HEADING } from './given-target.ts';

/** The cluster that `npm start` boots. */
const DEFAULT_NODES = '127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003';
const OFF = /^(|0|off|false)$/i;

/** Each flag's syntax, variable and description. */
const FLAGS = {
  tls: ['--tls', 'APEX_TLS', 'connect with TLS; every other TLS flag of this section implies it'],
  tlsCa: [
    '--tls-ca <file>',
    'APEX_TLS_CA',
    "the CA certificate that the nodes' certificates are checked against, instead of the system's CAs",
  ],
  tlsCert: ['--tls-cert <file>', 'APEX_TLS_CERT', 'a client certificate, which may name a user'],
  tlsKey: [
    '--tls-key <file>',
    'APEX_TLS_KEY',
    "the client certificate's private key, unless the --tls-cert file has it",
  ],
  tlsServerName: [
    '--tls-server-name <name>',
    'APEX_TLS_SERVER_NAME',
    "the name to expect in the nodes' certificates",
  ],
  user: ['--user <name>', 'APEX_USER', 'log in as this user'],
  passwordFile: [
    '--password-file <file>',
    'APEX_PASSWORD_FILE',
    'a file with the password; without one, kv reads APEX_PASSWORD or prompts for it',
  ],
} as const;

type Name = keyof typeof FLAGS;
export type AccessFlags = { readonly [name in Name]?: string | true | undefined };

/** The flags of a command that connects to the cluster's client ports. */
export interface ClusterFlags extends AccessFlags {
  readonly nodes: readonly Address[];
  readonly timeout: number;
}

/** Two spellings of one flag. Commander names the value after the second: `nodes`. */
export const TARGET_FLAGS = '--to, --nodes <addresses>';

export function nodesOption(flags = TARGET_FLAGS): Option {
  return new Option(flags, "the cluster's nodes, HOST:PORT with commas")
    .env('APEX_NODES')
    .argParser(addresses)
    .default(addresses(DEFAULT_NODES), DEFAULT_NODES);
}

/** `without`: flags that mean something else for this command. Their variables still count. */
export function withAccess(command: Command, without: readonly Name[] = []): Command {
  for (const [name, [flags, variable, description]] of Object.entries(FLAGS)) {
    if (without.includes(name as Name)) continue;
    // Commander's own `env` would take APEX_TLS=off for a yes.
    command.addOption(
      new Option(flags, `${description} (env: ${variable})`).helpGroup(ACCESS_HEADING),
    );
  }
  return command;
}

export const hasAccessFlag = (flags: AccessFlags): boolean =>
  Object.keys(FLAGS).some((name) => flags[name as Name] !== undefined);

const givenIn =
  (flags: AccessFlags, environment: NodeJS.ProcessEnv) =>
  (name: Name): string | null =>
    `${flags[name] ?? environment[FLAGS[name][1]] ?? ''}` || null;

/** For a message about a cluster that is not asked. It reads no file, and has no password. */
export function unreadAccessOf(flags: AccessFlags): Access {
  const given = givenIn(flags, process.env);
  const [user, passwordFile] = [given('user'), given('passwordFile')];
  const secret = passwordFile === null ? { password: '' } : { passwordFile };
  const login = (user ?? passwordFile) === null ? null : { user: user ?? 'default', ...secret };
  return { tls: tlsOf(given), login };
}

/** Checks the files, and asks for a missing password. Throws AccessError. */
export async function accessOf(
  flags: AccessFlags,
  environment: NodeJS.ProcessEnv = process.env,
): Promise<Access> {
  const given = givenIn(flags, environment);
  const tls = tlsOf(given);
  if (tls !== null) pemsOf(tls);
  const { APEX_PASSWORD = '' } = environment;
  const login = await loginOf(given('user'), given('passwordFile'), APEX_PASSWORD);
  if (login !== null) notePassword(readPassword(login));
  return { tls, login };
}

/** For a command's first reading of a password. A file with a fault may have made the user's password. */
export function notePassword({ fault, warning }: Password): void {
  if (fault !== null || warning !== null) process.stderr.write(`note: ${fault ?? warning}\n`);
}

function tlsOf(given: (name: Name) => string | null): TlsFiles | null {
  const files: TlsFiles = {
    caFile: given('tlsCa'),
    certFile: given('tlsCert'),
    keyFile: given('tlsKey'),
    serverName: given('tlsServerName'),
  };
  if (files.keyFile !== null && files.certFile === null) {
    throw new AccessError('BAD_FLAG', '--tls-key needs --tls-cert');
  }
  const isOn = !OFF.test(given('tls') ?? '') || Object.values(files).some((each) => each !== null);
  return isOn ? files : null;
}

async function loginOf(
  name: string | null,
  passwordFile: string | null,
  password: string,
): Promise<Login | null> {
  const user = name ?? 'default';
  if (passwordFile !== null) return { user, passwordFile };
  if (password !== '') return { user, password };
  if (name === null) return null;
  const typed = await askSecret(`Password for ${user}: `);
  if (typed !== null) return { user, password: typed };
  const advice = 'give it with --password-file or APEX_PASSWORD';
  throw new AccessError('AUTH_REQUIRED', `the password of ${user} is missing; ${advice}`);
}
