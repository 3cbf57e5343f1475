/**
 * A client that sends searches and aggregations to any node, alone or after writes in the same CALL.
 *
 * transaction-results.ts compares each reply with the reference's scan of the keys. Those keys and their
 * indexes also change through entries/search-indexes.ts and other workloads. The client retries nothing.
 */
import type { NodeId } from '../../../src/base/units.ts';
import { encodeCommand } from '../../../src/core/command.ts';
import { encodeCommandList } from '../../../src/core/commands/payload.ts';
import { searchOf } from '../../../src/core/features/search/index/search-indexes.ts';
import { newRequestView } from '../../../src/core/protocol/client.ts';
import { REQUEST } from '../../../src/core/protocol/wire.ts';
import { OPERATION } from '../../../src/core/types.ts';
import { mayWrite } from '../../check/reference/command-list.ts';
import { textIn } from '../../check/reference/commands.ts';
import { recur } from '../../run/recur.ts';
import type { Scenario } from '../../scenarios/scenario.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import {
  CREATIONS,
  drawDocuments,
  drawLoneQuery,
  drawSearchCall,
  SEARCH_TAG,
} from '../draws/random-searches.ts';
import { proposeDrawn } from '../entries/leader-proposals.ts';
import { checkRefusalOf } from '../replies/checked-keys.ts';
import { type Attempt, Pipeline } from './pipeline.ts';

const SEARCH_EVENT = eventKind('search-client');
const INTERVAL_MS = 80;
const READING_MS = 5;
const PAUSE_MS = 250;
/** It counts only answered calls. */
const CALLS_MAX = 60;
const FINAL_CALLS = 8;
const FINAL_MS_MAX = 5_000;
const FINAL_STEP_US = 500;
/** With a larger budget for a turn, these searches end in their first slice. */
const SLICED_WORK_MAX = 100_000;
const RACE = { SEARCHES: 8, QUICK_TURN_US: 30, SLOW_TURN_US: 3_000, WAIT_MS: 500 } as const;

export class SearchClient {
  readonly #scenario: Scenario;
  readonly #name: string;
  readonly #stream: Stream;
  #pipeline: Pipeline | null = null;
  #haste = 1;
  #count = 0;
  #served = 0;
  #lacksIndex = true;
  #isRefused = false;
  #isOver = false;
  #onlyReads = false;

  /** `name` ends with a digit of its own. */
  constructor(scenario: Scenario, name: string) {
    this.#scenario = scenario;
    this.#name = name;
    this.#stream = scenario.world.streams.stream(`searches:${name}`);
  }

