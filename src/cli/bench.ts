/**
 * `kv bench HOST:PORT[,…]`: load and latencies, from native threads where the helper is built.
 *
 * Keys are a prefix (bench/own-keys.ts) and twelve digits. Nothing is warmed up. Reads of keys that
 * were never written are counted as misses; --fill writes every key first.
 */

import { availableParallelism } from 'node:os';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { errorRow, type Failure, failure } from '../base/errors.ts';
import { EXIT, type ExitStatus } from '../base/exit.ts';
import { type Access, isDenial } from '../client/access.ts';
import type { Address } from '../client/address.ts';
import { ConnectionLost } from '../client/resp-connection.ts';
import { openResp } from '../client/resp-login.ts';
import { VALUE_BYTES_MAX } from '../core/types.ts';
import type { Addon } from '../runtime/native/addon.ts';
import {
  type Choice,
  chooseImplementation,
  IMPLEMENTATIONS,
  type Implementation,
} from '../runtime/native/choice.ts';
import { type LoadedAddon, loadAddon, loadAddonWithTls } from '../runtime/native/load.ts';
import { exitOnClosedStdout, note, printFailure } from '../terminal/output.ts';
import { DISTRIBUTIONS } from './bench/keys.ts';
import { runNativeShares } from './bench/native-run.ts';
import { newRunId, OwnKeys, prefixOfRun, RUN_ID, watchRun } from './bench/own-keys.ts';
import { fillSharesOf, type Plan, parseMix, type Share, sharesOf, WIRES } from './bench/plan.ts';
import { jsonLine, tableReport } from './bench/report.ts';
import { type Finding, runShares, STOPPED } from './bench/run.ts';
import { STOP_SIGNALS } from './lock/program.ts';
import { type AccessFlags, accessOf, TARGET_FLAGS, withAccess } from './options/access-flags.ts';
import {
  addresses,
  integerWithin,
  parserOf,
  sizeUpTo,
  timeoutOption,
} from './options/arguments.ts';
import { givenOnce } from './options/http-nodes.ts';
import { stopSignal } from './serve/signals.ts';

const CONNECTIONS_MAX = 1024;
const OPERATIONS_MAX = 1_000_000_000;
const KEYS_MAX = 100_000_000;
/** A node's default limit of requests in flight per connection. */
const PIPELINE_MAX = 4096;
const TIMEOUT_MS = 30_000;
const LOAD_THREADS_MAX = 64;

type PlanFlags = Pick<Plan, 'pipeline' | 'valueBytes' | 'mix' | 'keys' | 'distribution' | 'wire'>;

interface BenchFlags extends AccessFlags, PlanFlags {
  readonly threads: number;
  readonly ops: number;
  readonly read: 'linearizable' | 'stale';
  readonly rate?: number;
  readonly fill?: true;
  readonly timeout: number;
  readonly load?: Implementation;
  readonly loadThreads?: number;
  readonly json?: true;
  readonly keepKeys?: string;
  readonly removeRun?: string;
  readonly force?: true;
}

