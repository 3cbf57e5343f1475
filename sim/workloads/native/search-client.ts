/**
 * A client that sends searches and aggregations to any node, alone or after writes in the same CALL.
 *
 * transaction-results.ts compares each reply with the reference's scan of the keys. Those keys and their
 * indexes also change through entries/search-indexes.ts and other workloads. The client retries nothing.
 */
import { SINCE } from '../../../src/core/capabilities.ts';
import { encodeCommandList } from '../../../src/core/commands/payload.ts';
import { newRequestView } from '../../../src/core/protocol/client.ts';
import { REQUEST } from '../../../src/core/protocol/wire.ts';
import { mayWrite } from '../../check/reference/command-list.ts';
import { textIn } from '../../check/reference/commands.ts';
import type { Scenario } from '../../scenarios/scenario.ts';
import type { Stream } from '../../world/streams.ts';
import { drawSearchCall, SEARCH_TAG } from '../draws/random-searches.ts';
import { checkRefusalOf } from '../replies/checked-keys.ts';
import { type Attempt, Pipeline } from './pipeline.ts';

const INTERVALS_MS = [40, 100];
const NEEDS = { level: SINCE.search, hasSeveralGroups: false };

export class SearchClient {
  readonly #scenario: Scenario;
  readonly #name: string;
  readonly #stream: Stream;
  readonly #pipeline: Pipeline;
  #count = 0;

  constructor(scenario: Scenario, name: string) {
    const { cluster, reachable: nodes } = scenario;
    this.#scenario = scenario;
    this.#name = name;
    this.#stream = cluster.world.streams.stream(`searches:${name}`);
    const options = { name, cluster, nodes, mayFlush: false };
    this.#pipeline = new Pipeline(options, this.#stream, () => this.#next());
  }

  start(): void {
    this.#pipeline.start(this.#stream.pick(INTERVALS_MS));
  }

  end(): void {
    this.#pipeline.end();
  }

  #next(): Attempt {
    const { cluster } = this.#scenario;
    const commands = drawSearchCall(this.#stream);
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
        this.#noteProbes(answer.value!);
      },
      refused: (refusal, answer) => {
        checkRefusalOf(NEEDS, refusal, cluster);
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
