/**
 * `kv standby`: the life of a standby (docs/operate/standby.md).
 *
 * Every verb names the source by its URL, and the standby with --to. Five of them are other spellings
 * of the steps of `kv import apex://…`.
 */

import { type Command, Option } from 'commander';
import { OPEN_COPY_FLAG, OPEN_COPY_HELP } from '../../transfer/safety/open-copy.ts';
import { CLUSTER_URL_FORM, fromCluster } from '../import/cluster.ts';
import { ACCEPT_SETTINGS_HELP, type ClusterFlags, type Step } from '../import/live.ts';
import { type AccessFlags, accessOf, withAccess } from '../options/access-flags.ts';
import { addresses, timeoutOption } from '../options/arguments.ts';
import { nodesOf, withNodes } from '../options/http-nodes.ts';
import { type MissingFlags, missingOption } from '../options/missing-flag.ts';
import { type GoBackFlags, runGoBack } from './go-back.ts';
import { runNamingBoth } from './naming.ts';
import { type StatusFlags, showStatus } from './status.ts';

const TIMEOUT_MS = 30_000;
const STATUS_TIMEOUT_MS = 10_000;

// biome-ignore format: a table
const VERBS: readonly (readonly [verb: string, step: Step, text: string, force?: string])[] = [
  ['follow', 'follow', "copy the source into an empty cluster, and keep applying the source's writes there",
    'replace the copy of a source that has gone back to an earlier state, or an unfinished copy that has far more keys than the source, or make a standby of an empty cluster that has taken over'],
  ['compare', 'compare', 'list what differs between the source and its standby; clients may keep writing'],
  ['switch-over', 'cutOver', 'make the source refuse writes, and open its standby without losing a write'],
  ['reopen', 'reopen', 'let the source take writes again, after a switch-over that failed',
    'reopen the source even if the standby already takes writes, or does not answer'],
  ['promote', 'promote', 'open the standby to writers, because its source is gone',
    'promote the standby even if the source may be alive, or the copy is incomplete'],
];

export function register(program: Command): void {
  const standby = program.command('standby');
  withNodes(standby.command('status'))
    .description("show a standby's source, phase and lag")
    .addOption(timeoutOption(STATUS_TIMEOUT_MS))
    .addOption(
      new Option('-o, --output <form>', 'output format').choices(['text', 'json']).default('text'),
    )
    .action(async (_, flags: StatusFlags & AccessFlags, command: Command) => {
      process.exitCode = await showStatus(nodesOf(command), await accessOf(flags), flags);
    });
  for (const [verb, step, text, force] of VERBS) {
    const command = withSides(standby.command(verb)).description(text);
    if (force !== undefined) command.option('--force', force);
    if (step === 'follow') command.option(OPEN_COPY_FLAG, OPEN_COPY_HELP);
    if (step === 'cutOver') command.option('--accept-settings', ACCEPT_SETTINGS_HELP);
    if (['follow', 'cutOver', 'promote'].includes(step)) command.addOption(missingOption());
    command.action((url: string, flags: ClusterFlags & MissingFlags) =>
      runNamingBoth(url, flags.to, (account) => {
        account.allow(flags.allowMissing);
        return fromCluster(url, { ...flags, [step]: true, sparesSuccessor: true }, account);
      }),
    );
  }
  withSides(standby.command('go-back'))
    .description('save what only the old cluster (--to) has, and empty it to become the standby')
    .requiredOption('--save <file>', 'a new file for the writes that only the old cluster has')
    .option(
      '--to-http <addresses>',
      "the old cluster's HTTP addresses (default: its client ports + 2000)",
      addresses,
    )
    .option('--clients-moved', 'do not ask before emptying an old cluster that takes writes')
    .option(
      '--force',
      "continue although the source has no record of the old cluster, and save all of the old cluster's keys",
    )
    .action((url: string, flags: GoBackFlags) =>
      runNamingBoth(url, flags.to, (account) => runGoBack(url, flags, account)),
    );
}

/** --to has no default, because APEX_NODES may name either side. */
function withSides(command: Command): Command {
  command
    .argument('<source>', CLUSTER_URL_FORM)
    .requiredOption(
      '--nodes, --to <addresses>',
      "the standby's nodes, HOST:PORT with commas",
      addresses,
    )
    .option('--to-tls', 'connect to the standby with TLS (env: APEX_TLS)')
    .option(
      '--http <addresses>',
      "the source's HTTP addresses (default: its client ports + 2000)",
      addresses,
    )
    .option(
      '--cacert <file>',
      "the CA certificate that the source's certificates are checked against",
    )
    .option('--cert <file>', 'a client certificate for the source')
    .option('--key <file>', "the client certificate's private key (default: in the --cert file)")
    .option('--sni <host>', "the name to expect in the source's certificates")
    .addOption(timeoutOption(TIMEOUT_MS))
    .addHelpText('after', "\nAPEX_SOURCE_PASSWORD holds the password of the source's user.");
  return withAccess(command, ['tls']);
}
