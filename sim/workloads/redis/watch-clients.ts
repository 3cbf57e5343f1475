/**
 * Watchers of the other clients' keys. They move from node to node with their cursors, and now and
 * then stop reading. check/watches.ts judges what arrives.
 */
import type { NodeId } from '../../../src/base/units.ts';
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import {
  type WatchNews,
  WatchReader,
  watchIdOf,
  watchWords,
} from '../../../src/core/protocol/resp/watch-pushes.ts';
import { ringOf } from '../../../src/core/router/ring.ts';
import { violate } from '../../check/online/violate.ts';
import { revisionsOf, WatchCheck } from '../../check/watches.ts';
import { recur } from '../../run/recur.ts';
import type { Scenario } from '../../scenarios/scenario.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import { Caller } from './caller.ts';

const WATCH_EVENT = eventKind('watch');
/** Mean intervals between the steps of these clients. 0: the run has none. */
const INTERVALS_MS = [0, 60, 150, 150];
const CLIENTS = 3;
const RESUMED = /^(UNAVAILABLE|NO_LEADER)$/;

/** Each client has the first, so that they share batches, and one more. */
const SCOPES = [
  { database: 0, name: '', isPrefix: true, hasValues: true },
  { database: 0, name: 'k', isPrefix: true, hasValues: false },
  { database: 0, name: 'k1', isPrefix: true, hasValues: true },
  { database: 0, name: 'k1', isPrefix: false, hasValues: true },
  { database: 0, name: '{', isPrefix: true, hasValues: true },
  { database: 1, name: '', isPrefix: true, hasValues: true },
];

interface Watch {
  readonly check: WatchCheck;
  /** Null: it does not run on the client's connection. */
  running: {
    readonly reader: WatchReader;
    /** What was committed when WATCH was sent, and then each SYNC that is open. */
    readonly asked: (readonly number[])[];
  } | null;
}

interface Client {
  caller: Caller | null;
  node: NodeId;
  isReading: boolean;
  /** Their places are their ids. */
  readonly watches: readonly Watch[];
}

