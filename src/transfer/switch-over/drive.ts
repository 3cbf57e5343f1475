/** Runs the switch-over machine on real connections and a real clock. It decides nothing. */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { assert, unreachable } from '../../base/assert.ts';
import { millis } from '../../base/units.ts';
import type { HistoryAnswer } from '../../core/switch-over/history.ts';
import type { Mark, Tip } from '../../core/switch-over/marks.ts';
import {
  type Answer,
  newSwitchOut,
  type Order,
  type Request,
  type Sighting,
  type SwitchEvent,
} from '../../core/switch-over/state.ts';
import type { GroupStatus, Statuses } from '../../core/switch-over/status.ts';
import { switchOver } from '../../core/switch-over/step.ts';
import type { Progress } from '../../terminal/progress.ts';
import type { Wording } from './advice.ts';
import { failureOf, noticeText } from './messages.ts';

export const randomName = (): string => randomBytes(6).toString('hex');

export interface ClusterPort {
  readonly groups: readonly number[];
  status(group: number): Promise<GroupStatus>;
  change(words: readonly string[], isRepeatable: boolean): Promise<boolean>;
}

/** What serves the machine's requests (core/switch-over/state.ts). An order needs only some of it. */
export interface Means {
  readonly source?: ClusterPort;
  readonly target?: ClusterPort;
  readonly tips?: () => Promise<readonly Tip[]>;
  readonly historyAt?: ((mark: Mark) => Promise<HistoryAnswer>) | undefined;
  readonly look?: () => Promise<Sighting>;
  readonly check?: () => Promise<void>;
  readonly endLeases?: (statuses: Statuses, floor: number) => Promise<void>;
  readonly save?: () => Promise<void>;
  readonly progress?: Progress;
  readonly timeoutMs?: number;
}

/** Throws a refusal as a TransferFailure, and the error of a failed request as it is. */
export async function drive(order: Order, means: Means, wording: Wording): Promise<Statuses> {
  const { source, target, progress, timeoutMs = 0 } = means;
  const groups = { source: source?.groups.length ?? 0, target: target?.groups.length ?? 0 };
  const state = switchOver.init({ order, groups, nonce: randomName(), timeoutMs });
  for (let events: SwitchEvent[] = [{ kind: 'tick' }]; ;) {
    const out = newSwitchOut();
    for (const event of events) switchOver.step(state, event, millis(performance.now()), out);
    switchOver.check(state);
    const { notices, requests, outcome } = out;
    for (const notice of notices) {
      if (notice.kind === 'waiting') progress?.show(noticeText(notice, wording), 0, 0);
      else progress?.say(noticeText(notice, wording));
    }
    if (outcome?.kind === 'done') return outcome.statuses;
    if (outcome?.kind === 'refused') throw failureOf(outcome.refusal, wording);
    if (outcome?.kind === 'failed') throw outcome.cause;
    if (requests.length === 0) {
      await sleep(Math.max(1, switchOver.deadline(state) - performance.now()));
      events = [{ kind: 'tick' }];
    } else events = await resultsOf(requests, means);
  }
}

const resultsOf = (requests: readonly Request[], means: Means): Promise<SwitchEvent[]> =>
  Promise.all(
    requests.map((asked, request) =>
      serve(asked, means).then<SwitchEvent, SwitchEvent>(
        (answer) => ({ kind: 'answer', request, answer }),
        (cause) => ({ kind: 'failure', request, cause }),
      ),
    ),
  );

async function serve(request: Request, means: Means): Promise<Answer> {
  switch (request.kind) {
    case 'status':
      return await given(means[request.side]).status(request.group);
    case 'change':
      return await given(means[request.side]).change(request.words, request.isRepeatable);
    case 'history':
      return await given(means.historyAt)(request.mark);
    case 'tips':
    case 'look':
      return await given(means[request.kind])();
    case 'check':
    case 'save':
      await given(means[request.kind])();
      return null;
    case 'end-leases':
      await given(means.endLeases)(request.statuses, request.floor);
      return null;
    default:
      return unreachable(request);
  }
}

function given<Value>(value: Value | undefined): Value {
  assert(value !== undefined, 'internal', 'the tool cannot serve a request of its order');
  return value;
}
