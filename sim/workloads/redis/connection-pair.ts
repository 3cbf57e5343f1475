/**
 * Two Redis connections that share keys which nobody else writes, and take turns. So
 * check/connection-model.ts predicts every reply, and check/connection-order.ts the order in the log.
 *
 * availability: until the first fault, no request fails for want of a leader, and no connection is closed.
 * After an unknown outcome the pair is lost, and its keys are never used again.
 */
import { latin1 } from '../../../src/core/commands/arguments.ts';
import { ConnectionModel, ModelKeys } from '../../check/connection-model.ts';
import { ConnectionOrder } from '../../check/connection-order.ts';
import { violate } from '../../check/online/violate.ts';
import type { Scenario } from '../../scenarios/scenario.ts';
import type { Stream } from '../../world/streams.ts';
import { Caller } from './caller.ts';

export type Words = readonly string[];

const SERVED_MIN = 50;
/** After these errors the request has not run. */
const REFUSAL = /^-(LOADING|CLUSTERDOWN|TRYAGAIN|REFUSED|OOM|MISCONF) /;

/** The errors of a cluster that is out of order. */
const OUTAGE = /^-(LOADING|CLUSTERDOWN|TRYAGAIN|UNCERTAIN) /;

export interface Side {
  readonly caller: Caller;
  readonly model: ConnectionModel;
}

export class ConnectionPair {
  /** All its keys start with this hash tag, except for some that blocking commands wait for. */
  readonly prefix: string;
  readonly order: ConnectionOrder;
  readonly keys: ModelKeys;
  readonly rival: Side;
  readonly main: Side;
  served = 0;
  #isInDoubt = false;
  readonly #scenario: Scenario;
  readonly #stream: Stream;

  /** The group of `prefix` must have formed. */
  constructor(scenario: Scenario, stream: Stream, prefix: string) {
    const group = scenario.groupOf(prefix);
    this.#scenario = scenario;
    this.#stream = stream;
    this.prefix = prefix;
    this.order = new ConnectionOrder(scenario.cluster.journal(group), prefix);
    this.keys = new ModelKeys(scenario.cluster.reference(group)!.settings);
    this.main = this.connect('client A');
    this.rival = this.connect('client B');
  }

  connect(name: string): Side {
    const node = this.#stream.pick(this.#scenario.reachable);
    const caller = new Caller(this.#scenario, node, 'pair');
    return { caller, model: new ConnectionModel(`${name} at node ${node}`, this.keys) };
  }

  get isLost(): boolean {
    return this.#isInDoubt || this.isCutOff;
  }

  get isCutOff(): boolean {
    const isGone = ({ caller }: Side): boolean => caller.isOver || caller.isOverdue;
    return isGone(this.main) || isGone(this.rival);
  }

  get isIdle(): boolean {
    return this.main.caller.isIdle && this.rival.caller.isIdle;
  }

  /** Fails unless something explains the outage. A cluster that has yet to serve this pair may still be forming. */
  checkCause(what: string): void {
    const { config, world } = this.#scenario.cluster;
    if (this.served < SERVED_MIN || config.dense?.isCalm !== true) return;
    if (Object.keys(world.faults.summary()).length > 0) return;
    violate('availability', `${what}, although the cluster has had no fault`);
  }

  disconnect(): void {
    this.main.caller.disconnect();
    this.rival.caller.disconnect();
  }

  /** Sends the commands in one piece, and judges their replies. */
  send(side: Side, commands: readonly Words[]): void {
    side.caller.sendAll(commands, (words, { bytes }) => this.judge(side, words, latin1(bytes)));
  }

  judge({ model }: Side, words: Words, reply: string): void {
    if (!this.isServed(reply, model.isInTransaction || words[0] === 'WATCH')) return;
    this.served++;
    model.answered(words, reply);
  }

  /** Whether the reply shows a request that has run. Unless `isVital`, the pair goes on after a refusal. */
  isServed(reply: string, isVital = true): boolean {
    if (OUTAGE.test(reply)) this.checkCause(`a request gets ${reply.trimEnd()}`);
    const isRefused = REFUSAL.test(reply);
    this.#isInDoubt ||= reply.startsWith('-UNCERTAIN ') || (isRefused && isVital);
    return !this.#isInDoubt && !isRefused;
  }
}
