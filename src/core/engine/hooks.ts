/**
 * The places at which the engine and apply call features, without knowing them (ADR 0122).
 *
 * 1. A feature offers only the hooks that it needs now, and calls `renewHooks` when that changes. A
 *    hook that nobody offers is null, so a feature that is off costs no call.
 * 2. Any number of features may offer an event. They run in the order of the list of features, so
 *    that order is replicated behaviour.
 * 3. At most one feature offers each role.
 * 4. A hook that an entry reaches must do the same, and count the same work, on every replica.
 */

import { assert } from '../../base/assert.ts';
import type { Job } from '../budget/job.ts';
import type { CommandView } from '../command.ts';
import type { ResultLane } from '../results.ts';
import type { SettingChange } from '../settings.ts';
import type { Settings } from '../types.ts';
import type { Roles } from './roles.ts';
import type { StoreState } from './state.ts';
import type { Table } from './table/table.ts';

/** What the engine knows of a feature. A data type needs none of it. */
export interface StoreFeature {
  /** The hooks that it needs in this store now. */
  readonly hooks?: (state: StoreState) => Partial<Events & Roles>;
  /** Its own kind of command in the log. */
  readonly operation?: Operation;
  /** Checks all of its invariants, between entries. Only tests and tools pay for that. */
  readonly check?: (state: StoreState) => void;
}

export interface Operation {
  /** An OPERATION. */
  readonly code: number;
  /** Pushes one result row, or leaves that to a job for `continueOperation`. */
  run(state: StoreState, bytes: Uint8Array, view: CommandView, lane: ResultLane): void;
}

type Event<Args extends unknown[] = []> = (state: StoreState, ...args: Args) => void;

export interface Events {
  /** The record that the selected table located last is new. */
  keyAdded: Event;
  /** The record that the selected table located last is about to go. */
  keyRemoving: Event;
  /** The record that this table located last is about to change or go. It is no page. */
  recordChanging: Event<[table: Table]>;
  /** The page or blob at this address is about to change or go. */
  pageChanging: Event<[address: number]>;
  /** The selected table is about to be replaced by an empty one. */
  tableFlushing: Event;
  /** A request has flushed this database in its draft. Null: it has flushed all databases. */
  flushDrafted: Event<[database: number | null]>;
  /** A commit has stored or removed a record of the catalog. */
  catalogChanged: Event;
  /** `state.settings` are in force now. They may be the same as before. */
  settingsSet: Event<[before: Settings | null]>;
  /** The operation SETTINGS has made these changes. */
  settingsRequested: Event<[changes: readonly SettingChange[]]>;
  /** The tables were replaced by those of a snapshot, or by empty ones if the store is `vacated`. */
  loaded: Event;
  /** A command with the trait `audit` has written its reply. */
  auditedCommandRan: Event;
  /** A request of words has ended, committed or not. A shortcut may leave it out. */
  requestEnded: Event;
  /** The command of this entry that `scratch.command` describes has pushed its result. */
  commandEnded: Event<[entry: Uint8Array, lane: ResultLane]>;
  /** An entry, or a batch of reads between entries, begins. */
  batchBegins: Event;
  /** It has ended or paused. Drop all references to its bytes and to records. */
  batchStopped: Event;
  /** Replicated work after the commands of each entry. It must be bounded, and may pause. `lacksMemory` is what the entry says. */
  endEntry: (state: StoreState, lacksMemory: boolean) => Job;
  /** A slice of work that affects no result. `budget` is roughly a number of records. */
  background: Event<[budget: number]>;
  /** Checks the invariants that are cheap enough for every step of a test. */
  checkStep: Event;
}

type Offer = Partial<Events & Roles>;
export type Hooks = { readonly [Name in keyof Offer]-?: NonNullable<Offer[Name]> | null };

/** Asks all features again which hooks they need. It is too slow for every request. */
export function renewHooks(state: StoreState): void {
  const offers = state.config.features.flatMap(({ hooks }) => hooks?.(state) ?? []);
  Object.assign(state.hooks, joinHooks([state.moments.hooks, ...offers]));
}

export function joinHooks(offers: readonly Offer[]): Hooks {
  const all = <Name extends keyof Offer>(name: Name) =>
    offers.map((offer) => offer[name]).filter((hook) => hook !== undefined);
  return {
    keyAdded: inOrder(all('keyAdded')),
    keyRemoving: inOrder(all('keyRemoving')),
    recordChanging: inOrder(all('recordChanging')),
    pageChanging: inOrder(all('pageChanging')),
    tableFlushing: inOrder(all('tableFlushing')),
    flushDrafted: inOrder(all('flushDrafted')),
    catalogChanged: inOrder(all('catalogChanged')),
    settingsSet: inOrder(all('settingsSet')),
    settingsRequested: inOrder(all('settingsRequested')),
    loaded: inOrder(all('loaded')),
    auditedCommandRan: inOrder(all('auditedCommandRan')),
    requestEnded: inOrder(all('requestEnded')),
    commandEnded: inOrder(all('commandEnded')),
    batchBegins: inOrder(all('batchBegins')),
    batchStopped: inOrder(all('batchStopped')),
    endEntry: jobsInOrder(all('endEntry')),
    background: inOrder(all('background')),
    checkStep: inOrder(all('checkStep')),
    derived: only(all('derived')),
    dependents: only(all('dependents')),
    uses: only(all('uses')),
    sideSpace: only(all('sideSpace')),
    pops: only(all('pops')),
    postponed: only(all('postponed')),
    prefixRecords: only(all('prefixRecords')),
    admitStep: only(all('admitStep')),
  };
}

function inOrder<Args extends unknown[]>(hooks: readonly Event<Args>[]): Event<Args> | null {
  if (hooks.length <= 1) return only(hooks);
  return (state, ...args) => {
    for (const hook of hooks) hook(state, ...args);
  };
}

function jobsInOrder(hooks: readonly Events['endEntry'][]): Events['endEntry'] | null {
  if (hooks.length <= 1) return only(hooks);
  return function* (state, lacksMemory) {
    for (const hook of hooks) yield* hook(state, lacksMemory);
  };
}

function only<Hook>(hooks: readonly Hook[]): Hook | null {
  assert(hooks.length <= 1, 'internal', 'two features offer one role');
  return hooks[0] ?? null;
}

let slots = 0;

/**
 * Declares a feature's own state, and returns the function that finds it in a store. Each store
 * creates it on first use, which may differ between replicas. So `create` must change nothing.
 */
export function featureState<Own>(create: (state: StoreState) => Own): (state: StoreState) => Own {
  const slot = slots++;
  return (state) => {
    state.featureStates[slot] ??= create(state);
    return state.featureStates[slot] as Own;
  };
}
