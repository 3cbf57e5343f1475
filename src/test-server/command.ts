/**
 * `kv test-server`: a simulated cluster on one port, alone or around a test suite
 * (docs/develop/testing.md).
 */
import { spawn } from 'node:child_process';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { failure } from '../base/errors.ts';
import { EXIT } from '../base/exit.ts';
import { integerWithin } from '../cli/options/arguments.ts';
import { spreadPrefixesParser } from '../cli/serve/groups.ts';
import { type Address, parseAddresses } from '../client/address.ts';
import { printFailure } from '../terminal/output.ts';
import type { TestServer } from './server.ts';

interface Flags {
  readonly port?: number;
  readonly host: string;
  readonly advertise?: Address;
  readonly nodes: number;
  readonly groups: number;
  readonly spreadPrefixes?: string;
  readonly seed: string;
  readonly clock: 'running' | 'stopped';
  readonly faults: string;
  readonly untilEof?: true;
}

const DEFAULT_PORT = 7001;

function oneAddress(text: string): Address {
  const addresses = parseAddresses(text);
  if (typeof addresses !== 'string' && addresses.length === 1) return addresses[0]!;
  throw new InvalidArgumentError('Give one address as HOST:PORT.');
}

export function register(program: Command): void {
  const clock = new Option('--clock <mode>', 'whether time passes by itself');
  program
    .command('test-server')
    .argument(
      '[command...]',
      'after --: the command of a test suite, which runs once for each seed',
    )
    .option(
      '--port <port>',
      `the port for all protocols; 0 picks a free one (default: ${DEFAULT_PORT}; with a command, a free one)`,
      integerWithin(0, 65_535),
    )
    .option('--host <address>', 'the address to listen on; use 0.0.0.0 in a container', '127.0.0.1')
    .option(
      '--advertise <host:port>',
      'the address that the nodes tell their clients, if clients use another name or port',
      oneAddress,
    )
    .option('--nodes <count>', 'how many nodes the cluster has', integerWithin(1, 7), 3)
    .option('--groups <count>', 'how many groups share the keys', integerWithin(1, 32), 1)
    .option(
      '--spread-prefixes <prefixes>',
      'spread only the keys with these prefixes, and keep all others in the home group',
      spreadPrefixesParser,
    )
    .option(
      '--seed <seed>',
      'the number that determines the run; with a command, also a range such as 1..50',
      '1',
    )
    .addOption(clock.choices(['running', 'stopped']).default('running'))
    .option(
      '--faults <kinds>',
      'the kinds of faults to inject at random: all, none, or a list',
      'none',
    )
    .option('--until-eof', 'stop when the standard input ends')
    .action(async (command: readonly string[], flags: Flags) => {
      process.exitCode = await run(command, flags);
    });
}

async function run(command: readonly string[], flags: Flags): Promise<number> {
  // Not at the top, because `kv --help` loads this file too.
  const [{ checkOptions, parseSeeds }, { TestServer }] = await Promise.all([
    import('./options.ts'),
    import('./server.ts'),
  ]);
  const seeds = parseSeeds(flags.seed);
  if (seeds === null || (seeds.length > 1 && command.length === 0)) {
    return printFailure(
      failure('BAD_FLAG', '--seed is a number, or with a command a range: 1..50'),
    );
  }
  const port = flags.port ?? (command.length === 0 ? DEFAULT_PORT : 0);
  const options = checkOptions({ ...flags, port, seed: seeds[0]! });
  if (typeof options === 'string') return printFailure(failure('BAD_FLAG', `--${options}`));
  const { host, advertise } = flags;
  if (host === '') return printFailure(failure('BAD_FLAG', '--host needs an address'));
  const server = await TestServer.open({ ...options, host, advertise });
  if (!(server instanceof TestServer)) return printFailure(server);
  if (server.cluster.addresses.isExposed) {
    process.stderr.write(
      `warning: the test server listens on ${host} without TLS, and its controls need no login. ` +
        'Anyone who reaches it can read, change and reset its data.\n',
    );
  }
  try {
    return await (command.length === 0 ? serve(server, flags) : repeat(server, command, seeds));
  } finally {
    await server.close();
  }
}

/** The helpers of the client libraries read the address from the first line. */
async function serve({ cluster, address }: TestServer, { untilEof }: Flags): Promise<number> {
  const { promise: isOver, resolve } = Promise.withResolvers();
  process.once('SIGINT', resolve).once('SIGTERM', resolve);
  if (untilEof) process.stdin.once('close', resolve).once('end', resolve).resume();
  process.stdout.write(`listening on ${address}\n`);
  await isOver;
  if (untilEof) process.stdin.destroy();
  else process.stdout.write(`${cluster.run.story}`);
  return EXIT.OK;
}

/** Returns the exit status of the first run that fails. */
async function repeat(
  { cluster, address }: TestServer,
  command: readonly string[],
  seeds: string[],
) {
  const env = { ...process.env, APEX_NODES: address, REDIS_URL: `redis://${address}` };
  for (const seed of seeds) {
    cluster.control(['reset', 'seed', seed]);
    const child = spawn(command[0]!, command.slice(1), { env, stdio: 'inherit' });
    const pass = (signal: NodeJS.Signals): void => void child.kill(signal);
    process.on('SIGTERM', pass);
    const status = await new Promise<number | Error>((resolve) => {
      child.once('error', resolve).once('exit', (code) => resolve(code ?? EXIT.ERROR));
    });
    process.off('SIGTERM', pass);
    if (status instanceof Error) {
      return printFailure(failure('BAD_FLAG', `cannot run ${command[0]}: ${status.message}`));
    }
    if (status === 0) continue;
    process.stderr.write(
      `\n${cluster.run.story}The command failed. Repeat it with --seed ${seed}.\n`,
    );
    return status;
  }
  process.stderr.write(`The command passed with ${seeds.length} seeds.\n`);
  return EXIT.OK;
}
