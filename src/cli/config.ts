/**
 * `kv config get [NAME…]` and `kv config set NAME VALUE`: the replicated settings.
 *
 * Tries each node's HTTP endpoint until the leader accepts the change, then prints the settings in
 * effect. An unanswered change may still take effect, so it is not sent to another node.
 *
 * A quota below the stored size refuses every write that adds data, so it requires `--force`.
 */

import { type Command, InvalidArgumentError } from 'commander';
import { type ErrorCode, errorRow } from '../base/errors.ts';
import { Glob } from '../base/glob.ts';
import type { Fields } from '../base/json.ts';
import { CommandError } from '../client/access.ts';
import type { Address } from '../client/address.ts';
import { readMetric } from '../client/http.ts';
import { HttpCaller } from '../client/http-caller.ts';
import { plainText } from '../core/setting-kinds.ts';
import {
  type Assignment,
  acceptedValue,
  findSetting,
  fixedText,
  parseSetting,
  SETTING_TABLE,
  type Setting,
  settingText,
} from '../core/setting-table.ts';
import { column, formOf, type OutputForm, textIn } from '../terminal/output.ts';
import { addFileCommands } from './configuration/commands.ts';
import { type AccessFlags, accessOf } from './options/access-flags.ts';
import { addresses, outputOption, timeoutOption } from './options/arguments.ts';
import { nodesIn, nodesOf, withNodeFlags, withNodes } from './options/http-nodes.ts';

const TIMEOUT_MS = 10_000;
const PATH = '/api/v1/config';

const ALL_NAMES = SETTING_TABLE.map(({ name }) => name).join(', ');
const NAMES = SETTING_TABLE.flatMap(({ name, isFixed }) => (isFixed ? [] : name)).join(', ');

interface ConfigFlags extends AccessFlags {
  readonly timeout: number;
  readonly output?: OutputForm;
  readonly force?: true;
}

export function register(program: Command): void {
  const command = program.command('config');
  const get = command
    .command('get')
    .description('show all settings, or the named ones')
    .argument(
      '[settings...]',
      "names such as quota, or patterns such as 'maxmemory*'; a word with a colon names the nodes, as --to does",
      settingOrNodes,
    );
  withFlags(withNodeFlags(get)).action(showSettings);
  const set = command
    .command('set')
    .description('change one setting')
    .argument('<setting>', `one of ${NAMES}`)
    .argument('<value>', 'the new value')
    .option('--force', 'allow a quota below the stored size');
  withFlags(withNodes(set)).action(async (name: string, text: string, _, flags: ConfigFlags) => {
    const caller = await callerOf(nodesOf(set), flags);
    const assignment = readAssignment(name, text);
    if (typeof assignment === 'string') return printError('BAD_SETTING', assignment);
    const [{ key }, value] = assignment;
    if (key === 'quota' && flags.force !== true) {
      const stored = await storedBytes(caller);
      if (stored > Number(value)) return printError('BAD_SETTING', tooSmall(text, stored));
    }
    printSettings(
      await caller.call({ path: PATH, body: { [key]: value }, isRepeatable: false }),
      flags,
    );
  });
  addFileCommands(command);
}

/** No setting has a colon in its name, and every address has one. */
const isAddress = (word: string): boolean => word.includes(':');

function settingOrNodes(word: string, before: readonly string[] = []): string[] {
  if (isAddress(word)) addresses(word);
  else if (settingsNamed(word).length === 0) {
    throw new InvalidArgumentError(`The settings are ${ALL_NAMES}.`);
  }
  return [...before, word];
}

/** As in CONFIG GET, the word may be a pattern. */
function settingsNamed(word: string): readonly Setting[] {
  const [exact, glob] = [findSetting(word), new Glob(Buffer.from(word.toLowerCase()))];
  if (exact !== null) return [exact];
  return SETTING_TABLE.filter(({ name }) => glob.matches(Buffer.from(name), 0, name.length));
}

