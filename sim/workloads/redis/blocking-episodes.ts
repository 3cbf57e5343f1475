/**
 * Episodes of a pair of connections (connection-pair.ts) in which one waits for two keys, and the other pushes.
 *
 * 1. A pop takes from the first of its keys that has elements, also if they are in different groups.
 * 2. A push in another database does not end the wait, and a wait does not end before its timeout.
 * 3. What was popped for a client that has gone returns to its place.
 *
 * Each episode has new keys, because redelivery may bring a popped element back at any later time.
 */
import { latin1 } from '../../../src/core/commands/arguments.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import type { Scenario } from '../../scenarios/scenario.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import type { ConnectionPair, Words } from './connection-pair.ts';

/** It yields what it waits for. Without a condition it waits for all replies. */
export type Episode = Generator<(() => boolean) | undefined, undefined>;

/** No other workload flushes, swaps or evicts them as a whole. */
export const PAIR_DATABASES = [0, 4, 5];

const LEAVE_EVENT = eventKind('leave');
const POPS = [
  'BLPOP first second timeout',
  'BRPOP first second timeout',
  'BLMPOP timeout 2 first second LEFT COUNT 2',
  'BLMPOP timeout 2 first second RIGHT COUNT 2',
  'BZPOPMIN first second timeout',
  'BZMPOP timeout 2 first second MAX COUNT 2',
  'BLMOVE first moved RIGHT LEFT timeout',
];
const ELEMENTS = ['a', 'b', 'c', 'd'];
const TIMEOUT_MS = 20;
/** A node counts whole milliseconds, and its clock may drift. */
const EARLY_MS_MAX = 2;
/** An element has usually returned this long after its client has left. */
const RETURN_MS = 15;

interface Stage {
  readonly scenario: Scenario;
  readonly stream: Stream;
  readonly pair: ConnectionPair;
  /** It makes the keys of this episode unique. */
  readonly serial: number;
}

interface Wait extends Stage {
  readonly keys: readonly [first: string, second: string];
  readonly isList: boolean;
  pop(timeoutMs: number): Words;
  push(key: string): Words;
}

export function* blockingEpisode(stage: Stage): Episode {
  const { stream, pair, serial } = stage;
  const template = stream.pick(POPS);
  const isList = !template.startsWith('BZ');
  const [first, moved] = [`${pair.prefix}first${serial}`, `${pair.prefix}moved${serial}`];
  const second = drawSecondKey(stage);
  const pop = (timeoutMs: number): Words => {
    const named: Record<string, string> = { first, second, moved, timeout: `${timeoutMs / 1_000}` };
    return template.split(' ').map((word) => named[word] ?? word);
  };
  const push = (key: string): Words =>
    isList
      ? ['RPUSH', key, ...ELEMENTS]
      : ['ZADD', key, ...ELEMENTS.flatMap((it, at) => [`${at}`, it])];
  const keys = [first, template.includes('second') ? second : first] as const;
  const episode = stream.pick([popAtOnce, popAtOnce, popLater, popLater, timeOut, leave, leave]);
  yield* episode({ ...stage, keys, isList, pop, push });
  // The model does not know what has returned, so nothing judges these replies.
  pair.rival.caller.sendAll([first, second, moved].map((key) => ['DEL', key]));
  yield;
}

/** It is mostly in another group than the pair's keys, if there is one. */
function drawSecondKey({ scenario, stream, pair, serial }: Stage): string {
  const own = `${pair.prefix}second${serial}`;
  const others = ELEMENTS.map((tag) => `{${tag}}${own}`);
  const apart = others.find((key) => scenario.groupOf(key) !== scenario.groupOf(own));
  return stream.permille(800) ? (apart ?? own) : own;
}

const selecting = (database: number): Words => ['SELECT', `${database}`];

function after({ scenario }: Stage, ms: number): () => boolean {
  const endUs = scenario.nowUs() + ms * 1_000;
  return () => scenario.nowUs() >= endUs;
}

/** Pushes in the database of the waiting client. The pair is lost if a push is refused. */
function pushTo({ pair, push }: Wait, keys: readonly string[], database: number): void {
  pair.rival.caller.sendAll([selecting(database), ...keys.map(push)], (words, { bytes }) => {
    if (pair.isServed(latin1(bytes))) pair.judge(pair.rival, words, latin1(bytes));
  });
}

function* popAtOnce(wait: Wait): Episode {
  const { pair, keys } = wait;
  pushTo(wait, keys.toReversed(), pair.main.model.database);
  yield;
  pair.send(pair.main, [wait.pop(0)]);
  yield;
}

function* popLater(wait: Wait): Episode {
  const { pair, keys, stream } = wait;
  const { main } = pair;
  const words = wait.pop(stream.pick([0, 60_000]));
  let reply = '';
  main.caller.send(words, ({ bytes }) => {
    reply = latin1(bytes);
  });
  yield after(wait, stream.pick([0, 5]));
  pushTo(wait, [stream.pick(keys)], main.model.database);
  yield;
  // The model must have had the push, whose reply may come second.
  pair.judge(main, words, reply);
}

function* timeOut(wait: Wait): Episode {
  const { scenario, pair, keys } = wait;
  const { main } = pair;
  const [words, sentUs] = [wait.pop(TIMEOUT_MS), scenario.nowUs()];
  main.caller.send(words, ({ bytes }) => {
    const [reply, waitedMs] = [latin1(bytes), (scenario.nowUs() - sentUs) / 1_000];
    if (!pair.isServed(reply)) return;
    // Unlike inside MULTI, a BLMOVE that has waited replies with the null of an array.
    pair.judge(main, words, words[0] === 'BLMOVE' && reply === '*-1\r\n' ? '$-1\r\n' : reply);
    if (waitedMs < TIMEOUT_MS - EARLY_MS_MAX)
      main.model.fail(`${words[0]} has waited only ${waitedMs} ms`);
  });
  pushTo(wait, keys, PAIR_DATABASES.find((it) => it !== main.model.database)!);
  yield;
}

/** The client leaves while its pop is under way. The key then has all elements, or those that the pop left. */
function* leave(wait: Wait): Episode {
  const { scenario, pair, stream, keys, isList } = wait;
  const { caller } = pair.connect('client C');
  const { database } = pair.main.model;
  const pop = wait.pop(0);
  yield () => caller.isIdle || caller.isOver;
  caller.sendAll([selecting(database), pop]);
  yield after(wait, 5);
  pushTo(wait, [keys[0]], database);
  const isReset = stream.permille(500);
  scenario.world.scheduler.after(stream.below(1_500), LEAVE_EVENT, 0, () => {
    if (!caller.isOver && !isReset) caller.connection.halfClose();
    else if (!caller.isOver) caller.connection.close(true);
  });
  yield;
  yield after(wait, RETURN_MS);
  const read = [isList ? 'LRANGE' : 'ZRANGE', keys[0], '0', '-1'];
  pair.rival.caller.send(read, ({ kind, items }) => {
    const [left, all] = [items.map(textOf).join(' '), ELEMENTS.join(' ')];
    const takesLast = /^BRPOP|RIGHT|MAX/.test(pop.join(' '));
    if (kind === '-' || (left !== '' && (takesLast ? all.startsWith(left) : all.endsWith(left))))
      return;
    const what = `a client left during ${pop.join(' ')}, and its node had to put the elements back`;
    pair.rival.model.fail(`${what}: ${keys[0]} has [${left}], but was pushed as [${all}]`);
  });
  yield;
  caller.disconnect();
}
