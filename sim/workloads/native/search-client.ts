/**
 * A client that sends searches and aggregations to any node, alone or after writes in the same CALL.
 *
 * transaction-results.ts compares each reply with the reference's scan of the keys. Those keys and their
 * indexes also change through entries/search-indexes.ts and other workloads. The client retries nothing.
 */
import type { NodeId } from '../../../src/base/units.ts';
import { encodeCommandList } from '../../../src/core/commands/payload.ts';
import { newRequestView } from '../../../src/core/protocol/client.ts';
import { REQUEST } from '../../../src/core/protocol/wire.ts';
import { mayWrite } from '../../check/reference/command-list.ts';
import { textIn } from '../../check/reference/commands.ts';
import { hasConverged } from '../../run/liveness.ts';
import { recur } from '../../run/recur.ts';
import type { Scenario } from '../../scenarios/scenario.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import { drawSearchCall, SEARCH_TAG } from '../draws/random-searches.ts';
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

export class SearchClient {
  readonly #scenario: Scenario;
  readonly #name: string;
  readonly #stream: Stream;
  #pipeline: Pipeline | null = null;
  #count = 0;
  #served = 0;
  #lacksIndex = true;
  #isRefused = false;
  #isOver = false;
  #onlyReads = false;

  constructor(scenario: Scenario, name: string) {
    this.#scenario = scenario;
    this.#name = name;
    this.#stream = scenario.world.streams.stream(`searches:${name}`);
  }

  /** After a refusal it pauses, so that an outage does not use up its requests. */
  start(): void {
    const { scheduler } = this.#scenario.world;
    recur({ scheduler, kind: SEARCH_EVENT, stream: this.#stream, meanMs: PAUSE_MS }, () => {
      if (this.#isOver) return 'over';
      if (this.#served >= CALLS_MAX) this.end();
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
    scenario.until(() => hasConverged(scenario.cluster, scenario.reachable));
  }

  #connect(nodes: readonly NodeId[] = this.#scenario.reachable): void {
    const { cluster } = this.#scenario;
    const options = { name: this.#name, cluster, nodes, mayFlush: false };
    this.#pipeline = new Pipeline(options, this.#stream, () => this.#next());
    this.#pipeline.start(this.#onlyReads ? READING_MS : INTERVAL_MS);
    this.#isRefused = false;
  }

  #disconnect(): void {
    this.#pipeline?.end();
    this.#pipeline = null;
  }

  #next(): Attempt {
    const { cluster } = this.#scenario;
    const drawn = drawSearchCall(this.#stream, this.#lacksIndex);
    const commands = this.#onlyReads ? drawn.slice(-1) : drawn;
    // This option changes no result, and makes the payload unique.
    commands.at(-1)!.words.push('TIMEOUT', `${++this.#count}`);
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
