/**
 * The switch-over machine moves the right to take writes between two clusters (ADR 0076).
 *
 * A run carries out one order of an operator or an importer. Runs share only the record `follow` of each
 * group (core/features/follow/phases.ts). Any run may die at any point, and any number may overlap.
 *
 *            BEGIN             END, PROMOTE          SEAL
 *     none ────────► following ────────────► ended ────────► sealed ──UNSEAL──► none
 *                        ▲                   or none            │
 *                        └─────────────── REJOIN ───────────────┘
 *
 *     cut-over   seal the source, wait for the target, claim the seals, open the target
 *     reopen     read the seals, give the target a new attempt, lift the seals if no claim has come since
 *     promote    see that the source is gone, take the target over, end its leases, open it
 *     go back    seal the old site, claim the seals, save its writes, let it follow
 *
 * 1. A change names the attempt that its sender has read, so it fails if another run has come between.
 * 2. Of a cut-over and a reopening, only one succeeds. A cut-over that has read the target's old attempt
 *    cannot open it. One that has read the new attempt claims after the seals were read, so either its
 *    claim or the lifting fails.
 * 3. Once one group of the target is open, the move only goes forward.
 *
 * Both clusters can take writes only after a promotion or a forced reopening. The machine copies no data.
 */
import { assert, unreachable } from '../../base/assert.ts';
import { type Millis, millis, NEVER } from '../../base/units.ts';
import type { Core } from '../core.ts';
import { cutOver, cutOverUnsealed } from './cut-over.ts';
import { goBack } from './go-back.ts';
import { promote } from './promote.ts';
import { reopen, reopenForced } from './reopen.ts';
import { Stop } from './rounds.ts';
import type {
  Outcome,
  Procedure,
  SwitchConfig,
  SwitchEvent,
  SwitchOut,
  SwitchState,
} from './state.ts';
import type { Statuses } from './status.ts';
import { begin, catchUp, open } from './target.ts';

export const switchOver: Core<SwitchConfig, SwitchState, SwitchEvent, SwitchOut> = {
  init: (config) => ({
    config,
    procedure: null,
    now: millis(0),
    wakeAt: millis(0),
    results: [],
    attempts: 0,
    isOver: false,
  }),
  step,
  deadline: ({ wakeAt }) => wakeAt,
  check({ wakeAt, results, isOver }) {
    const states = [wakeAt !== NEVER, results.includes(null), isOver].filter(Boolean);
    assert(states.length === 1, 'liveness', 'a run must pause, wait for a result, or be over');
  },
};

function step(state: SwitchState, event: SwitchEvent, now: Millis, out: SwitchOut): void {
  state.now = now;
  if (event.kind === 'tick') {
    if (now < state.wakeAt) return;
    state.wakeAt = NEVER;
  } else {
    assert(state.results[event.request] === null, 'internal', 'no request waits for this result');
    state.results[event.request] = event;
    if (state.results.includes(null)) return;
  }
  try {
    out.outcome = resume(state, out);
  } catch (error) {
    if (!(error instanceof Stop)) throw error;
    out.outcome = error.outcome;
  }
  state.isOver = out.outcome !== null;
}

/** Runs the procedure until it has to wait, or has its outcome. */
function resume(state: SwitchState, out: SwitchOut): Outcome | null {
  state.procedure ??= procedureOf(state);
  const results = state.results.splice(0).map((result) => result!);
  for (;;) {
    const { done, value } = state.procedure.next(results);
    if (done) return { kind: 'done', statuses: value };
    if ('notice' in value) {
      out.notices.push(value.notice);
    } else if ('pauseMs' in value) {
      state.wakeAt = millis(state.now + value.pauseMs);
      return null;
    } else {
      out.requests.push(...value.requests);
      state.results = value.requests.map(() => null);
      return null;
    }
  }
}

function procedureOf(state: SwitchState): Procedure<Statuses> {
  const { order } = state.config;
  switch (order.kind) {
    case 'begin':
      return begin(state, order.importer, order.hasBegun);
    case 'catch-up':
      return catchUp(state);
    case 'cut-over':
      return cutOver(state, order.cluster);
    case 'cut-over-unsealed':
      return cutOverUnsealed(state, order.isForced);
    case 'open':
      return open(order.seen, null);
    case 'reopen':
      return reopen(state, order.cluster);
    case 'reopen-forced':
      return reopenForced(state);
    case 'promote':
      return promote(state, order.isForced);
    case 'go-back':
      return goBack(state);
    default:
      return unreachable(order);
  }
}
