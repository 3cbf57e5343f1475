/** What the commands of `kv member` and `kv group` share: naming the cluster, and the output. */

import type { Command } from 'commander';
import { exitOnClosedStdout, formOf, type OutputForm } from '../../terminal/output.ts';
import { type AccessFlags, accessOf } from '../options/access-flags.ts';
import { outputOption } from '../options/arguments.ts';
import { nodesIn, withNodeFlags } from '../options/http-nodes.ts';
import { MemberApi } from './cluster.ts';

export const withClusterFlags = (command: Command): Command =>
  withNodeFlags(command).addOption(outputOption());

export async function openCluster(command: Command): Promise<{ api: MemberApi; form: OutputForm }> {
  const flags = command.opts<AccessFlags & { readonly output?: OutputForm }>();
  const api = new MemberApi(nodesIn(command), await accessOf(flags));
  exitOnClosedStdout();
  return { api, form: formOf(flags.output) };
}