export function register(program: Command): void {
  const command = program
    .command('bench')
    .argument(
      '[addresses]',
      'HOST:PORT, or a comma-separated list to spread the load over',
      addresses,
    )
    .option(TARGET_FLAGS, "the cluster's nodes, instead of the addresses argument", addresses);
  const numbers: readonly [string, string, number, number][] = [
    ['--threads <n>', 'number of connections', 8, CONNECTIONS_MAX],
    ['--ops <n>', 'total number of requests', 100_000, OPERATIONS_MAX],
    ['--pipeline <n>', 'requests in flight on each connection', 64, PIPELINE_MAX],
    ['--value-bytes <size>', 'size of a value', 100, VALUE_BYTES_MAX],
    ['--keys <n>', 'number of keys', 100_000, KEYS_MAX],
  ];
  for (const [flags, description, otherwise, highest] of numbers) {
    const parse = flags.endsWith('<size>') ? sizeUpTo(highest) : integerWithin(1, highest);
    command.addOption(new Option(flags, description).argParser(parse).default(otherwise));
  }
  withAccess(command)
    .addOption(
      new Option('--mix <weights>', 'weights of the operations: get, put, del')
        .argParser(mix)
        .default(mix('get=50,put=50'), 'get=50,put=50'),
    )
    .addOption(
      new Option('--distribution <name>', 'key distribution')
        .choices(DISTRIBUTIONS)
        .default('uniform'),
    )
    .addOption(
      new Option('--read <how>', 'read consistency')
        .choices(['linearizable', 'stale'])
        .default('linearizable'),
    )
    .option(
      '--rate <n>',
      'send this many requests per second (open loop), and time each from when it was due',
      integerWithin(1, OPERATIONS_MAX),
    )
    .option('--fill', 'write every key once before measuring')
    .addOption(timeoutOption(TIMEOUT_MS))
    .addOption(
      new Option(
        '--load <kind>',
        'generate the load in native threads or in JavaScript (default: native if it is built)',
      ).choices(IMPLEMENTATIONS),
    )
    .option(
      '--load-threads <n>',
      'number of threads that share the connections (default: 1 per 4 cores with --load native, else 1 per core)',
      integerWithin(1, LOAD_THREADS_MAX),
    )
    .addOption(
      new Option(
        '--wire <protocol>',
        "the protocol to speak: APEX-KV's own (client) or Redis' (resp)",
      )
        .choices(WIRES)
        .default('client'),
    )
    .option(
      '--keep-keys <prefix>',
      'overwrite the keys with this prefix and twelve digits, and leave them (default: new keys, which are removed)',
    )
    .option('--force', 'start even if the keys may not fit beside the other data')
    .option('--remove-run <id>', 'only remove the keys key:bench-ID:* of an earlier run', runId)
    .option('--json', 'print the results as one JSON object on the last line')
    .action(run);
}

async function run(given: readonly Address[] | undefined, flags: BenchFlags, command: Command) {
  // APEX_NODES does not count, because a benchmark slows the cluster's other clients.
  const to =
    givenOnce(command, given) ??
    command.error('error: name the cluster as HOST:PORT, or with --to');
  exitOnClosedStdout();
  const access = await accessOf(flags);
  const isPlain = access.tls === null && access.login === null;
  const choice = choiceOf(flags, access.tls === null ? loadAddon : loadAddonWithTls);
  if ('code' in choice) command.error(`error: ${choice.detail}`, { exitCode: EXIT.USAGE });
  if (!isPlain) await Promise.all(to.map((node) => tryAccess(node, access, flags.timeout)));
  const id = flags.removeRun ?? newRunId();
  const plan = { ...planOf(to, flags), access, keyPrefix: flags.keepKeys ?? prefixOfRun(id) };
  const keys = new OwnKeys(plan, flags.removeRun === undefined ? plan.keyPrefix : prefixOfRun(id));
  const measure = (stop?: AbortSignal) => bench(plan, flags, runnerOf(choice.addon, stop));
  try {
    if (flags.removeRun !== undefined) return await keys.remove(true);
    const written = flags.fill ? plan.keys : plan.mix.put > 0 ? Math.min(plan.keys, flags.ops) : 0;
    const leavesNone = written === 0 || flags.keepKeys !== undefined;
    if (!leavesNone) await keys.checkRights();
    if (written > 0 && !flags.force) await keys.checkRoom(written);
    process.exitCode = await (leavesNone ? measure() : measureAndRemove(id, keys, measure));
  } finally {
    keys.close();
  }
}

/** A first signal stops the load. A second one ends the process, and the watchdog removes the keys. */
async function measureAndRemove(
  id: string,
  keys: OwnKeys,
  measure: (stop: AbortSignal) => Promise<ExitStatus>,
): Promise<number> {
  const endWatch = watchRun(id);
  const stop = stopSignal(STOP_SIGNALS);
  let status: ExitStatus | null = null;
  try {
    status = await measure(stop);
    return stop.aborted ? stop.reason : status;
  } finally {
    await keys
      .remove(status !== EXIT.OK)
      .catch((error) => {
        note(`keys may be left. Remove them with \`kv bench NODES --remove-run ${id}\``);
        throw error;
      })
      .finally(endWatch);
  }
}

/** Throws AccessError. The load reports a node that cannot be reached. */
async function tryAccess(node: Address, access: Access, timeoutMs: number): Promise<void> {
  try {
    (await openResp(node, access, timeoutMs)).close();
  } catch (error) {
    if (!(error instanceof ConnectionLost)) throw error;
  }
}

