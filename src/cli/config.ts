/**
 * `kv config get` and `kv config set NAME VALUE`: the replicated settings.
 *
 * Tries each node's HTTP endpoint until the leader accepts the change, then prints the settings in
 * effect. An unanswered change may still take effect, so it is not sent to another node.
 *
 * A quota below the stored size refuses every write that adds data, so it requires `--force`.
 */

import type { Command } from 'commander';
import { type ErrorCode, errorRow, type Failure, isErrorCode } from '../base/errors.ts';
import { type Fields, fieldsIn } from '../base/json.ts';
import type { Access } from '../client/access.ts';
import { type Address, addressText } from '../client/address.ts';
import { endpointsOf } from '../client/endpoints.ts';
import {
  denialIn,
  HTTP_HINT,
  type HttpResponse,
  headersOf,
  httpAsk,
  httpGet,
  leaderIn,
  readMetric,
} from '../client/http.ts';
import { plainText } from '../core/setting-kinds.ts';
import {
  type Assignment,
  acceptedValue,
  findSetting,
  fixedText,
  parseSetting,
  SETTING_TABLE,
  settingText,
} from '../core/setting-table.ts';
import { column, formOf, type OutputForm, printFailure, textIn } from '../terminal/output.ts';
import { addFileCommands } from './configuration/commands.ts';
import { type AccessFlags, accessOf } from './options/access-flags.ts';
import { outputOption, timeoutOption } from './options/arguments.ts';
import { nodesOf, withNodes } from './options/http-nodes.ts';

const TIMEOUT_MS = 10_000;
const PATH = '/api/v1/config';
const HEADERS = headersOf('config');

const NAMES = SETTING_TABLE.flatMap(({ name, isFixed }) => (isFixed ? [] : name)).join(', ');

interface ConfigFlags extends AccessFlags {
  readonly timeout: number;
  readonly output?: OutputForm;
  readonly force?: true;
}

interface Target extends ConfigFlags {
  readonly http: readonly Address[];
  readonly access: Access;
}

export function register(program: Command): void {
  const command = program
    .command('config')
    .description("show or change the cluster's replicated settings");
  withFlags(command.command('get').description('show the settings')).action(
    async (_, given: ConfigFlags, get: Command) => {
      const flags = { ...given, http: nodesOf(get), access: await accessOf(given) };
      await requestAndPrint(flags, (address) =>
        httpGet(address, PATH, flags.timeout, flags.access),
      );
    },
  );
  const set = command
    .command('set')
    .description('change one setting')
    .argument('<setting>', `one of ${NAMES}`)
    .argument('<value>', 'the new value')
    .option('--force', 'allow a quota below the stored size');
  withFlags(set).action(async (name: string, text: string, _, given: ConfigFlags) => {
    const flags = { ...given, http: nodesOf(set), access: await accessOf(given) };
    const assignment = readAssignment(name, text);
    if (typeof assignment === 'string') return printError('BAD_SETTING', assignment);
    const [{ key }, value] = assignment;
    if (key === 'quota' && flags.force !== true) {
      const stored = await storedBytes(flags);
      if (stored > Number(value)) return printError('BAD_SETTING', tooSmall(text, stored));
    }
    const body = JSON.stringify({ [key]: value });
    await requestAndPrint(flags, (address) => post(address, body, flags));
  });
  addFileCommands(command);
}

/** Returns the change that the arguments ask for, or why it is refused. */
function readAssignment(name: string, text: string): Assignment | string {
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
  return withNodes(command)
    .addOption(timeoutOption(TIMEOUT_MS))
    .addOption(outputOption('table on a terminal, else raw'));
}

const tooSmall = (text: string, stored: number): string =>
  `quota ${text}: ${stored} bytes are stored, so writes would be refused; --force sets it anyway`;

