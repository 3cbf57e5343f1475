/**
 * A client that sends random CALLs to any node: several commands, databases and conditions.
 *
 * 1. It shares its keys with transaction-client.ts. transaction-results.ts checks each reply.
 * 2. Most calls use its session, and it retries those that write.
 * 3. It acknowledges results late, so that they pile up in the store.
 * 4. Now and then it sends a lone INDEX command or change of the libraries, which goes to every group.
 */
import { asciiBytes } from '../../../src/base/text.ts';
import { newRequestView, type RequestView } from '../../../src/core/protocol/client.ts';
import { REQUEST } from '../../../src/core/protocol/wire.ts';
import { STATUS } from '../../../src/core/types.ts';
import type { TransactionResults } from '../../check/invariants/transaction-results.ts';
import { violate } from '../../check/online/violate.ts';
import type { Answer } from '../../check/reference/answer.ts';
import { textIn } from '../../check/reference/commands.ts';
import type { Stream } from '../../world/streams.ts';
import { BLOOM_CALLS } from '../draws/calls/bloom.ts';
import { COMBINED_CALLS } from '../draws/calls/combined.ts';
import { FIELD_CALLS } from '../draws/calls/hashes.ts';
import { TYPE_CALLS } from '../draws/calls/index.ts';
import { JSON_CALLS } from '../draws/calls/json.ts';
import { noteTokens } from '../draws/calls/leases.ts';
import {
  type DrawnCall,
  drawCall,
  encodeCall,
  type Favourite,
  GROWING_CALLS,
  INDEXED,
  nameOf,
  RANGE_CALLS,
} from '../draws/random-calls.ts';
import { drawLibraryChange, NO_SCRIPTS, scriptMixOf } from '../draws/random-scripts.ts';
import { CheckedKeys, checkRefusalOf, drawDatabase } from '../replies/checked-keys.ts';
import { checkRefusal } from '../replies/reply-checks.ts';
import { ClientSession } from './client-session.ts';
import { type Attempt, type ClientOptions, Pipeline, type Refusal } from './pipeline.ts';
import { Retries } from './retries.ts';

const SESSION_PERMILLE = 800;
const INDEX_PERMILLE = 60;
const LIBRARY_PERMILLE = 80;
const ACKNOWLEDGING_PERMILLE = 100;
/** In some runs it sends often, and mostly to large collections, so that their trees grow and split. */
const GROWING_PERMILLE = 400;
const GROWING_MS = 50;
const BUSY_FAVOURITES: readonly (Favourite | null)[] = [
  BLOOM_CALLS,
  RANGE_CALLS,
  FIELD_CALLS,
  COMBINED_CALLS,
  JSON_CALLS,
];
const FAVOURITES = [...BUSY_FAVOURITES, ...BUSY_FAVOURITES, ...TYPE_CALLS, null];

interface Call {
  readonly drawn: DrawnCall;
  readonly view: RequestView;
  readonly payload: string;
  readonly results: TransactionResults;
  readonly hasSeveralGroups: boolean;
  /** Its place in the session. 0: it is not retried. */
  readonly sequence: number;
  tries: number;
  /** Whether an earlier attempt may have run. */
  isUncertain: boolean;
}

export class CallClient {
  /** Calls that the store has answered. */
  served = 0;
  readonly #options: ClientOptions;
  readonly #stream: Stream;
  readonly #keys: CheckedKeys;
  readonly #pipeline: Pipeline;
  readonly #session = new ClientSession(false);
  readonly #retries = new Retries<Call>();
  readonly #due: Call[] = [];
  /** The calls that it may still retry, oldest first. */
  readonly #open = new Set<Call>();
  readonly #revisions = new Map<string, number>();
  readonly #favourite: Favourite | null;
  readonly #isGrowing: boolean;
  /** It reads ranges, and starts with an index that covers them all. */
  #wantsIndex: boolean;

  constructor(options: ClientOptions) {
    const { name, cluster } = options;
    this.#options = options;
    this.#stream = cluster.world.streams.stream(`calls:${name}`);
    this.#isGrowing = this.#stream.permille(GROWING_PERMILLE);
    this.#favourite = this.#stream.pick(this.#isGrowing ? GROWING_CALLS : FAVOURITES);
    this.#wantsIndex = this.#favourite === RANGE_CALLS;
    this.#keys = new CheckedKeys(name, cluster, this.#stream);
    this.#pipeline = new Pipeline(options, this.#stream, () => this.#next());
  }

