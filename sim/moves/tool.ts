/** Drives one run of the production switch-over machine, as src/transfer/switch-over/drive.ts does. */
import { unreachable } from '../../src/base/assert.ts';
import { millis, NEVER } from '../../src/base/units.ts';
import { CLAIMED, NOT_APPLIED } from '../../src/core/features/follow/phases.ts';
import {
  marksToCheck,
  type Revisions,
  sharedRevisions,
  verdictsOn,
} from '../../src/core/switch-over/history.ts';
import { positionOf, type Tip } from '../../src/core/switch-over/marks.ts';
import {
  type Answer,
  newSwitchOut,
  type Order,
  type Outcome,
  type Request,
  type Sighting,
  type SwitchEvent,
  type SwitchState,
} from '../../src/core/switch-over/state.ts';
import type { GroupStatus } from '../../src/core/switch-over/status.ts';
import { switchOver } from '../../src/core/switch-over/step.ts';
import type { Call, Network } from './network.ts';
import type { Oracle } from './oracle.ts';
import { errorIn, isLock, type Site } from './site.ts';

export interface Pair {
  readonly network: Network;
  readonly oracle: Oracle;
  readonly source: Site;
  readonly target: Site;
}

const FAILED = Symbol('failed');
type Reply = (answer: Answer | typeof FAILED) => void;
/** The outcome is null if the run has crashed. */
type Ending = (outcome: Outcome | null) => void;

const CONFLICTS: readonly string[] = [NOT_APPLIED.OTHER_ATTEMPT, CLAIMED];
const PAUSE_MS_MAX = 300;

export const outcomeText = (outcome: Outcome | null): string =>
  outcome?.kind === 'refused' ? outcome.refusal.reason : (outcome?.kind ?? 'crashed');

export class Tool {
  readonly #pair: Pair;
  readonly #name: string;
  readonly #state: SwitchState;
  #onEnd: Ending = () => {};

  constructor(pair: Pair, order: Order, timeoutMs: number) {
    this.#pair = pair;
    this.#name = pair.network.newName('run');
    const groups = { source: pair.source.groups.length, target: pair.target.groups.length };
    this.#state = switchOver.init({ order, groups, nonce: `${this.#name}n`, timeoutMs });
  }