async function showSettings(words: readonly string[], flags: ConfigFlags, command: Command) {
  const [given, names] = [words.filter(isAddress), words.filter((word) => !isAddress(word))];
  const nodes = nodesIn(command, given.length === 0 ? undefined : addresses(given.join(',')));
  const all = await (await callerOf(nodes, flags)).call({ path: PATH, isRepeatable: true });
  if (names.length === 0) return printSettings(all, flags);
  const keysOf = (name: string) =>
    settingsNamed(name).flatMap(({ key }) => (key in all ? key : []));
  const missing = names.find((name) => keysOf(name).length === 0);
  if (missing !== undefined) {
    const cause = 'it needs a higher feature level, or several groups';
    return printError('BAD_SETTING', `${missing}: this cluster has no such setting; ${cause}`);
  }
  printSettings(Object.fromEntries(names.flatMap(keysOf).map((key) => [key, all[key]])), flags);
}

/** Returns the change that the arguments ask for, or why it is refused. */
export function readAssignment(name: string, text: string): Assignment | string {
  const setting = findSetting(name);
  // The value of an unknown setting may be a password, so it is not repeated.
  if (name === 'requirepass') return `${name}: use CONFIG SET requirepass in kv client, or kv user`;
  if (setting === null) return `${name}: the settings are ${NAMES}`;
  if (setting.isFixed) return fixedText(setting);
  // A name like healAfterMs has the unit, so its value needs none.
  const plain = name === setting.key ? acceptedValue(setting, setting.kind.read(text)) : null;
  const value = plain ?? parseSetting(setting, text);
  return value === null ? `${name} ${text}: it is ${setting.kind.help}` : [setting, value];
}

function withFlags(command: Command): Command {
  return command.addOption(timeoutOption(TIMEOUT_MS)).addOption(outputOption());
}

const tooSmall = (text: string, stored: number): string =>
  `quota ${text}: ${stored} bytes are stored, so writes would be refused; --force sets it anyway`;

const callerOf = async (nodes: readonly Address[], flags: ConfigFlags): Promise<HttpCaller> =>
  new HttpCaller(nodes, {
    access: await accessOf(flags),
    timeoutMs: flags.timeout,
    tool: 'config',
  });

/** The bytes of the largest group. 0 without a leader: the change then reports why. */
export async function storedBytes(caller: HttpCaller): Promise<number> {
  try {
    return await caller.call({ path: '/metrics', read: storedBytesIn, isRepeatable: true });
  } catch (error) {
    if (error instanceof CommandError) return 0;
    throw error;
  }
}

/** Null: the metrics are those of a follower, which may be behind. */
function storedBytesIn(text: string): number | null {
  const isSplit = readMetric(text, 'apex_groups') > 1;
  if (!isSplit && readMetric(text, 'apex_raft_role', 'role="leader"') !== 1) return null;
  const groups = [...text.matchAll(/^apex_group_bytes\{.*\} (\S+)$/gm)].map((it) => Number(it[1]));
  return groups.length > 0 ? Math.max(...groups) : readMetric(text, 'apex_store_bytes') || 0;
}

function printSettings(settings: Fields, { output }: ConfigFlags): void {
  process.stdout.write(settingsText(settings, formOf(output)));
}

/** JSON has its own names. The other forms have the names and values that `kv config set` takes. */
function settingsText(settings: Record<string, unknown>, form: OutputForm): string {
  if (form === 'json' || form === 'jsonl') return `${JSON.stringify(settings)}\n`;
  const rows = Object.entries(settings).map(([name, value]) => {
    const setting = findSetting(name);
    if (setting === null) return [name, plainText(value)];
    // The raw form has plain numbers, except where only JSON's name has the unit.
    const hasUnit = form === 'table' || setting.key.endsWith('Ms');
    return [setting.name, hasUnit ? settingText(setting, value) : plainText(value)];
  });
  return textIn(form, { columns: [column('SETTING'), column('VALUE')], rows, items: [] });
}

function printError(code: ErrorCode, detail: string): void {
  process.stderr.write(`${code} ${detail}\n`);
  process.exitCode = errorRow(code).exit;
}
