/** `kv tls`: makes an authority and its certificates as files in a folder, and revokes certificates. */
import { isIP } from 'node:net';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { CLUSTER_NAME } from '../runtime/tls/identity.ts';
import { integerWithin, textParser } from './options/arguments.ts';
import { asciiHost, NODE_ID_MAX } from './serve/peer-list.ts';
import type { InitFlags, IssueFlags, ListedNode } from './tls/folder.ts';
import { registerRevoking } from './tls/revoke.ts';

const DAYS_MAX = 36_500;
const NODE = /^(\[[^\]]+\]|[^:]+)(?::\d+(?:\/\d+)?(?::(\d+))?)?$/;
const LOCAL_NODES = '127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003';
const KEPT = '(default: those of the old certificate)';

const nodeId = integerWithin(1, NODE_ID_MAX);
/** The library for certificates is loaded only when one is made. */
const folder = () => import('./tls/folder.ts');

export function register(program: Command): void {
  const command = program.command('tls');
  withFolder(command.command('init'))
    .description('make a certificate authority (CA), and a certificate for each node')
    .addOption(
      new Option('--nodes <list>', 'the nodes, "HOST[:PORT[:ID]],…"; ids count from 1')
        .env('APEX_NODES')
        .argParser(nodes)
        .default(nodes(LOCAL_NODES), 'the nodes of npm start'),
    )
    .option('--name <cluster>', "the cluster's name in its certificates", clusterName, 'apex')
    .option(
      '--ca-days <n>',
      'how many days the CA certificate is valid',
      integerWithin(1, DAYS_MAX),
      3650,
    )
    .action(async (flags: InitFlags) => (await folder()).init(flags));
  const issue = command
    .command('issue')
    .description('make a certificate, signed by the CA that kv tls init made');
  withOutput(issue.command('node'))
    .description("make a node's certificate: node-ID.crt and node-ID.key")
    .argument('<id>', "the node's id, or * for node.crt, which all nodes can share", idOrAny)
    .option(
      '--host <names>',
      `the names and addresses that clients use, besides loopback ${KEPT}`,
      hosts,
    )
    .action(async (node: number | '*', flags: IssueFlags & { host?: string[] }) =>
      (await folder()).issueOne({ kind: 'node', node, hosts: flags.host ?? [] }, flags),
    );
  withOutput(issue.command('user'))
    .description('make a certificate that logs a user in: user-NAME.crt and user-NAME.key')
    .argument('<name>', "the user's name", userName)
    .action(async (user: string, flags: IssueFlags) =>
      (await folder()).issueOne({ kind: 'user', user }, flags),
    );
  withOutput(issue.command('server'))
    .description('make a certificate for --tls-public-cert: server.crt and server.key')
    .option('--host <names>', `the names and addresses that clients use ${KEPT}`, hosts)
    .action(async (flags: IssueFlags & { host?: string[] }) =>
      (await folder()).issueOne({ kind: 'server', hosts: flags.host ?? [] }, flags),
    );
  registerRevoking(command);
}

const withFolder = (command: Command): Command =>
  command
    .option('--dir <folder>', "the folder with the CA's files, ca.crt and ca.key", 'tls')
    .option('--days <n>', 'how many days a certificate is valid', integerWithin(1, DAYS_MAX), 365);

const withOutput = (command: Command): Command =>
  withFolder(command)
    .option('--out <folder>', 'where to write the files (default: --dir)')
    .option('--force', 'replace files that exist, to renew a certificate');

const idOrAny = (text: string): number | '*' => (text === '*' ? text : nodeId(text));

const clusterName = textParser('up to 48 lower-case letters, digits, dots and hyphens', (text) =>
  CLUSTER_NAME.test(text),
);

const userName = textParser('a name without blanks', (text) => /^[^\s\p{Cc}]+$/u.test(text));

function hosts(text: string, earlier: readonly string[] = []): string[] {
  return [...earlier, ...text.split(',').map((name) => host(name.trim()))];
}

function host(text: string): string {
  const bare = text.replace(/^\[(.*)\]$/, '$1');
  if (isIP(bare) > 0) return bare;
  const wildcard = text.startsWith('*.') ? '*.' : '';
  const name = text.includes(':') ? null : asciiHost(text.slice(wildcard.length));
  if (name === null) throw new InvalidArgumentError(`"${text}" is not a host name or an address.`);
  return wildcard + name.replace(/\.$/, '');
}

function nodes(text: string): ListedNode[] {
  const listed = text.split(',').map((entry, at) => {
    const [, name, id] = NODE.exec(entry.trim()) ?? [];
    if (name === undefined) throw new InvalidArgumentError(`"${entry}" is not HOST[:PORT[:ID]].`);
    return { node: id === undefined ? at + 1 : nodeId(id), host: host(name) };
  });
  if (new Set(listed.map(({ node }) => node)).size === listed.length) return listed;
  throw new InvalidArgumentError('Two nodes have the same id.');
}