  /** Sends about every `meanMs`. 0: never. */
  start(meanMs: number): void {
    const isBusy = this.#isGrowing || BUSY_FAVOURITES.includes(this.#favourite);
    this.#pipeline.start(isBusy ? Math.min(GROWING_MS, meanMs) : meanMs);
  }

  end(): void {
    this.#pipeline.end();
  }

  /** Whether the session is this client's, or may be the one that it is opening. */
  mayOwn(id: number): boolean {
    return this.#session.mayBe(id);
  }

  #next(): Attempt {
    if (this.#session.id === 0 && !this.#session.isOpening) return this.#opening();
    if (this.#wantsIndex) return this.#indexing(['ADD', ''], 0);
    const stream = this.#stream;
    if (stream.permille(INDEX_PERMILLE)) {
      const change = [stream.pick(['ADD', 'ADD', 'REMOVE']), stream.pick(INDEXED)];
      return this.#indexing(change, drawDatabase(stream));
    }
    const { settings } = this.#options.cluster.config.node;
    const hasFunctions = scriptMixOf(settings) !== NO_SCRIPTS;
    if (hasFunctions && stream.permille(LIBRARY_PERMILLE)) return this.#changingLibraries();
    if (this.#due.length === 0) this.#due.push(...this.#retries.take());
    const call = this.#due.shift() ?? this.#draw();
    if (call.sequence > 0 && (call.tries > 0 || this.#stream.permille(ACKNOWLEDGING_PERMILLE))) {
      const oldest = [...this.#open].find(({ view }) => view.session === call.view.session)!;
      call.view.lowestUnacknowledged = oldest.sequence;
    }
    return {
      view: call.view,
      answered: (answer) => this.#answered(call, answer),
      refused: (refusal, answer) => this.#refused(call, refusal, answer),
      lost: () => this.#failed(call, 'UNCERTAIN', true),
    };
  }

  #opening(): Attempt {
    const opened = (id: number): void => {
      this.#session.answered(REQUEST.OPEN_SESSION, id !== 0, id);
    };
    return {
      view: this.#session.open(),
      answered: ({ revision }) => opened(revision),
      refused: ({ code, outcome }) => {
        checkRefusal(code, outcome);
        opened(0);
      },
      lost: () => opened(0),
    };
  }

  /** The reference learns its effect from the log. */
  #indexing(change: readonly string[], database: number): Attempt {
    const commands = [{ database, protocol: 2, words: ['INDEX', ...change] } as const];
    const value = encodeCall({ commands, conditions: [] });
    return {
      view: { ...newRequestView(), command: REQUEST.CALL, value },
      answered: ({ value }) => {
        this.#wantsIndex = false;
        if (!/^(\+OK|:[01])\r\n$/.test(value!)) violate('client-oracle', `INDEX replied ${value}`);
      },
      refused: (refusal) => checkRefusalOf(false, refusal, this.#options.cluster),
      lost: () => {},
    };
  }

  #changingLibraries(): Attempt {
    const commands = [
      { database: 0, protocol: 2, words: drawLibraryChange(this.#stream) } as const,
    ];
    const value = encodeCall({ commands, conditions: [] });
    return {
      view: { ...newRequestView(), command: REQUEST.CALL, value },
      answered: ({ value }) => {
        const isOneReply = /^(\+OK|\$4\r\n(main|side)|-ERR .*)\r\n$/.test(value!);
        if (!isOneReply) violate('client-oracle', `FUNCTION replied ${value}`);
      },
      refused: (refusal) => checkRefusalOf(false, refusal, this.#options.cluster),
      lost: () => {},
    };
  }

  #draw(): Call {
    const { cluster, mayFlush } = this.#options;
    const stream = this.#stream;
    const prefix = this.#keys.drawPrefix();
    const isWrite = stream.permille(700);
    const wall = cluster.known()[0]?.wall ?? 0;
    const isOneGroup = !this.#keys.ring.isSplit;
    const setting = {
      prefix,
      wall,
      revisions: this.#revisions,
      mayFlush,
      isOneGroup,
      favourite: this.#favourite,
      isGrowing: this.#isGrowing,
      scripts: scriptMixOf(cluster.config.node.settings),
    };
    const drawn = drawCall(stream, setting, isWrite);
    if (this.#keys.ring.homeGroup !== null) keepPatternsIn(prefix, drawn.commands);
    const name = this.#keys.drawUnique(prefix);
    const group = this.#keys.groupOf(asciiBytes(prefix));
    const hasSeveralGroups =
      this.#keys.groupOf(asciiBytes(name)) !== group ||
      (!isOneGroup && drawn.commands.some(({ words }) => `${words}`.startsWith('SCRIPT,FLUSH')));
    // The drawn commands may name no key, as a script that declares none.
    for (const key of hasSeveralGroups ? [prefix, name] : [name])
      drawn.commands.push({ database: 0, protocol: 2, words: ['GET', key] });
    const view = { ...newRequestView(), command: REQUEST.CALL, value: encodeCall(drawn) };
    const payload = textIn(view.value, 0, view.value.length);
    const results = cluster.transactionResults(group);
    results.sent(payload, { name, isWrite, database: null });
    const hasSession = this.#session.id !== 0;
    const place = hasSession && stream.permille(SESSION_PERMILLE) ? this.#session.use(view) : 0;
    const sequence = isWrite ? place : 0;
    const state = { sequence, tries: 0, isUncertain: false };
    const call = { drawn, view, payload, results, hasSeveralGroups, ...state };
    if (sequence > 0) this.#open.add(call);
    return call;
  }

  #answered(call: Call, answer: Answer): void {
    if (call.hasSeveralGroups) violate('client-oracle', 'a call spans several groups');
    this.#open.delete(call);
    call.results.replied(call.payload, answer);
    this.served++;
    this.#options.cluster.probes.sometimes('call-retried', call.isUncertain);
    const { conditions, commands } = call.drawn;
    const { probes } = this.#options.cluster;
    probes.sometimes('script-missing', answer.value!.includes('-NOSCRIPT'));
    probes.sometimes('script-across-groups', answer.value!.includes('a non local key'));
    probes.sometimes('function-called', answer.value!.includes('@user_function'));
    probes.sometimes('range-read', /keys\r\n\*[1-9]/.test(answer.value!));
    const isAdding = commands.some(({ words }) => /^(HSET|[LR]PUSH|[SZX]ADD)$/.test(words[0]!));
    probes.sometimes('collection-written', isAdding && answer.status === STATUS.VALUE);
    probes.sometimes('guard-failed', answer.value!.includes('-NOLEASE Not run'));
    noteTokens(this.#revisions, call.drawn, answer);
    if (answer.status === STATUS.CONDITION_FAILED) {
      const { database, key } = conditions[answer.value!.charCodeAt(3)]!;
      this.#revisions.set(nameOf(database, key), answer.revision);
    } else if (answer.revision > 0) {
      // A guess, so that conditions often hold.
      const { database, words } = commands[0]!;
      this.#revisions.set(nameOf(database, words[1] ?? ''), answer.revision);
    }
  }

  #refused(call: Call, refusal: Refusal, answer: Answer | null): void {
    checkRefusalOf(call.hasSeveralGroups, refusal, this.#options.cluster);
    this.#options.cluster.probes.sometimes('script-stopped', refusal.code === 'SCRIPT_WORK_LIMIT');
    if (refusal.code === 'SESSION_EXPIRED') this.#session.expired(call.view.session);
    if (answer === null) this.#failed(call, refusal.code, refusal.outcome !== 'not-applied');
    else {
      this.#open.delete(call);
      call.results.replied(call.payload, answer);
    }
  }

  #failed(call: Call, code: string, mayHaveRun: boolean): void {
    call.isUncertain ||= mayHaveRun;
    if (this.#retries.keep(call, this.#session.id, code)) return;
    this.#open.delete(call);
    if (call.isUncertain) call.results.abandoned(call.payload);
    else call.results.replied(call.payload, 'refused');
  }
}

/** A pattern of SORT without the call's prefix names keys of the home group, so the node would refuse the call. */
function keepPatternsIn(prefix: string, commands: Call['drawn']['commands']): void {
  for (const [at, command] of commands.entries()) {
    if (!command.words[0]!.toUpperCase().startsWith('SORT')) continue;
    const words = command.words.map((word) => (word === 'W*' ? `${prefix}${word}` : word));
    commands[at] = { ...command, words };
  }
}
