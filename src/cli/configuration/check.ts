/**
 * `kv config check FILE`: prints what a node would start with, and where each value comes from.
 * It reads certificates and passwords as a node does, but opens no port and no data directory.
 */

import type { Command, Option } from 'commander';
import type { Failure } from '../../base/errors.ts';
import { exactSizeText } from '../../base/quantities.ts';
import { addressText } from '../../client/address.ts';
import { writeAddress } from '../../core/roster/record.ts';
import { defaultOf, findSetting, settingText } from '../../core/setting-table.ts';
import { DaemonLog } from '../../runtime/log/log.ts';
import {
  column,
  exitOnClosedStdout,
  formOf,
  note,
  printFailure,
  textIn,
} from '../../terminal/output.ts';
import { firstUsersOf, PasswordFindings } from '../serve/admin.ts';
import { readServeFlags, type ServeFlags, serveOptions } from '../serve/flags.ts';
import { chooseImplementations, exposureOf, warningsOf } from '../serve/node-config.ts';
import { formationProblem } from '../serve/settings.ts';
import { openTls } from '../serve/tls.ts';
import { PASSWORD_VARIABLE, variableOf } from './variables.ts';

export async function check(command: Command): Promise<void> {
  const flags = readServeFlags(command);
  for (const warning of flags.sourceWarnings) note(`warning: ${warning}`);
  const warnings = await examine(flags);
  if ('code' in warnings) {
    process.exitCode = printFailure(warnings);
    return;
  }
  for (const warning of warnings) note(`warning: ${warning}`);
  const items = serveOptions().map((option) => ({
    name: option.name(),
    value: valueText(option, command.getOptionValue(option.attributeName()), flags),
    origin: flags.fileOrigins.get(option.name()) ?? originOf(option, command),
  }));
  if (process.env[PASSWORD_VARIABLE] && !flags.requirepassFile) {
    items.push({ name: 'requirepass', value: '(hidden)', origin: PASSWORD_VARIABLE });
  }
  const rows = items.map(({ name, value, origin }) => [name, value || '-', origin]);
  const columns = ['NAME', 'VALUE', 'ORIGIN'].map((title) => column(title));
  exitOnClosedStdout();
  process.stdout.write(textIn(formOf(command.getOptionValue('output')), { columns, rows, items }));
}

/** Returns what would stop a new node, or else its warnings. */
async function examine(flags: ServeFlags): Promise<Failure | string[]> {
  const tls = await openTls(flags, DaemonLog.silent());
  if (tls !== null && 'code' in tls) return tls;
  tls?.close();
  const chosen = chooseImplementations(flags);
  if ('code' in chosen) return chosen;
  const passwords = new PasswordFindings();
  const users = await firstUsersOf(flags, process.env, passwords);
  if (typeof users !== 'string') return users;
  const exposure = users === '' ? exposureOf(flags) : null;
  return (
    passwords.problem ??
    formationProblem(flags.settings) ?? [
      ...passwords.warnings,
      ...warningsOf(flags),
      ...(tls?.certificates.warnings ?? []),
      ...(exposure === null ? [] : [`${exposure}, unless the cluster has users already`]),
    ]
  );
}

function originOf(option: Option, command: Command): string {
  const source = command.getOptionValueSource(option.attributeName());
  return source === 'cli' ? 'flag' : source === 'env' ? variableOf(option.name()) : 'default';
}

/** Writes the value as it was understood. Null: it is not set. */
function valueText(option: Option, value: unknown, flags: ServeFlags): string | null {
  const name = option.name();
  const setting = findSetting(name);
  if (setting !== null) {
    const usual = defaultOf(setting);
    return (value ?? usual) === null ? null : settingText(setting, value ?? usual);
  }
  if (name === 'peers') return flags.peers.map((it) => `${writeAddress(it)}:${it.id}`).join();
  if (name === 'join') return flags.join.map(addressText).join();
  if (name === 'tls') return flags.tls?.mode ?? 'off';
  if (value === undefined) return null;
  return option.flags.endsWith('<size>') ? exactSizeText(Number(value)) : `${value}`;
}