  /** After a refusal it pauses, so that an outage does not use up its requests. `haste` multiplies their rate and their number. */
  start(haste = 1): void {
    this.#haste = haste;
    const { scheduler } = this.#scenario.world;
    recur({ scheduler, kind: SEARCH_EVENT, stream: this.#stream, meanMs: PAUSE_MS / haste }, () => {
      if (this.#isOver) return 'over';
      if (this.#served >= CALLS_MAX * haste) this.end();
      else if (this.#pipeline === null) this.#connect();
      else if (this.#isRefused) this.#disconnect();
      return 'again';
    });
  }

  /** For a scenario that writes by itself: it sends only lone queries, and often. */
  startReading(node: NodeId): void {
    this.#onlyReads = true;
    this.#connect([node]);
  }

  end(): void {
    this.#isOver = true;
    this.#disconnect();
  }

  /** Under some faults few calls are answered. So it also queries the indexes that the faults have left. */
  finish(isLive: boolean): void {
    if (!isLive) return;
    const scenario = this.#scenario;
    const wanted = this.#served + FINAL_CALLS;
    this.#connect();
    scenario.wait(() => this.#served >= wanted, { ms: FINAL_MS_MAX });
    this.#disconnect();
    if (scenario.cluster.config.node.turnWorkMax <= SLICED_WORK_MAX) this.#race();
    scenario.convergeReachable(FINAL_STEP_US, 'the nodes do not converge after the last searches');
  }

  /** A node ends a search long before a write commits. So this slows all nodes until a write has overtaken each search. */
  #race(): void {
    const scenario = this.#scenario;
    const { process } = scenario.world.config;
    const { turnCost } = process;
    const setTurn = (us: number): void => {
      process.turnCost = { min: us, spread: 0, max: us };
    };
    const documents = () => [1, 2, 3, 4, 5, 6].flatMap(() => drawDocuments(this.#stream));
    const raced = new Set<object>();
    const findRead = () => this.#keptReads().find((read) => !raced.has(read));
    this.#propose(CREATIONS.map((line) => line.split(' ')));
    this.#propose(documents());
    this.#onlyReads = true;
    this.#connect();
    for (let n = 0; n < RACE.SEARCHES; n++) {
      setTurn(RACE.QUICK_TURN_US);
      const limit = { ms: RACE.WAIT_MS, stepUs: RACE.QUICK_TURN_US };
      if (!scenario.wait(() => findRead() !== undefined, limit)) break;
      const read = findRead()!;
      raced.add(read);
      setTurn(RACE.SLOW_TURN_US);
      this.#propose(documents());
      const isOver = () => read.moment.keptBytes > 0 || !this.#keptReads().includes(read);
      scenario.wait(isOver, { ms: RACE.WAIT_MS });
    }
    process.turnCost = turnCost;
    const served = this.#served;
    scenario.wait(() => this.#served > served, { ms: FINAL_MS_MAX });
    this.#disconnect();
  }

  #keptReads() {
    const { cluster, reachable } = this.#scenario;
    const groups = reachable.flatMap((id) => cluster.node(id)?.state.groups ?? []);
    return groups.flatMap(({ store }) => searchOf(store).postponed.kept);
  }

  #propose(commands: readonly string[][]): void {
    const value = encodeCommandList(commands.map((words) => ({ words })));
    const command = encodeCommand({ operation: OPERATION.COMMANDS, value });
    proposeDrawn(this.#scenario.cluster, this.#scenario.groupOf(SEARCH_TAG), () => [command]);
  }

  #connect(nodes: readonly NodeId[] = this.#scenario.reachable): void {
    const { cluster } = this.#scenario;
    const options = { name: this.#name, cluster, nodes, mayFlush: false };
    this.#pipeline = new Pipeline(options, this.#stream, () => this.#next());
    this.#pipeline.start(this.#onlyReads ? READING_MS : INTERVAL_MS / this.#haste);
    this.#isRefused = false;
  }

  #disconnect(): void {
    this.#pipeline?.end();
    this.#pipeline = null;
  }

  #next(): Attempt {
    const { cluster } = this.#scenario;
    const commands = this.#onlyReads
      ? [{ words: drawLoneQuery(this.#stream), protocol: this.#stream.pick([2, 3] as const) }]
      : drawSearchCall(this.#stream, this.#lacksIndex);
    // This option changes no result, and makes the payload unique, also among several clients.
    commands.at(-1)!.words.push('TIMEOUT', `${++this.#count}${this.#name.at(-1)}`);
    const value = encodeCommandList(commands);
    const payload = textIn(value, 0, value.length);
    const results = cluster.transactionResults(this.#scenario.groupOf(SEARCH_TAG));
    const isWrite = commands.some(({ words }) => mayWrite(words));
    results.sent(payload, { name: `${this.#name}.${this.#count}`, isWrite, database: null });
    return {
      view: { ...newRequestView(), command: REQUEST.CALL, value },
      answered: (answer) => {
        results.replied(payload, answer);
        this.#served++;
        this.#lacksIndex = /No such index \{a\}(hashes|json)/.test(answer.value!);
        this.#noteProbes(answer.value!);
      },
      refused: (refusal, answer) => {
        this.#isRefused = true;
        checkRefusalOf(false, refusal, cluster);
        if (answer === null && refusal.outcome !== 'not-applied') results.abandoned(payload);
        else results.replied(payload, answer ?? 'refused');
      },
      lost: () => results.abandoned(payload),
    };
  }

  #noteProbes(replies: string): void {
    const { probes } = this.#scenario.cluster;
    probes.sometimes('hashes-found', replies.includes('doc:h'));
    probes.sometimes('documents-found', replies.includes('doc:j'));
    probes.sometimes('nearest-found', replies.includes('distance'));
    probes.sometimes('rows-aggregated', replies.includes('rows'));
  }
}
