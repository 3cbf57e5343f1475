/** What the commands of `kv member` and `kv group` share: naming the cluster, and the output. */

import type { Command } from 'commander';
import type { Failure } from '../../base/errors.ts';
import {
  exitOnClosedStdout,
  formOf,
  type OutputForm,
  printFailure,
} from '../../terminal/output.ts';
import { type AccessFlags, accessOf } from '../options/access-flags.ts';
import { outputOption } from '../options/arguments.ts';
import { nodesIn, withNodeFlags } from '../options/http-nodes.ts';
import { isFailure, MemberApi } from './cluster.ts';

export const withClusterFlags = (command: Command): Command =>
  withNodeFlags(command).addOption(outputOption());

export async function openCluster(command: Command): Promise<{ api: MemberApi; form: OutputForm }> {
  const flags = command.opts<AccessFlags & { readonly output?: OutputForm }>();
  const api = new MemberApi(nodesIn(command), await accessOf(flags));
  exitOnClosedStdout();
  return { api, form: formOf(flags.output) };
}

/** Prints the answer as `textOf` has it, or the failure with its exit status. */
export function printAnswer<Body extends object>(
  answer: Body | Failure,
  textOf: (body: Body) => string,
): void {
  if (isFailure(answer)) process.exitCode = printFailure(answer);
  else process.stdout.write(textOf(answer));
}
