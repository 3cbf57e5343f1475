/**
 * Compares keyspace notifications and client tracking with Redis 7.2 or 8.8. Commands are sent at one node,
 * and the listeners are at others.
 */
import { type Stream, Streams } from '../../../sim/world/streams.ts';
import type { Address } from '../../../src/client/address.ts';
import type { RespConnection } from '../../../src/client/resp-connection.ts';
import { FEATURE_LEVEL_MAX } from '../../../src/core/capabilities.ts';
import { encodeCommands, type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import type { Cluster } from '../harness/cluster.ts';
import { connect, latestRedis, referenceRedis, withRedis } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import { isUnavailable } from '../scripts/agreement.ts';
import { rawText } from './compare.ts';
import { RandomCommands, type Reference, type Words } from './random-commands.ts';

const END = 'end-of-the-step';
const ROUND_STEPS = 100;
const DIFFERENCES_MAX = 40;
const OUTAGES_MAX = 20;
const COMMANDS_PER_TRACKING_STEP = 10;

/** An election has refused a command, or hidden its outcome. */
class Outage extends Error {}

async function ask(connection: RespConnection, commands: readonly Words[]): Promise<RespReply[]> {
  const replies = await connection.pipeline(commands);
  if (replies.some(isUnavailable)) throw new Outage();
  return replies;
}

/** Repeats a run that an election has spoilt. */
async function undisturbed<Result>(run: () => Promise<Result>): Promise<Result> {
  for (let outages = 0; ; outages++) {
    try {
      return await run();
    } catch (error) {
      if (!(error instanceof Outage) || outages === OUTAGES_MAX) throw error;
    }
  }
}

/** Where commands are sent, and where their effects are heard. */
interface Side {
  readonly writer: Address;
  readonly listener: Address;
}

async function withConnections<Result>(
  addresses: readonly Address[],
  use: (connections: RespConnection[]) => Promise<Result>,
): Promise<Result> {
  const connections = addresses.map(connect);
  return await use(connections).finally(() => {
    for (const connection of connections) connection.close();
  });
}

/** The notifications of each step, from an empty server on. */
function notificationsOf(side: Side, classes: string, steps: readonly Words[][]) {
  return withConnections([side.writer, side.listener], async ([writer, listener]) => {
    // Each seed has a new Redis, but the cluster keeps the functions of the seeds before it.
    await ask(writer!, [['FLUSHALL'], ['FUNCTION', 'FLUSH']]);
    await ask(writer!, [['CONFIG', 'SET', 'notify-keyspace-events', classes]]);
    await ask(listener!, [['PSUBSCRIBE', '__key*__:*']]);
    const mark = ['PUBLISH', `__key__:${END}`, ''];
    await ask(
      writer!,
      steps.flatMap((step) => [...step, mark]),
    );
    const heard: string[][] = [[]];
    while (heard.length <= steps.length) {
      const [message] = await listener!.read(1);
      if (message === undefined) throw new Outage();
      const [channel, text] = message.items.slice(2).map(textOf);
      if (channel!.endsWith(END)) heard.push([]);
      else heard.at(-1)!.push(`${channel} ${text}`);
    }
    return heard.slice(0, -1);
  });
}

/** Redis stores such a key, and lets it expire later. We delete it at once. */
const maySetPastTime = (words: Words): boolean =>
  /^set$/i.test(words[0]!) && words.some((word) => /^[ep]xat$/i.test(word));

async function compareNotifications(
  sides: readonly Side[],
  seed: number,
  commands: number,
  reference: Reference,
) {
  const draw = new RandomCommands(seed, FEATURE_LEVEL_MAX, reference);
  const differences: string[] = [];
  const names = new Set<string>();
  let count = 0;
  for (let sent = 0; sent < commands && differences.length < DIFFERENCES_MAX; sent += ROUND_STEPS) {
    const classes = draw.pick(['KEAn', 'EAn', 'EAn', 'EAn', 'Kg$', 'Elshzt']);
    const steps = Array.from({ length: ROUND_STEPS }, () =>
      draw.below(10) === 0 ? draw.transaction() : draw.change(),
    ).filter((step) => !step.some(maySetPastTime));
    const [theirs, ours] = await Promise.all(
      sides.map((side) => undisturbed(() => notificationsOf(side, classes, steps))),
    );
    for (const [at, step] of steps.entries()) {
      const [wanted, got] = [theirs![at]!, ours![at]!];
      count += got.length;
      for (const text of got) names.add(/^__keyevent@\d+__:(\S+)/.exec(text)?.[1] ?? 'set');
      if (`${wanted}` === `${got}`) continue;
      const shown = [step, wanted, got].map((it) => JSON.stringify(it).slice(0, 300));
      differences.push(`${shown[0]}\n  Redis ${shown[1]}\n  ours  ${shown[2]}`);
    }
  }
  demand(differences.length === 0, `seed ${seed}:\n${differences.join('\n')}`);
  return `${count} notifications of ${names.size} kinds`;
}

/** Commands are separated by `;`. `k` is a key, `read` a script, and `id` the subscriber's. */
const TRACKING_STEPS = [
  ...['', 'OPTIN', 'OPTOUT', 'BCAST', 'BCAST PREFIX a', 'BCAST PREFIX a PREFIX b', 'REDIRECT id']
    .concat('OPTIN REDIRECT id', 'BCAST PREFIX b REDIRECT id', 'BCAST NOLOOP')
    .map((options) => `CLIENT TRACKING OFF ; FLUSHALL ; CLIENT TRACKING ON ${options}`.trim()),
  ...['OPTIN OPTOUT', 'PREFIX a', 'BCAST OPTIN', 'BCAST PREFIX a PREFIX ab', 'REDIRECT 99999999']
    .concat('REDIRECT x', 'REDIRECT id REDIRECT id', 'PREFIX', 'X')
    .map((options) => `CLIENT TRACKING ON ${options}`),
  ...['CLIENT TRACKING X', 'CLIENT CACHING X', 'CLIENT GETREDIR', 'CLIENT TRACKINGINFO'],
];
const READ_STEPS = [
  ...['GET k', 'MGET k k', 'EXISTS k ; STRLEN k', 'HGETALL h', 'SET k own'],
  ...['CLIENT CACHING YES ; GET k ; GET k', 'CLIENT CACHING NO ; GET k ; GET k'],
  ...['EVAL_RO read 1 k k', 'CLIENT CACHING YES ; MULTI ; EVAL read 0 k ; EXEC'],
  'CLIENT CACHING YES ; CLIENT TRACKINGINFO ; MULTI ; TYPE k ; GET k ; EXEC',
];
const READ_SCRIPT = "return redis.call('get', ARGV[1])";
const WRITE_STEPS = ['SET k v', 'DEL k', 'MSET k v k v', 'HSET h f v', 'APPEND k v', 'RENAME k k'];

interface TrackingStep {
  readonly isOwn: boolean;
  readonly commands: Words[];
}

function drawTrackingStep(stream: Stream): TrackingStep {
  const list = stream.pick([TRACKING_STEPS, READ_STEPS, READ_STEPS, WRITE_STEPS, WRITE_STEPS]);
  const key = (word: string): string =>
    word === 'k' ? stream.pick(['a', 'ab', 'b', 'c']) : word === 'read' ? READ_SCRIPT : word;
  const lines = stream.pick(list).split(' ; ');
  return { isOwn: list !== WRITE_STEPS, commands: lines.map((line) => line.split(' ').map(key)) };
}

/** Reads up to a reply with END. Returns the replies, and the invalidated keys in order of name. */
async function drain(connection: RespConnection): Promise<[string[], string[]]> {
  connection.write(encodeCommands([['PING', END]]));
  const replies: string[] = [];
  const keys = new Set<string>();
  for (;;) {
    const [reply] = await connection.read(1);
    if (reply === undefined || isUnavailable(reply)) throw new Outage();
    if (rawText(reply).includes(END)) return [replies, [...keys].sort()];
    if (!rawText(reply).includes('invalidate\r\n')) replies.push(rawText(reply));
    else for (const key of reply.items.at(-1)!.items) keys.add(textOf(key)!);
  }
}

/** Returns once the node of this connection has applied every write so far. */
async function catchUp(probe: RespConnection): Promise<void> {
  await ask(probe, [['SUBSCRIBE', END]]);
  await ask(probe, [['UNSUBSCRIBE']]);
}

/** For each step: its replies, and the keys that the reader and the subscriber were told of. */
function trackingOf({ writer: far, listener: near }: Side, steps: readonly TrackingStep[]) {
  return withConnections([far, near, near, near], async ([writer, reader, subscriber, probe]) => {
    const id = textOf(await subscriber!.call('CLIENT', 'ID'))!;
    await ask(subscriber!, [['SUBSCRIBE', '__redis__:invalidate']]);
    await ask(reader!, [['HELLO', '3'], ['FLUSHALL']]);
    const outcomes: string[] = [];
    for (const { isOwn, commands } of steps) {
      const replies: string[] = [];
      const keys: string[][] = [];
      const sent = commands.map((words) => words.map((word) => (word === 'id' ? id : word)));
      // A flush is applied at this node before tracking is turned on again.
      const parts = commands.some(([name]) => name === 'FLUSHALL')
        ? sent.map((it) => [it])
        : [sent];
      for (const part of parts) {
        if (isOwn) reader!.write(encodeCommands(part));
        else await ask(writer!, part);
        const [own, early] = await drain(reader!);
        await catchUp(probe!);
        // An id can equal a key's length.
        const shown = part.some(([, word]) => word === 'GETREDIR' || word === 'TRACKINGINFO');
        replies.push(...own.map((text) => (shown ? text.replace(`:${id}\r\n`, ':id\r\n') : text)));
        keys.push([...early, ...(await drain(reader!))[1]].sort(), (await drain(subscriber!))[1]);
      }
      outcomes.push(JSON.stringify([replies, keys]));
    }
    return outcomes;
  });
}

async function compareTracking(sides: readonly Side[], seed: number, count: number) {
  const stream = new Streams(`${seed}`).stream('tracking');
  const steps = Array.from({ length: count }, () => drawTrackingStep(stream));
  const [theirs, ours] = await Promise.all(
    sides.map((side) => undisturbed(() => trackingOf(side, steps))),
  );
  const at = steps.findIndex((_, step) => theirs![step] !== ours![step]);
  const recent = steps.slice(Math.max(0, at - 8), at + 1).map((step) => JSON.stringify(step));
  demand(at < 0, `seed ${seed}:\n${recent.join('\n')}\nRedis ${theirs![at]}\nours  ${ours![at]}`);
  const told = ours!.filter((outcome) => JSON.parse(outcome)[1].flat().length > 0).length;
  demand(told > 0, 'no step has caused an invalidation');
  return `${count} steps of tracking, ${told} with invalidations`;
}

export function changesDifferential(
  cluster: Cluster,
  seed: number,
  commands: number,
  reference: 'Redis' | 'Redis 8' = 'Redis',
) {
  const nodes = cluster.ids.map((id) => cluster.address(id));
  const compare = async (redis: Address): Promise<string> => {
    const sides = [
      { writer: redis, listener: redis },
      { writer: nodes[0]!, listener: nodes.at(-1)! },
    ];
    const tracked = await compareTracking(sides, seed, commands / COMMANDS_PER_TRACKING_STEP);
    const notified = await compareNotifications(sides, seed, commands, reference).finally(() =>
      undisturbed(() => notificationsOf(sides[1]!, '', [])),
    );
    return `seed ${seed}: ${tracked}, and ${notified} agree with ${reference}`;
  };
  return withRedis([], compare, reference === 'Redis' ? referenceRedis() : latestRedis());
}