  start(onEnd: Ending): void {
    const { network, source, target } = this.#pair;
    const { kind } = this.#state.config.order;
    network.tell(null, () => `${this.#name} starts: ${kind}, ${source.number} to ${target.number}`);
    this.#onEnd = (outcome) => {
      network.tell(null, () => `${this.#name} ends its ${kind}: ${outcomeText(outcome)}`);
      onEnd(outcome);
    };
    this.#step({ kind: 'tick' });
  }

  #step(event: SwitchEvent): void {
    const [{ network }, state, out] = [this.#pair, this.#state, newSwitchOut()];
    switchOver.step(state, event, millis(network.nowMs), out);
    switchOver.check(state);
    const deadline = switchOver.deadline(state);
    if (out.outcome !== null) this.#onEnd(out.outcome);
    else if (out.requests.length > 0) this.#sendRound(out.requests);
    else if (deadline !== NEVER) {
      network.after(deadline - network.nowMs, () => this.#step({ kind: 'tick' }));
    }
  }

  /** Faults prefer the moment before a change, when what the run has read can go out of date. */
  #sendRound(requests: readonly Request[]): void {
    const { network } = this.#pair;
    const weight = requests[0]!.kind === 'change' ? 10 : 1;
    const isDying = network.strikes('crash', 8 * weight);
    for (const [request, asked] of requests.entries()) {
      if (isDying && network.stream.permille(500)) continue;
      const reply: Reply = (answer) => {
        if (isDying) return;
        if (answer === FAILED) this.#step({ kind: 'failure', request, cause: null });
        else this.#step({ kind: 'answer', request, answer });
      };
      if (network.strikes('pause', 15 * weight)) {
        network.after(network.stream.below(PAUSE_MS_MAX), () => this.#serve(asked, reply));
      } else this.#serve(asked, reply);
    }
    if (isDying) this.#onEnd(null);
  }

  #serve(request: Request, reply: Reply): void {
    const { network, oracle, source, target } = this.#pair;
    const one = (call: Call<Answer | typeof FAILED>) => this.#gather([call], reply, ([it]) => it!);
    const task = (run: () => void) =>
      one(
        callOf(target, 0, () => {
          if (network.strikes('check', 300)) return FAILED;
          run();
          return null;
        }),
      );
    switch (request.kind) {
      case 'status': {
        const site = this.#pair[request.side];
        one(callOf(site, request.group, () => site.status(request.group)));
        break;
      }
      case 'change': {
        const { side, words } = request;
        const [site, group] = [this.#pair[side], Number(words[2])];
        const { isRepeatable } = request;
        const isConfirmed = isRepeatable || !network.strikes('loss', 10);
        const run = () => {
          const answer = this.#change(site, group, words);
          return isConfirmed && answer;
        };
        one({ site, group, isRepeatable, run });
        break;
      }
      case 'tips': {
        const calls = source.groups.map((group) =>
          callOf(source, group, () => tipOf(source, group)),
        );
        this.#gather(calls, reply, (tips) => tips);
        break;
      }
      case 'history': {
        const { mark } = request;
        one(callOf(source, Number(mark.source), () => source.historyAt(mark)));
        break;
      }
      case 'look':
        network.after(1, () => reply(sightingOf(source, network.stream.permille(200))));
        break;
      case 'check':
        task(() => {});
        break;
      case 'save':
        task(() => oracle.saved(target, sharedBy(source, target)));
        break;
      case 'end-leases': {
        const calls = request.statuses.map((it) =>
          callOf(target, it.group, () => this.#endLeases(it)),
        );
        this.#gather(calls, reply, (ended) => (ended.includes(false) ? FAILED : null));
        break;
      }
      default:
        unreachable(request);
    }
  }

  #gather<Value>(
    calls: readonly Call<Value>[],
    reply: Reply,
    combine: (values: Value[]) => Answer | typeof FAILED,
  ): void {
    const values: Value[] = [];
    let waiting = calls.length;
    for (const call of calls) {
      this.#pair.network.send(call, (answer) => {
        if (answer !== null) values.push(answer.value);
        if (--waiting === 0) reply(values.length < calls.length ? FAILED : combine(values));
      });
    }
  }

  #change(site: Site, group: number, words: readonly string[]): boolean | typeof FAILED {
    const { network } = this.#pair;
    const shown = (): string =>
      words
        .slice(1)
        .join(' ')
        .replace(/(\d)\1{31}/g, 'site$1');
    network.tell(site, () => `gets ${shown()} from ${this.#name}`);
    const error = errorIn(site.write(group, [words]));
    if (error === null) return true;
    network.tell(site, () => `answers ${error}`);
    network.probes.sometimes('seal-kept-by-claim', error === CLAIMED);
    network.probes.sometimes('claim-refused', words[1] === 'CLAIM');
    network.probes.sometimes('opening-refused', words[1] === 'END');
    network.probes.sometimes('takeover-refused', words[1] === 'TAKEOVER');
    return CONFLICTS.includes(error) ? false : FAILED;
  }

  #endLeases({ group, attempt, marks }: GroupStatus): boolean {
    const { oracle, target } = this.#pair;
    const held = oracle
      .keysIn(target, group)
      .filter((key) => isLock(key) && target.heldAt(key) !== null);
    if (held.length === 0) return true;
    const head = ['FOLLOW', 'APPLY', group, attempt, 0, 1, positionOf(marks)];
    return errorIn(target.write(group, [head, ['DEL', ...held]])) === null;
  }
}

export const callOf = <Value>(site: Site, group: number, run: () => Value): Call<Value> => ({
  site,
  group,
  isRepeatable: true,
  run,
});

/** Finds what going back need not save, as src/backup/standby/way-back.ts does. */
function sharedBy(active: Site, old: Site): Revisions[] {
  const statuses = active.groups.map((group) => active.status(group));
  const marks = marksToCheck(statuses).filter(({ history }) => history === old.id);
  const verdicts = verdictsOn(
    marks,
    marks.map((mark) => old.historyAt(mark)),
  );
  return old.groups.map((it) =>
    sharedRevisions(statuses, `${it}`, verdicts.get(`${it}`) ?? 'unknown'),
  );
}

function tipOf(site: Site, group: number): Tip {
  const offset = site.indexOf(group);
  return { source: `${group}`, history: site.id, offset, writes: `${offset}` };
}

function sightingOf(site: Site, isHttpClosed: boolean): Sighting {
  if (site.isLost) return { kind: 'nothing' };
  if (isHttpClosed) return { kind: 'client-port' };
  return { kind: 'cluster', cluster: site.id, serves: site.groups.map((it) => site.serves(it)) };
}
