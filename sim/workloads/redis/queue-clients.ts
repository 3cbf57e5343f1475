/**
 * Redis clients that push numbered elements, and others that wait for them at any node.
 * check/elements.ts judges where they end up. Their requests are not in the history.
 *
 * A consumer leaves by half-closing, and reads on. So it sees every element that its node hands out.
 * If the cluster redelivers their keys, consumers also send the plain pops and the scripts that it holds,
 * and reset their connections.
 *
 * The clients of a *pool* behave like idle workers and their producers: they share a node, repeat one
 * command, and seldom push while nobody waits. So most of their pops travel right behind a push.
 */

import type { NodeId } from '../../../src/base/units.ts';
import { heldElements } from '../../../src/core/features/redelivery/draft-pops.ts';
import { isRedeliveryOff } from '../../../src/core/features/redelivery/held-keys.ts';
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { ElementCheck } from '../../check/elements.ts';
import { TAKE_DUE } from '../../check/reference/scripts/family.ts';
import { recur } from '../../run/recur.ts';
import { QUEUE_PREFIX } from '../../run/settings.ts';
import type { Scenario } from '../../scenarios/scenario.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import { Caller } from './caller.ts';
import { ProxiedWorker, QUEUE, SCHEDULE, Scheduler } from './job-clients.ts';

const QUEUE_EVENT = eventKind('queues');
/** Mean intervals between the steps of these clients. 0: the run has none. */
const INTERVALS_MS = [0, 30, 100, 250];
const POOL_INTERVAL_MS = 20;
const JOB_INTERVAL_MS = 40;
const ELEMENTS_MAX = 400;
const PRODUCERS = 2;
const CONSUMERS = 5;
const TAKEN_MAX = 2;
const SETTLING = { ms: 60_000, stepUs: 50_000 };

/** The first two may be in different groups. The first and the last are named like those of RQ and Sidekiq. */
const [A, B, MOVED, SORTED] = ['{qa}:queue:a', '{qb}', '{qa}moved', '{qz}:retry'] as const;
const KEYS = [A, B, MOVED, SORTED];
const POPS = [
  `BLPOP ${A} timeout`,
  `BRPOP ${B} ${A} timeout`,
  `BLMPOP timeout 2 ${A} ${B} RIGHT COUNT ${TAKEN_MAX}`,
  `BLMOVE ${A} ${MOVED} LEFT RIGHT timeout`,
  `BZPOPMIN ${SORTED} timeout`,
  `BZMPOP timeout 1 ${SORTED} MAX COUNT ${TAKEN_MAX}`,
];
const PLAIN_POPS = [`RPOP ${A}`, `LPOP ${B} 2`, `LMPOP 1 ${A} LEFT`, `ZPOPMAX ${SORTED} 2`];
const JOB_POPS = [`LPOP ${A}`, `EVAL script 1 ${SORTED} +inf`];
/** No other workload flushes or swaps them. */
const DATABASES = [0, 3];
const TIMEOUTS = ['0', '0', '0.001', '0.05', '1'];

interface Consumer {
  readonly caller: Caller;
  readonly node: NodeId;
  isLeaving: boolean;
  isNamed: boolean;
  /** What its previous pop has taken, from which group, and when that was sent. */
  taken: { readonly ids: number[]; readonly group: number; readonly sentUs: number } | null;
  /** Its unanswered command, and its node when that was sent. */
  open: { readonly words: string[]; readonly state: NodeState | null } | null;
}

const elementsIn = (reply: RespReply): number[] =>
  /^e\d+$/.test(textOf(reply) ?? '')
    ? [Number(textOf(reply)!.slice(1))]
    : reply.items.flatMap(elementsIn);

const isUncertain = (reply: RespReply): boolean => textOf(reply)?.startsWith('UNCERTAIN') === true;

export class QueueClients {
  readonly check = new ElementCheck();
  readonly #scenario: Scenario;
  readonly #stream: Stream;
  readonly #redelivers: boolean;
  readonly #pops: readonly string[];
  readonly #database: number;
  readonly #isPool: boolean;
  /** Null in a pool, and without the default redelivery. */
  readonly #jobs: { readonly scheduler: Scheduler; readonly worker: ProxiedWorker } | null;
  /** The command that a pool's consumers repeat. */
  #usualPop: string | null = null;
  /** The node of a pool's clients. */
  #home: NodeId | undefined;
  readonly #selected = new WeakSet<Caller>();
  #names = 0;
  readonly #producers: (Caller | null)[] = new Array(PRODUCERS).fill(null);
  readonly #consumers: (Consumer | null)[] = new Array(CONSUMERS).fill(null);
  /** They have gone without a reply, and their nodes may still have to put something back. */
  #gone: Consumer[] = [];
  #isOver = false;