const mix = parserOf(parseMix);

function runId(text: string): string {
  if (RUN_ID.test(text)) return text;
  throw new InvalidArgumentError('It must be the twelve hex digits after key:bench-.');
}

/** Chooses the load generator. Fails if the flags or this machine rule it out. */
function choiceOf({ load, wire, read }: BenchFlags, find: () => LoadedAddon): Choice | Failure {
  if (wire === 'client') return chooseImplementation('--load', load ?? null, find);
  if (load === 'node') return failure('BAD_FLAG', '--wire resp requires --load native');
  if (read === 'stale') return failure('BAD_FLAG', 'RESP has no stale reads');
  return chooseImplementation('--load', 'native', find);
}

type Runner = (plan: Plan, shares: readonly Share[]) => Promise<Finding | string>;

function runnerOf(addon: Addon | null, stop?: AbortSignal): Runner {
  if (addon === null) return (plan, shares) => runShares(plan, shares, stop);
  return (plan, shares) => {
    const total = shares.reduce((sum, { operations }) => sum + operations, 0);
    return runNativeShares(addon, plan, shares, (answered) => showProgress(answered, total), stop);
  };
}

/** Only on a terminal. */
function showProgress(answered: number, total: number): void {
  if (!process.stderr.isTTY) return;
  process.stderr.write(`\r${Math.floor((100 * answered) / total)} %\r`);
}

function planOf(to: readonly Address[], flags: BenchFlags): Plan {
  return {
    addresses: to,
    connections: Math.min(flags.threads, flags.ops),
    operations: flags.ops,
    pipeline: flags.pipeline,
    valueBytes: flags.valueBytes,
    mix: flags.mix,
    keys: flags.keys,
    distribution: flags.distribution,
    isStale: flags.read === 'stale',
    rate: flags.rate ?? null,
    timeoutMs: flags.timeout,
    wire: flags.wire,
    threads: threadsFor(flags.loadThreads ?? null),
  };
}

/** JavaScript needs one core to keep one core busy. A native thread can drive several nodes. */
function threadsFor(asked: number | null): Plan['threads'] {
  const cores = availableParallelism();
  return { native: asked ?? Math.ceil(cores / 4), node: asked ?? cores };
}

async function bench(plan: Plan, { fill, json }: BenchFlags, runThem: Runner): Promise<ExitStatus> {
  if (fill === true) {
    const filled = await runThem(plan, fillSharesOf(plan));
    const denial = denialOf(filled);
    if (denial !== null) return printFailure(denial);
    const problem = problemOf(filled);
    if (problem === STOPPED) return EXIT.ERROR;
    if (problem !== null) return printError(`filling: ${problem}`);
  }
  const finding = await runThem(plan, sharesOf(plan));
  if (finding === STOPPED) return EXIT.ERROR;
  if (typeof finding === 'string') return printError(finding);
  const report = tableReport(plan, finding);
  if (json === true) process.stderr.write(report);
  process.stdout.write(json === true ? `${jsonLine(finding)}\n` : report);
  const denial = denialOf(finding);
  if (denial !== null) return printFailure(denial);
  if (finding.problem !== null) return printError(finding.problem);
  return finding.tally.total().errors === 0 ? EXIT.OK : EXIT.ERROR;
}

const CODE_OF_REDIS: Readonly<Record<string, string>> = {
  NOAUTH: 'AUTH_REQUIRED',
  DENIED: 'PROTECTED_MODE',
  NOPERM: 'FORBIDDEN',
};

/** The first refusal for lack of TLS, a login or a right. */
function denialOf(finding: Finding | string): Failure | null {
  if (typeof finding === 'string') return null;
  const codes = [...finding.tally.reasons.keys()].map((reason) => CODE_OF_REDIS[reason] ?? reason);
  const code = codes.find(isDenial);
  return code === undefined ? null : failure(code, errorRow(code).meaning);
}

/** Null: every key was written. */
function problemOf(filled: Finding | string): string | null {
  if (typeof filled === 'string') return filled;
  const [reason] = filled.tally.reasons.keys();
  return filled.problem ?? reason ?? null;
}

const printError = (reason: string): ExitStatus => printFailure(failure('UNAVAILABLE', reason));
