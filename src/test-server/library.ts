/** The test server for JavaScript, in the test's own process or in another one (docs/develop/testing.md). */
import { errorRow, type Failure, failure } from '../base/errors.ts';
import { parseAddresses } from '../client/address.ts';
import { realImmediate } from './host-clock.ts';
import { checkOptions, parseSeeds } from './options.ts';
import { readNow, sendControl } from './remote.ts';
import { type ServerOptions, TestServer } from './server.ts';
import type { Status } from './types.ts';

export interface TestClusterOptions {
  /**
   * The `HOST:PORT` of a test server that already runs. That server is reset, and keeps its own
   * nodes, groups and spread prefixes. Without `port`, the default is the variable APEX_TEST_SERVER.
   * An empty text starts a cluster in this process.
   */
  readonly server?: string;
  /** The port on 127.0.0.1. The default is a free one. */
  readonly port?: number;
  /** From 1 to 7. Default: 3. */
  readonly nodes?: number;
  /** Splits the keys among that many groups. Default: 1. */
  readonly groups?: number;
  /** Only the keys with these prefixes are spread, as in `cache:,session:`. Default: all keys are. */
  readonly spreadPrefixes?: string;
  /** Default: 1. */
  readonly seed?: number | string;
  /** Default: stopped. A stopped clock follows fake timers. */
  readonly clock?: 'stopped' | 'running';
  /** The faults that the seed draws: `all`, `none`, or kinds with commas. Default: none. */
  readonly faults?: string;
}

/** Which commands a fault meets. */
export interface Target {
  /** A part of the command's text, such as its name or key. Default: any write. */
  readonly on?: string;
  /** Default: only the next one. */
  readonly times?: number;
}

/** Milliseconds, or a text such as `1h30m`. */
export type Duration = number | string;

/** Each call resolves when its effect is complete. Without a node, it acts on the leader. */
export interface TestCluster extends AsyncDisposable {
  /** `HOST:PORT`, for all protocols. */
  readonly address: string;
  readonly port: number;
  /** `redis://HOST:PORT` */
  readonly redisUrl: string;
  /** `http://HOST:PORT` */
  readonly httpUrl: string;
  status(): Status;
  /** The seed, and what clients and cluster have done since the start or reset. */
  story(): string;
  advance(by: Duration): Promise<Status>;
  stop(node?: number): Promise<Status>;
  /** Without a node: all that are stopped. */
  start(node?: number): Promise<Status>;
  restart(node?: number): Promise<Status>;
  isolate(node?: number): Promise<Status>;
  closeConnections(): Promise<Status>;
  fillDisk(): Promise<Status>;
  loseAnswer(target?: Target): Promise<Status>;
  loseRequest(target?: Target): Promise<Status>;
  loseLeader(target?: Target): Promise<Status>;
  expireLock(target?: Target): Promise<Status>;
  refuse(target?: Target): Promise<Status>;
  delay(by: Duration, target?: Target): Promise<Status>;
  /** Ends all faults, also those that the seed draws. */
  heal(): Promise<Status>;
  /** An empty cluster. What is not given is as at the start. */
  reset(options?: Pick<TestClusterOptions, 'seed' | 'clock' | 'faults'>): Promise<Status>;
  /** Any control, by its words. */
  control(...words: (string | number)[]): Promise<Status>;
  /** Stops the cluster and frees its ports. A server that ran before keeps running. */
  close(): Promise<void>;
}

/** Rejects with an error whose `code` is in docs/reference/errors.md. */
export async function testCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  const checked = checkOptions(options);
  if (typeof checked === 'string') throw errorOf(failure('BAD_SETTING', checked));
  const { APEX_TEST_SERVER } = process.env;
  const { server: running = options.port === undefined ? APEX_TEST_SERVER : '' } = options;
  const { address, port, send, read, close } = running ? useRunning(running) : await start(checked);
  const control = async (...words: unknown[]): Promise<Status> => {
    await pollSockets();
    const given = words.filter((word) => word !== undefined).map(String);
    const isReset = given[0]?.toLowerCase() === 'reset';
    // A server that already runs has defaults of its own, so each reset names ours.
    answerOf(await send(running && isReset ? withDefaults(given, checked) : given));
    await pollSockets();
    return JSON.parse(answerOf(await send(['status'])));
  };
  const pairs = (values: object = {}): unknown[] =>
    Object.entries(values).flatMap((pair) => (pair[1] === undefined ? [] : pair));
  if (running) await control('reset');
  return {
    address,
    port,
    redisUrl: `redis://${address}`,
    httpUrl: `http://${address}`,
    status: () => JSON.parse(answerOf(read('status'))),
    story: () => answerOf(read('story')),
    advance: (by) => control('advance', by),
    stop: (node) => control('stop', node),
    start: (node) => control('start', node),
    restart: (node) => control('restart', node),
    isolate: (node) => control('isolate', node),
    closeConnections: () => control('close'),
    fillDisk: () => control('fill-disk'),
    loseAnswer: (target) => control('lose-answer', ...pairs(target)),
    loseRequest: (target) => control('lose-request', ...pairs(target)),
    loseLeader: (target) => control('lose-leader', ...pairs(target)),
    expireLock: (target) => control('expire-lock', ...pairs(target)),
    refuse: (target) => control('refuse', ...pairs(target)),
    delay: (by, target) => control('delay', by, ...pairs(target)),
    heal: () => control('heal'),
    reset: (values) => control('reset', ...pairs(values)),
    control,
    close,
    [Symbol.asyncDispose]: close,
  };
}

