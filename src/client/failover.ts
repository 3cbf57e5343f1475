/**
 * When a tool asks the next node, when it begins again, and what it reports if no node serves.
 *
 * 1. An attempt that throws NodeFault passes the call to the next node. Any other error ends the call.
 * 2. A call that may have run is sent again only if it is repeatable. Otherwise it ends with UNCERTAIN.
 * 3. A round asks each node once, however long that takes, so a silent node cannot hide the others.
 * 4. If every node fails, the call reports the refusal that tells the most. Silence tells the least.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ErrorCode } from '../base/errors.ts';
import { CommandError } from './access.ts';
import { type Address, addressText } from './address.ts';

export const RETRY_PAUSE_MS = 200;

/**
 * How far a failed attempt came. `unsent`: the request did not reach a node. `unanswered`: it was
 * sent, and no node's answer came. `refused`: the node answered with an error.
 */
type Stage = 'unsent' | 'unanswered' | 'refused';

/** One node has failed, and another may succeed. */
export class NodeFault extends CommandError {
  readonly stage: Stage;
  readonly failedAt = performance.now();

  constructor(stage: Stage, code: ErrorCode, detail: string) {
    super(code, detail);
    this.stage = stage;
  }

  /** Returns the same fault with the node's address before its detail. */
  at(node: Address): NodeFault {
    return new NodeFault(this.stage, this.code, `${addressText(node)}: ${this.detail}`);
  }
}

/** The refusal with the highest rank is reported. */
export type Ranking = (code: ErrorCode) => number;

/** The node whose handshake failed may be the leader, to which all others refer. */
const rankByDefault: Ranking = (code) =>
  code === 'TLS_FAILED' ? 2 : Number(code !== 'UNAVAILABLE');

/** No node has served the call. The code and the detail follow rule 4. */
export class Unserved extends CommandError {
  readonly faults: readonly NodeFault[];
  /** Each node's address and why it failed, for a message. */
  readonly reasons: string;
  /** Whether any node has answered. */
  readonly wasRefused: boolean;

  constructor(faults: readonly NodeFault[], rankOf = rankByDefault) {
    const reasons = faults.map(({ detail }) => detail).join('; ');
    const refusals = faults.filter(({ stage }) => stage === 'refused');
    const [best] = refusals.sort((left, right) => rankOf(right.code) - rankOf(left.code));
    super(best?.code ?? 'UNAVAILABLE', best?.detail ?? `no node answers (${reasons})`);
    this.faults = faults;
    this.reasons = reasons;
    this.wasRefused = best !== undefined;
  }
}

export interface Retries {
  /** For how long after the first fault a new round may begin. By default there is one round. */
  readonly retryForMs?: number;
  /** Whether another round can help after this one. By default it can. */
  readonly mayPass?: (round: Unserved) => boolean;
}

export interface CallRules extends Retries {
  /** Whether it does no harm if the call runs twice. */
  readonly isRepeatable: boolean;
  readonly rankOf?: Ranking;
  /** After an abort no further node is asked, and the call throws the signal's reason. */
  readonly signal?: AbortSignal;
}

/** Returns the first result. `nodes` is called for each round. Throws Unserved or UNCERTAIN. */
export function failOver<Node extends Address, Result>(
  nodes: () => Iterable<Node> | AsyncIterable<Node>,
  rules: CallRules,
  attempt: (node: Node) => Promise<Result>,
): Promise<Result> {
  return inRounds(rules, async () => {
    const faults: NodeFault[] = [];
    for await (const node of nodes()) {
      try {
        return await attempt(node);
      } catch (error) {
        if (!(error instanceof NodeFault)) throw error;
        const fault = error.at(node);
        if (!rules.isRepeatable) demandNotRun(fault);
        rules.signal?.throwIfAborted();
        faults.push(fault);
      }
    }
    throw new Unserved(faults, rules.rankOf);
  });
}

function demandNotRun({ stage, code, detail }: NodeFault): void {
  if (code === 'UNCERTAIN') throw new CommandError(code, detail);
  if (stage !== 'unanswered') return;
  throw new CommandError('UNCERTAIN', `the change was sent and not answered: ${detail}`);
}

/** Repeats a round that throws Unserved, as far as the retries allow. */
export async function inRounds<Result>(
  { retryForMs = 0, mayPass = () => true }: Retries,
  round: () => Promise<Result>,
): Promise<Result> {
  for (let giveUpAt: number | null = null; ; await sleep(RETRY_PAUSE_MS)) {
    try {
      return await round();
    } catch (error) {
      if (!(error instanceof Unserved)) throw error;
      giveUpAt ??= (error.faults[0]?.failedAt ?? performance.now()) + retryForMs;
      if (performance.now() >= giveUpAt || !mayPass(error)) throw error;
    }
  }
}