/** The bytes of the largest group. 0 without a leader: the change then reports why. */
async function storedBytes({ http: nodes, timeout, access }: Target): Promise<number> {
  for await (const address of endpointsOf(nodes)) {
    const page = await httpGet(address, '/metrics', timeout, access);
    const text = typeof page === 'string' ? '' : page.body;
    const isSplit = readMetric(text, 'apex_groups') > 1;
    if (!isSplit && readMetric(text, 'apex_raft_role', 'role="leader"') !== 1) continue;
    const groups = [...text.matchAll(/^apex_group_bytes\{.*\} (\S+)$/gm)].map((it) =>
      Number(it[1]),
    );
    return groups.length > 0 ? Math.max(...groups) : readMetric(text, 'apex_store_bytes') || 0;
  }
  return 0;
}

/** Tries each node and prints the first definite answer. Skips nodes that answer 503. */
async function requestAndPrint(
  { http: nodes, output }: Target,
  ask: (address: Address) => Promise<HttpResponse | string>,
): Promise<void> {
  let refusal: { code: ErrorCode; detail: string } | null = null;
  let denial: Failure | null = null;
  const reasons: string[] = [];
  const candidates = [...nodes];
  for await (const address of endpointsOf(candidates)) {
    const page = await ask(address);
    const body = typeof page === 'string' ? null : bodyOf(page);
    if (typeof page === 'string' || body === null) {
      const reason = typeof page === 'string' ? page : `not a node's answer, HTTP ${page.status}`;
      reasons.push(`${addressText(address)}: ${reason}`);
      continue;
    }
    if (page.status === 200) return void process.stdout.write(settingsText(body, formOf(output)));
    const denied = denialIn(page);
    if (denied !== null) {
      denial = { ...denied, detail: `${addressText(address)}: ${denied.detail}` };
      // Another node may have a better certificate.
      if (denied.code === 'TLS_FAILED') continue;
      break;
    }
    const { code, detail } = body;
    refusal = { code: code as ErrorCode, detail: `${detail}` };
    // It is tried last, and once: the given addresses may be the only ones that reach the nodes.
    if (candidates.length === nodes.length) candidates.push(...leaderIn(page));
    if (page.status === 503) continue;
    denial = null;
    break;
  }
  if (denial !== null) process.exitCode = printFailure(denial);
  else if (refusal !== null) printError(refusal.code, refusal.detail);
  else printError('UNAVAILABLE', `no node answers (${reasons.join('; ')})\n  ${HTTP_HINT}`);
}

/** Settings or an error; null: some other server has answered. */
function bodyOf({ status, body }: HttpResponse): Fields | null {
  const fields = fieldsIn(body);
  const { code } = fields ?? {};
  return status === 200 || isErrorCode(`${code}`) ? fields : null;
}

/** A table has the names and units that people write. The other forms have those of JSON. */
function settingsText(settings: Record<string, unknown>, form: OutputForm): string {
  if (form === 'json' || form === 'jsonl') return `${JSON.stringify(settings)}\n`;
  const rows = Object.entries(settings).map(([name, value]) => {
    const setting = form === 'table' ? findSetting(name) : null;
    return setting === null
      ? [name, plainText(value)]
      : [setting.name, settingText(setting, value)];
  });
  return textIn(form, { columns: [column('SETTING'), column('VALUE')], rows, items: [] });
}

function printError(code: ErrorCode, detail: string): void {
  process.stderr.write(`${code} ${detail}\n`);
  process.exitCode = errorRow(code).exit;
}

/** A string says why the change was not sent. */
async function post(
  address: Address,
  body: string,
  { timeout: timeoutMs, access }: Target,
): Promise<HttpResponse | string> {
  const page = await httpAsk(address, { path: PATH, headers: HEADERS, body, timeoutMs, access });
  if ('reason' in page) return page.wasSent ? unanswered(page.reason) : page.reason;
  // A proxy may have forwarded the change before it failed.
  return page.status >= 500 && bodyOf(page) === null ? unanswered(`HTTP ${page.status}`) : page;
}

/** Builds the response that a node gives when a change has an unknown outcome. */
function unanswered(reason: string): HttpResponse {
  const body = { code: 'UNCERTAIN', detail: `the change was sent and not answered: ${reason}` };
  return { status: 504, body: JSON.stringify(body) };
}