/** How the library reaches its server. */
interface Controlled {
  readonly address: string;
  readonly port: number;
  readonly send: (words: readonly string[]) => Promise<string | Failure>;
  readonly read: (name: 'status' | 'story') => string | Failure;
  readonly close: () => Promise<void>;
}

async function start(options: ServerOptions): Promise<Controlled> {
  const server = await TestServer.open(options);
  if (!(server instanceof TestServer)) throw errorOf(server);
  const { cluster, address, port } = server;
  return {
    address,
    port,
    send: async (words) => cluster.control(words),
    // The story can still be read after the cluster has stopped.
    read: (name) => (name === 'story' ? `${cluster.run.story}` : cluster.control([name])),
    close: () => server.close(),
  };
}

function useRunning(address: string): Controlled {
  const parsed = parseAddresses(address);
  if (typeof parsed === 'string' || parsed.length > 1) {
    throw errorOf(
      failure('BAD_SETTING', `the test server's address "${address}" is not HOST:PORT`),
    );
  }
  return {
    address,
    port: parsed[0]!.port,
    send: (words) => sendControl(address, words),
    read: (name) => readNow(address, name),
    close: async () => {},
  };
}

/** Adds the options that the words of a RESET leave out. */
function withDefaults(words: readonly string[], { seed, clock, faults }: ServerOptions): string[] {
  const named = words.map((word) => word.toLowerCase());
  const defaults = Object.entries({ seed, clock, faults: faults.join() || 'none' });
  return [...words, ...defaults.filter(([name]) => !named.includes(name)).flat()];
}

function answerOf(result: string | Failure): string {
  if (typeof result !== 'string') throw errorOf(result);
  return result;
}

export interface RepeatOptions extends TestClusterOptions {
  /** Runs the test with each seed from 1 to this, or those in APEX_SEEDS. `faults` is then `all` by default. */
  readonly seeds?: number;
}

/** Runs a test on an empty cluster, once or for many seeds. Its first error gets the story. */
export async function withCluster(
  options: RepeatOptions,
  test: (cluster: TestCluster) => Promise<unknown>,
): Promise<void> {
  const { seeds: count, ...rest } = options;
  const { APEX_SEEDS } = process.env;
  const seeds = parseSeeds(count === undefined ? `${rest.seed ?? 1}` : APEX_SEEDS || `1..${count}`);
  if (seeds === null) throw errorOf(failure('BAD_SETTING', 'seeds are such as 7 or 1..50'));
  const faults = options.faults ?? (count === undefined ? 'none' : 'all');
  await using cluster = await testCluster({ ...rest, faults });
  for (const seed of seeds) {
    await cluster.reset({ seed });
    try {
      await test(cluster);
    } catch (cause) {
      const message = cause instanceof Error ? cause.message : String(cause);
      const replay = count === undefined ? '' : `Repeat it with APEX_SEEDS=${seed}.`;
      throw new Error(`${message}\n\n${cluster.story()}${replay}`, { cause });
    }
  }
}

/**
 * Lets both ends of this process's connections read what the other has written. So a control comes
 * after the requests that were sent before it, and a client knows afterwards that it was closed.
 */
const pollSockets = (): Promise<void> =>
  new Promise((resolve) => realImmediate(() => realImmediate(() => resolve())));

function errorOf({ code, detail }: Failure): Error {
  const remedy = code === 'PORT_TAKEN' ? `. ${errorRow(code).remedy}` : '';
  return Object.assign(new Error(`${code}: ${detail}${remedy}`), { code });
}