  /** A pool works beside other clients, in the database that those leave free. */
  constructor(scenario: Scenario, poolBeside?: QueueClients) {
    const { streams } = scenario.world;
    this.#scenario = scenario;
    this.#isPool = poolBeside !== undefined;
    this.#stream = streams.stream(this.#isPool ? 'queue-pool' : 'queues');
    this.#database = poolBeside
      ? DATABASES.find((it) => it !== poolBeside.#database)!
      : streams.stream('queue-database').pick(DATABASES);
    const { named, featureLevel } = scenario.knobs.settings;
    const hasPrefix = named.redeliverPrefixes.includes(QUEUE_PREFIX);
    const hasDefaults = !isRedeliveryOff(named.redeliverPrefixes, featureLevel);
    this.#redelivers = hasPrefix || hasDefaults;
    this.#pops = [...POPS, ...(hasPrefix ? PLAIN_POPS : []), ...(hasDefaults ? JOB_POPS : [])];
    const client = [scenario, streams.stream('job-clients'), this.#database] as const;
    this.#jobs =
      hasDefaults && !this.#isPool
        ? { scheduler: new Scheduler(...client), worker: new ProxiedWorker(...client) }
        : null;
  }

  start(meanMs = this.#drawInterval()): void {
    const stream = this.#stream;
    recur({ scheduler: this.#scenario.world.scheduler, kind: QUEUE_EVENT, stream, meanMs }, () => {
      if (this.#isOver || this.check.pushed >= ELEMENTS_MAX) return 'over';
      this.#settleGone();
      if (stream.permille(400)) this.#stepProducer(stream.below(PRODUCERS));
      this.#stepConsumer(stream.below(CONSUMERS));
      return 'again';
    });
    const jobs = this.#jobs;
    if (jobs === null) return;
    const { scheduler, streams } = this.#scenario.world;
    const steps = { kind: QUEUE_EVENT, stream: streams.stream('job-steps') };
    recur({ scheduler, ...steps, meanMs: JOB_INTERVAL_MS }, () => {
      if (this.#isOver) return 'over';
      jobs.scheduler.step();
      jobs.worker.step();
      return 'again';
    });
  }

  #drawInterval(): number {
    if (this.#isPool) return POOL_INTERVAL_MS;
    return this.#stream.pick(INTERVALS_MS.slice(Number(this.#redelivers)));
  }

  end(): void {
    this.#isOver = true;
  }

  /** Once the nodes work again, nobody waits beside an element, and all elements are somewhere. */
  finish(isLive: boolean): void {
    const scenario = this.#scenario;
    const consumers = this.#consumers.filter((it) => it !== null);
    for (const caller of this.#producers) caller?.disconnect();
    this.#jobs?.scheduler.end();
    this.#jobs?.worker.end(isLive);
    if (isLive && this.#contents() !== null) this.#judge(consumers);
    for (const { caller } of consumers) caller.disconnect();
    scenario.pass(1);
  }

  #judge(consumers: readonly Consumer[]): void {
    const scenario = this.#scenario;
    const served = consumers.filter((it) => it.open !== null && this.#hasNode(it));
    const isNobodyLeft = (): boolean => {
      const contents = this.#contents();
      const isBeside = ({ open, caller }: Consumer): boolean =>
        !caller.isOver &&
        (open?.words ?? []).some((key) => key !== MOVED && contents?.get(key)?.length);
      return contents !== null && !served.some(isBeside);
    };
    scenario.check(
      scenario.wait(isNobodyLeft, SETTLING),
      'a client waits beside an element',
      'delivery',
    );
    for (const consumer of served) this.#leave(consumer);
    scenario.wait(() => served.every(({ caller }) => caller.isOver), SETTLING);
    this.#gone.push(...consumers.filter(({ open }) => open !== null));
    // A full quota can keep an element from going back.
    const isSettled = scenario.wait(() => this.#settleGone() === 0, { ...SETTLING, ms: 10_000 });
    if (this.#redelivers) {
      const leaders = () =>
        scenario.groups.map((it) => scenario.replica(scenario.leader(it) ?? 0, it));
      const holdNothing = () =>
        leaders().every((it) => it !== null && heldElements(it.store) === 0);
      scenario.check(scenario.wait(holdNothing, SETTLING), 'a pop stays held', 'delivery');
    }
    if (isSettled) this.#count(this.check, KEYS);
    if (this.#jobs !== null) this.#count(this.#jobs.scheduler.check, [SCHEDULE, QUEUE]);
  }

  #count(check: ElementCheck, keys: readonly string[]): void {
    const contents = this.#contents(keys);
    if (contents === null) return;
    for (const id of [...contents.values()].flat()) check.find(id);
    check.finish();
  }

  /** Null: nothing was pushed, or the read has failed. */
  #contents(keys: readonly string[] = KEYS): Map<string, number[]> | null {
    if (this.check.pushed === 0) return null;
    const scenario = this.#scenario;
    const caller = new Caller(scenario, this.#stream.pick(scenario.reachable), 'queues');
    const contents = new Map<string, number[]>();
    scenario.wait(() => caller.isIdle || caller.isOver, { stepUs: 5_000 });
    for (const key of caller.isIdle ? keys : []) {
      this.#select(caller);
      caller.send(
        [key === SORTED || key === SCHEDULE ? 'ZRANGE' : 'LRANGE', key, '0', '-1'],
        (reply) => {
          if (reply.kind === '*') contents.set(key, elementsIn(reply));
        },
      );
    }
    scenario.wait(() => caller.isIdle || caller.isOver, { stepUs: 5_000 });
    caller.disconnect();
    return contents.size === keys.length ? contents : null;
  }

  /** Many clients join a consumer's node, because order and early pops concern the clients of one node. */
  #connect(): { caller: Caller; node: NodeId } {
    const { reachable } = this.#scenario;
    const shared = this.#sharedNode();
    const node = reachable.find((it) => it === shared) ?? this.#stream.pick(reachable);
    return { caller: new Caller(this.#scenario, node, 'queues'), node };
  }

  #sharedNode(): NodeId | undefined {
    const stream = this.#stream;
    if (!this.#isPool) return stream.permille(600) ? stream.pick(this.#consumers)?.node : undefined;
    if (this.#home === undefined || stream.permille(20))
      this.#home = stream.pick(this.#scenario.reachable);
    return stream.permille(900) ? this.#home : undefined;
  }

  /** Call it before a command. It selects the database once for each connection. */
  #select(caller: Caller): void {
    if (this.#database === 0 || this.#selected.has(caller)) return;
    this.#selected.add(caller);
    caller.send(['SELECT', `${this.#database}`], (reply) => {
      this.#scenario.check(reply.kind === '+', `SELECT replied ${textOf(reply)}`, 'availability');
    });
  }

  #stepProducer(at: number): void {
    const caller = this.#producers[at] ?? null;
    if (caller === null || caller.isOver) this.#producers[at] = this.#connect().caller;
    else if (caller.isOverdue || (caller.isIdle && this.#stream.permille(100))) caller.disconnect();
    else if (caller.isIdle) this.#push(caller);
  }

  #push(caller: Caller): void {
    const stream = this.#stream;
    const awaited = stream.pick(this.#consumers)?.open?.words ?? [];
    if (this.#isPool && awaited.length === 0 && stream.permille(950)) return;
    const key = [A, B, SORTED].find((it) => awaited.includes(it)) ?? stream.pick([A, A, B, SORTED]);
    const length = this.#isPool && stream.permille(700) ? 1 : stream.pick([1, 1, 3]);
    const ids = Array.from({ length }, () => this.check.push());
    const elements = ids.flatMap((id) => (key === SORTED ? [`${id}.5`, `e${id}`] : [`e${id}`]));
    this.#select(caller);
    caller.send([key === SORTED ? 'ZADD' : 'RPUSH', key, ...elements], (reply) => {
      if (isUncertain(reply)) return;
      for (const id of ids) this.check.settle(id, reply.kind === ':' ? 'acknowledged' : 'refused');
      if (this.check.pushed < ELEMENTS_MAX)
        this.#goOn(caller, this.#isPool ? 800 : 500, () => this.#push(caller));
    });
    // This makes some leave while their attempt is under way.
    const consumer = stream.pick(this.#consumers);
    const isLeaving = stream.permille(this.#isPool ? 80 : 400);
    if (!isLeaving || consumer?.open?.words.includes(key) !== true) return;
    this.#scenario.world.scheduler.after(stream.below(8_000), QUEUE_EVENT, 0, () =>
      this.#leave(consumer),
    );
  }

  /** With this chance, a client that has got its reply sends its next command at once, as those of real queues do. */
  #goOn(caller: Caller, permille: number, send: () => void): void {
    if (!this.#stream.permille(permille)) return;
    this.#scenario.world.scheduler.after(this.#stream.below(10_000), QUEUE_EVENT, 0, () => {
      if (!this.#isOver && caller.isIdle && !caller.isOver) send();
    });
  }

  #leave(consumer: Consumer): void {
    if (!consumer.isLeaving && !consumer.caller.isOver) consumer.caller.connection.halfClose();
    consumer.isLeaving = true;
  }

  #stepConsumer(at: number): void {
    const consumer = this.#consumers[at] ?? null;
    if (consumer === null || consumer.caller.isOver) {
      if (consumer?.open) this.#gone.push(consumer);
      const fresh = {
        ...this.#connect(),
        isLeaving: false,
        isNamed: false,
        taken: null,
        open: null,
      };
      this.#consumers[at] = fresh;
      this.#goOn(fresh.caller, 900, () => this.#pop(fresh));
    } else if (consumer.open !== null) {
      if (this.#isPool && this.#stream.permille(700)) return;
      if (this.#stream.permille(50)) this.#leave(consumer);
      else if (this.#redelivers && this.#stream.permille(60))
        consumer.caller.connection.close(true);
    } else if (consumer.caller.isIdle && !consumer.isLeaving) this.#pop(consumer);
  }

  #drawPop(): string {
    const stream = this.#stream;
    const draw = (pops: readonly string[]) =>
      stream.pick(pops).replace('timeout', stream.pick(TIMEOUTS));
    if (!this.#isPool || stream.permille(100)) return draw(this.#pops);
    if (this.#usualPop === null || stream.permille(30)) this.#usualPop = draw(POPS);
    return this.#usualPop;
  }

  #pop(consumer: Consumer): void {
    const stream = this.#stream;
    const sentUs = this.#scenario.nowUs();
    const words = this.#drawPop().split(' ');
    if (words[0] === 'EVAL') words[1] = TAKE_DUE.source;
    const state = this.#scenario.cluster.node(consumer.node)?.state ?? null;
    consumer.open = { words, state };
    // With one name, a node could learn that these clients always close with a reset, and trust no reset.
    const library = ['CLIENT', 'SETINFO', 'LIB-NAME', `consumer-${++this.#names}`];
    if (this.#redelivers && !consumer.isNamed) consumer.caller.send(library);
    consumer.isNamed = true;
    this.#select(consumer.caller);
    if (stream.permille(100)) consumer.caller.send(['HELLO', '3']);
    consumer.caller.send(words, (reply) => {
      consumer.open = null;
      this.#goOn(consumer.caller, 900, () => consumer.isLeaving || this.#pop(consumer));
      if (words[0] === 'BLMOVE') return;
      if (this.#redelivers) this.#noteTaken(consumer, { words, sentUs }, reply);
      if (!this.#redelivers && isUncertain(reply)) this.check.mayLose += TAKEN_MAX;
      this.#scenario.cluster.probes.sometimes('element-awaited', elementsIn(reply).length > 0);
      for (const id of elementsIn(reply)) this.check.find(id);
    });
  }

  /**
   * What a pop has taken may come again, unless the connection's next pop in that group has confirmed it
   * before the leader could take it for overdue.
   */
  #noteTaken(
    consumer: Consumer,
    sent: { words: string[]; sentUs: number },
    reply: RespReply,
  ): void {
    const scenario = this.#scenario;
    const [ids, earlier] = [elementsIn(reply), consumer.taken];
    consumer.taken = null;
    if (ids.length === 0) return;
    scenario.cluster.probes.sometimes('held-element-taken', true);
    const named = reply.items.length > 0 ? textOf(reply.items[0]!) : null;
    const key = [named, ...sent.words].find((it) => it?.startsWith(QUEUE_PREFIX));
    const group = scenario.groupOf(key!);
    // A script's job is confirmed only after the next write, and not by it.
    if (sent.words[0] !== 'EVAL') consumer.taken = { ids, group, sentUs: sent.sentUs };
    for (const id of ids) this.check.allowRepeats(id, 1);
    if (!this.#redelivers || earlier?.group !== group) return;
    const isInTime = scenario.nowUs() - earlier.sentUs < 400 * scenario.knobs.redeliverMs;
    for (const id of isInTime ? earlier.ids : []) this.check.allowRepeats(id, -1);
  }

  /** Whether the process that got its command still serves. */
  #hasNode({ node, open }: Consumer): boolean {
    const state = this.#scenario.cluster.node(node)?.state;
    const isSame = state === open!.state && state?.phase === 'serving';
    return isSame && this.#scenario.reachable.includes(node);
  }

  /** Counts the excuses of those whose nodes are done with them. Returns how many are left. */
  #settleGone(): number {
    this.#gone = this.#gone.filter((consumer) => {
      const { caller, open } = consumer;
      if (open === null || open.words[0] === 'BLMOVE') return false;
      const hasNode = this.#hasNode(consumer);
      if (hasNode && open.state!.waiters.mayHoldElements) return true;
      if (this.#redelivers) return false;
      const mayBeHidden = open.state?.groups.some(({ install }) => install.lastIndex > 0) === true;
      if (mayBeHidden) this.check.mayRepeat += TAKEN_MAX;
      const { closedFor } = caller.connection;
      if (mayBeHidden || !hasNode || closedFor !== 'closed') this.check.mayLose += TAKEN_MAX;
      return false;
    });
    return this.#gone.length;
  }
}
