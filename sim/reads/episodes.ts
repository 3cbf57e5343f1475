/**
 * Plays the episodes of the world of direct reads, one after another, while the clients go on. Each
 * draws from its own stream, and undoes what it did.
 */
import { awaitRecovery, electionLimit } from '../scenarios/final/recovery.ts';
import { divergedState } from '../scenarios/final/state-divergence.ts';
import type { Scenario } from '../scenarios/scenario.ts';
import type { Stream } from '../world/streams.ts';
import { REPEATED_FAULTS, type ReadFault } from './faults.ts';
import {
  catchUp,
  depose,
  lag,
  pause,
  reelect,
  repeatOldAnswers,
  restart,
  stepClocks,
  tie,
  timeOut,
} from './node-faults.ts';
import {
  changeVoters,
  compact,
  monitor,
  pauseClients,
  removeMember,
  restore,
  stop,
  transfer,
} from './operations.ts';
import { type Stage, setNarrowUser } from './stage.ts';

type Episode = (stage: Stage) => void;

const EPISODES: Readonly<Record<ReadFault, Episode>> = {
  restore,
  depose,
  reelect,
  pause,
  lag,
  timeout: timeOut,
  restart,
  'catch-up': catchUp,
  stop,
  transfer,
  voters: changeVoters,
  'clock-step': stepClocks,
  diverge: ({ scenario, stream }) => divergedState(scenario, stream),
  compaction: compact,
  monitor,
  'client-pause': pauseClients,
  removal: removeMember,
  tie,
};

/** The chance of each episode that happens at most once. */
const ONCE_PERMILLE = 250;

export class Episodes {
  readonly #scenario: Scenario;
  readonly #stream: Stream;
  readonly #faults: readonly ReadFault[];
  /** The episodes that are left of this round. Each round has all of them, in a new order. */
  #round: ReadFault[] = [];

  constructor(scenario: Scenario, faults: readonly ReadFault[]) {
    this.#scenario = scenario;
    this.#stream = scenario.world.streams.stream('episodes');
    this.#faults = faults;
    if (faults.includes('restart')) repeatOldAnswers(scenario);
  }

  /** Call it on a cluster that has a leader and no keys. */
  open(): void {
    if (this.#stream.permille(ONCE_PERMILLE)) this.#play('restore');
    setNarrowUser(this.#scenario, this.#scenario.leader()!, '+get');
  }

  next(): void {
    if (this.#round.length === 0) this.#round = this.#stream.shuffle([...REPEATED_FAULTS]);
    this.#scenario.pass(this.#stream.between(30, 120));
    this.#play(this.#round.pop()!);
  }

  /** The cluster must converge. Then it may meet a fault that lasts. */
  close(): void {
    const last = this.#stream.pick(['removal', 'tie'] as const);
    awaitRecovery(this.#scenario);
    if (this.#stream.permille(2 * ONCE_PERMILLE)) this.#play(last);
  }

  /** A fault that is turned off makes the same draws, so the others keep their streams. */
  #play(fault: ReadFault): void {
    const scenario = this.#scenario;
    const stream = this.#stream.fork();
    if (!this.#faults.includes(fault)) return;
    scenario.until(() => scenario.leader() !== null, electionLimit(scenario), 'there is no leader');
    const leader = scenario.leader()!;
    const [follower = leader] = stream.shuffle(scenario.others(leader));
    const victim = stream.pick([leader, follower]);
    scenario.world.faults.count(`episode-${fault}`, victim);
    EPISODES[fault]({ scenario, stream, leader, follower, victim });
  }
}
