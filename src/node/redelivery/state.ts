/**
 * Held pops (ADR 0033). The store holds what such a pop has taken, until
 * the client's node confirms or returns it, or the leader returns it because that node is silent.
 *
 *   tickets.ts → the store holds the pop → receipts.ts → settlements.ts → the store forgets or returns it
 *                          └→ overdue.ts, at the leader ───────────────────↗
 *
 * Nothing here is needed for safety. What a node forgets or cannot send, the leader returns.
 */
import { InvariantViolation } from '../../base/assert.ts';
import { NEVER } from '../../base/units.ts';
import {
  type HeldKeys,
  type PopCommand,
  type ReturnedJob,
  ReturnedJobs,
} from '../../core/features/redelivery/public.ts';
import { ResettingClients } from '../clients/resetting-clients.ts';
import type { Group } from '../group.ts';
import type { Route } from '../route.ts';
import { Copies } from './copies.ts';
import type { Clock } from './overdue.ts';
import type { Receipts } from './receipts.ts';
import type { Settlements } from './settlements.ts';

const ALL_KEYS = ['*'];

const hasSettings = ({ store }: Group): boolean => store.settings !== null;

/**
 * sent      the pop's result is unknown
 * empty     the store holds nothing for it
 * held      the store holds its elements, and its reply waits to be written
 * written   its reply was given to the net port
 * settling  it waits to be confirmed or returned through the log
 * settled   the log has its confirmation or its return
 */
export type PopStage = 'sent' | 'empty' | 'held' | 'written' | 'settling' | 'settled';

/** For each stage, the stages that may follow it. */
const NEXT_STAGES: Readonly<Record<PopStage, readonly PopStage[]>> = {
  // A pop whose result stays unknown is returned, because it may have run.
  sent: ['empty', 'held', 'settling'],
  empty: [],
  // A pop is returned if its client goes before the reply is written.
  held: ['written', 'settling'],
  written: ['settling'],
  settling: ['settled'],
  // A confirmed pop is returned from its copy, if a reset shows that nobody has read the reply.
  settled: ['settling'],
};

/** One pop with a ticket, from when it is sent until it is settled. */
export class Pop {
  /** With the node's id and nonce, this is its ticket. */
  readonly number: number;
  readonly route: Route;
  /** The earlier pop of its connection that it confirms. */
  carried: Pop | null = null;
  slot = 0;
  command: PopCommand | null = null;
  #stage: PopStage = 'sent';
  /** When it was sent or last renewed. */
  renewedAt: number;
  /** When the pop last entered the stage `written` or `settling`. */
  since = 0;
  /** The connection's count of sent bytes after its reply. */
  endsAt = 0;
  /** It is a blocking pop that has found no element at first. */
  hasWaited = false;
  /** Its client is unnamed, and it names a key that has a prefix of `redeliver-prefixes`. */
  hasPrefix = false;
  /** Its revision, the checksum of its first element, and what is known of that job if a reset has returned it before. */
  revision = 0;
  checksum = 0;
  returned: ReturnedJob | null = null;
  /** Only for a script: the first slot that may belong to its job's push, and the slot after that push. */
  pushFrom: number = NEVER;
  pushUntil: number = NEVER;
  /** Its reply is known to have reached the client. */
  hasArrived = false;
  /**
   * none    the node keeps no copy of it
   * wanted  the node keeps the copy that the store gives out when it is settled
   * unread  its client has not read the reply, so the copy goes back to the store
   */
  copy: 'none' | 'wanted' | 'unread' = 'none';
  onSettled: (() => void) | null = null;

  constructor(number: number, route: Route, now: number) {
    this.number = number;
    this.route = route;
    this.renewedAt = now;
  }

  get stage(): PopStage {
    return this.#stage;
  }

  moveTo(stage: PopStage): void {
    if (!NEXT_STAGES[this.#stage].includes(stage)) {
      throw new InvariantViolation('delivery', `a pop moves from ${this.#stage} to ${stage}`);
    }
    this.#stage = stage;
  }
}

export class Redelivery {
  /** The last entry of the catalog's log at the boot that may have set prefixes, or 0. */
  loggedIndex = 0;
  /** The highest feature level in that log. */
  loggedLevel = 0;
  readonly copies = new Copies();
  readonly resetting = new ResettingClients();
  /** It stands in for the replicas that this node lacks, and sees only this node's pops. */
  readonly returnedJobs = new ReturnedJobs();
  /** The number of the newest ticket. 0 stands for no pop. */
  lastNumber = 0;
  /** The receipts of every connection that has an unsettled pop. A review removes those of the others. */
  readonly receipts = new Set<Receipts>();
  /** The number of pops in `receipts`. */
  unproven = 0;
  readonly settlements = new Map<Route, Settlements>();
  /** When `receipts` must be reviewed, and the earliest of that and the times of `settlements`. */
  reviewAt: number = NEVER;
  dueAt: number = NEVER;
  /** The clock of each group that this node leads, while the group holds pops (overdue.ts). */
  readonly clocks = new WeakMap<Group, Clock>();

  /** Whether stopping now could make an element come twice, or late. */
  get isSettling(): boolean {
    for (const { isEmpty } of this.settlements.values()) if (!isEmpty) return true;
    return false;
  }

  /**
   * Gives `keys` the setting from the catalog, or from another group while the catalog has no settings. Until
   * `loggedIndex` is applied, every pop gets a ticket.
   */
  follow(keys: HeldKeys, catalog: Group | null, groups: readonly Group[]): void {
    const isPending = (catalog?.store.appliedIndex ?? 0) < this.loggedIndex;
    const settings = catalog?.store.settings ?? groups.find(hasSettings)?.store.settings;
    const prefixes = isPending ? ALL_KEYS : settings?.named.redeliverPrefixes;
    if (prefixes === undefined) return;
    keys.follow(prefixes, Math.max(settings?.featureLevel ?? 0, this.loggedLevel));
  }

  reviewBy(at: number): void {
    this.reviewAt = Math.min(this.reviewAt, at);
    this.dueAt = Math.min(this.dueAt, at);
  }
}