export class WatchClients {
  /** Revisions that have arrived, and ends by their codes. */
  changes = 0;
  readonly ends = new Map<string, number>();
  readonly #scenario: Scenario;
  readonly #stream: Stream;
  #clients: Client[] = [];
  #isOver = false;

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
    this.#stream = scenario.world.streams.stream('watches');
  }

  start(meanMs = this.#stream.pick(INTERVALS_MS)): void {
    const { world, groups, cluster, reachable } = this.#scenario;
    const stream = this.#stream;
    const journals = groups.map((group) => cluster.journal(group));
    const ring = ringOf(cluster.config.node.settings);
    this.#clients = Array.from({ length: CLIENTS }, () => ({
      caller: null,
      node: reachable[0]!,
      isReading: true,
      watches: [SCOPES[0]!, stream.pick(SCOPES)].map((scope) => ({
        check: new WatchCheck(journals, scope, ring),
        running: null,
      })),
    }));
    recur({ scheduler: world.scheduler, kind: WATCH_EVENT, stream, meanMs }, () => {
      if (this.#isOver) return 'over';
      this.#step(stream.pick(this.#clients));
      return 'again';
    });
  }

  end(): void {
    this.#isOver = true;
    for (const { caller } of this.#clients)
      if (caller?.isOver === false) caller.connection.read(true);
  }

  /** Once the nodes work again, each of their watchers catches up or is ended. */
  finish(isLive: boolean): void {
    const scenario = this.#scenario;
    const awaited = this.#clients
      .filter(({ caller, node }) => caller?.isOver === false && scenario.reachable.includes(node))
      // Progress alone can be more than a slow reader takes.
      .filter(({ caller }) => isLive && !caller!.connection.isSlowReader());
    for (const client of awaited) for (const id of client.watches.keys()) this.#sync(client, id);
    const isServed = ({ caller, watches }: Client): boolean =>
      caller!.isOver || watches.every(({ running }) => (running?.asked.length ?? 0) === 0);
    const isDone = scenario.wait(() => awaited.every(isServed), { stepUs: 50_000 });
    scenario.check(isDone, 'a watcher neither catches up nor is ended', 'watch');
    for (const { caller } of this.#clients) caller?.disconnect();
  }

  #step(client: Client): void {
    const stream = this.#stream;
    const { caller, watches } = client;
    if (caller === null || caller.isOver) this.#connect(client);
    else if (caller.isOverdue || stream.permille(40)) caller.disconnect();
    else if (stream.permille(client.isReading ? 100 : 400)) {
      client.isReading = !client.isReading;
      caller.connection.read(client.isReading);
    } else if (caller.isIdle) {
      const id = stream.below(watches.length);
      const stopped = watches.findIndex(({ running }) => running === null);
      if (stopped >= 0) this.#watch(client, stopped);
      else if (stream.permille(200)) this.#sync(client, id);
      else if (stream.permille(50)) this.#unwatch(client, id);
    }
  }

  #connect(client: Client): void {
    client.node = this.#stream.pick(this.#scenario.reachable);
    client.caller = new Caller(this.#scenario, client.node, 'watch');
    client.caller.onPush = (reply) => this.#takePush(client, reply);
    client.isReading = true;
    for (const watch of client.watches) watch.running = null;
  }

  #watch({ caller, watches }: Client, id: number): void {
    const watch = watches[id]!;
    const { scope, cursor } = watch.check;
    const asked = [watch.check.committed()];
    const begin = (reply: RespReply): void => {
      if (reply.kind === '+') watch.running = { reader: new WatchReader(), asked };
      else if (!/^(LOADING|CLUSTERDOWN|REFUSED|TRYAGAIN) /.test(textOf(reply)!)) {
        violate('watch', `a watch is refused: ${textOf(reply)}`);
      }
    };
    caller!.send(['HELLO', '3']);
    caller!.send(['SELECT', `${scope.database}`], ({ kind }) => {
      if (kind !== '+') return;
      caller!.send(watchWords(`${id}`, { ...scope, after: cursor }) as string[], begin);
    });
  }

  #sync({ caller, watches }: Client, id: number): void {
    const { check, running } = watches[id]!;
    if (running === null) return;
    running.asked.push(check.committed());
    caller!.send(['CHANGES', 'SYNC', `${id}`]);
  }

  #unwatch({ caller, watches }: Client, id: number): void {
    caller!.send(['CHANGES', 'UNWATCH', `${id}`], () => {
      watches[id]!.running = null;
    });
  }

  /** False: the reply is no push. */
  #takePush(client: Client, reply: RespReply): boolean {
    const id = watchIdOf(reply);
    if (id === null) return false;
    const watch = client.watches[Number(id)];
    if (watch?.running == null) violate('watch', `a push for watch ${id} is unasked`);
    for (const news of watch.running.reader.read(reply)) this.#take(watch, news);
    return true;
  }

  #take(watch: Watch, news: WatchNews): void {
    const { check } = watch;
    const { asked } = watch.running!;
    if (news.kind === 'start' || news.kind === 'synced') {
      check[news.kind](news.cursor, asked.shift() ?? violate('watch', `${news.kind} is unasked`));
    } else if (news.kind === 'progress') check.progress(news.cursor);
    else if (news.kind === 'change') {
      this.changes++;
      this.#scenario.cluster.probes.sometimes('change-watched', true);
      check.change(news);
    } else if (news.kind === 'end') {
      watch.running = null;
      this.ends.set(news.code, (this.ends.get(news.code) ?? 0) + 1);
      if (news.code === 'COMPACTED') this.#startOver(check, news.detail);
      else if (!RESUMED.test(news.code)) violate('watch', `a watch ends with ${news.detail}`);
    }
  }

  /** The message ends with the oldest cursor that the history held. */
  #startOver(check: WatchCheck, detail: string): void {
    const floors = revisionsOf(detail.split(' ').at(-1)!);
    const own = check.cursor === null ? null : revisionsOf(check.cursor);
    if (own === null || floors.every((floor, group) => floor <= own[group]!)) {
      violate('watch', `a watcher at ${check.cursor} is told that ${detail}`);
    }
    check.cursor = null;
  }
}
