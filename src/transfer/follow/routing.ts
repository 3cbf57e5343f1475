/**
 * Gives each group its part of a unit.
 *
 * A group may need the data of another one, as for RENAME. It then commits first, so that the data
 * is still there if the importer dies in between. If both need each other's, no order is safe.
 */

import { type Arguments, latin1 } from '../../core/commands/arguments.ts';
import { COMMAND, hasFlag, hasKeys, someKey } from '../../core/commands/row.ts';
import { groupOfIndex } from '../../core/features/search/public.ts';
import type { Words } from '../../core/features/talk.ts';
import type { Ring } from '../../core/router/ring.ts';
import { HOME_GROUP } from '../../core/types.ts';
import { argumentsOf } from '../batcher.ts';
import { isRefused } from '../failure.ts';
import { type Effect, effectsOf, type KeyPlaces, keyWordsOf } from '../replayed/effects.ts';
import type { Change } from '../replayed/stream-words.ts';
import { groupFor, textsOf } from './search-commands.ts';
import type { CommandSink } from './sink.ts';
import { commandText, StreamFault, type Unit } from './units.ts';

const [NO_GROUP, SEVERAL_GROUPS] = [-1, -2];
const REMEDY = 'Give these keys a common tag or a tag pattern, or move to a cluster with one group';

interface Piece {
  readonly group: number;
  readonly database: number;
  readonly args: Arguments;
}

/**
 * Passes a unit to its groups. Returns null if there is nothing to wait for, as for most units,
 * because a promise for each would cost much.
 */
export function route(sink: CommandSink, unit: Unit): Promise<void> | null {
  const { changes, mark } = unit;
  const { ring } = sink.fence;
  const lone = changes.length === 1 && ring.isSplit ? ownerOf(changes[0]!, ring) : NO_GROUP;
  if (ring.isSplit && lone < 0 && changes.length > 0) return spread(sink, unit);
  sink.beginUnit(mark);
  for (const { args, database } of changes) sink.add(Math.max(0, lone), args, database);
  sink.endUnit();
  return sink.isFull ? sink.room() : null;
}

function ownerOf({ command, args }: Change, ring: Ring): number {
  if (command.split === 'by-index') {
    if (command.name === 'ft.create') return groupFor(ring, textsOf(args));
    return groupOfIndex(ring, args.text(1)) ?? HOME_GROUP;
  }
  let owner = NO_GROUP;
  const isSpread = someKey(command, args, ({ source, at, bytes }, word) => {
    const before = owner;
    owner = ring.ownerOf(source, at[word]!, at[word]! + bytes[word]!);
    return before !== NO_GROUP && before !== owner;
  });
  return isSpread ? SEVERAL_GROUPS : owner;
}

function placesOn(ring: Ring): KeyPlaces {
  const groupOf = (key: Uint8Array): number => ring.ownerOf(key, 0, key.length);
  // No spread prefix starts with a zero byte.
  const startOf = (key: Uint8Array): string =>
    groupOf(key) === ring.homeGroup ? '\0' : (ring.spreadPrefixOf(key) ?? '');
  return { groupOf, startOf };
}

async function spread(sink: CommandSink, unit: Unit): Promise<void> {
  const plan = new Plan(sink, unit);
  for (const [at, change] of unit.changes.entries()) {
    const owner = ownerOf(change, sink.fence.ring);
    if (owner === SEVERAL_GROUPS) await plan.addEffects(change, at);
    else plan.add(change, owner);
  }
  const first = [...plan.needing];
  const write = (isFirst: boolean): void => {
    sink.beginUnit(unit.mark);
    for (const { group, args, database } of plan.pieces) {
      if (first.includes(group) === isFirst) sink.add(group, args, database);
    }
    sink.endUnit(!isFirst);
  };
  if (first.length > 0) {
    write(true);
    await sink.drain(first);
  }
  write(false);
  if (sink.isFull) await sink.room();
}

class Plan {
  readonly pieces: Piece[] = [];
  /** The groups that need the data of others, and those others. */
  readonly needing = new Set<number>();
  readonly #needed = new Set<number>();
  readonly #sink: CommandSink;
  readonly #unit: Unit;

  constructor(sink: CommandSink, unit: Unit) {
    this.#sink = sink;
    this.#unit = unit;
  }

  add({ command, args, database }: Change, owner: number): void {
    if (owner === NO_GROUP && hasKeys(command)) throw this.#fault(args, 'it names no keys');
    // What names no key, such as FLUSHALL or FUNCTION LOAD, is for every group.
    const groups = owner === NO_GROUP ? this.#sink.fence.groups : [owner];
    for (const group of groups) this.pieces.push({ group, args, database });
  }

  /** The change is number `at` of its unit. */
  async addEffects(change: Change, at: number): Promise<void> {
    const effects = effectsOf(change, placesOn(this.#sink.fence.ring));
    if (effects === null) throw this.#fault(change.args, 'its effect is unknown');
    for (const effect of effects) {
      const group = this.#groupOf(effect.key);
      if (effect.inputs.length > 0) this.#noteNeed(change, effect);
      if (this.#sink.has(group, this.#unit.mark)) continue;
      for (const words of await this.#commandsOf(effect, at)) {
        this.pieces.push({ group, args: argumentsOf(words), database: effect.database });
      }
    }
  }

  #noteNeed({ args }: Change, { key, inputs }: Effect): void {
    this.needing.add(this.#groupOf(key));
    for (const input of inputs) this.#needed.add(this.#groupOf(input));
    if ([...this.needing].some((group) => this.#needed.has(group))) {
      throw this.#fault(args, 'its transaction moves data into a group and out of it');
    }
  }

  async #commandsOf({ commands }: Effect, at: number): Promise<Words[]> {
    if (Array.isArray(commands)) return commands;
    let step = commands.next();
    while (step.done !== true) step = commands.next(await this.#read(step.value, at));
    return step.value;
  }

  /** Reads a key as it was before change number `at`. */
  async #read(words: readonly [string, Uint8Array, ...string[]], at: number) {
    const [, key] = words;
    const { changes } = this.#unit;
    const { args, database } = changes[at]!;
    const last = changes.slice(0, at).findLast((it) => mayChange(it, key));
    // Redis wraps a command and the deletion of its expired keys in a transaction.
    if (last?.database === database && last.command.effect === 'deletes') return null;
    if (last !== undefined) throw this.#fault(args, 'its transaction changes its source first');
    await this.#sink.drain([this.#groupOf(key)]);
    const reading = this.#sink.fence.demand(words, database).catch((error) => {
      throw isRefused(error)
        ? this.#fault(args, `its source cannot be read (${error.message})`)
        : error;
    });
    return (await reading).value;
  }

  #groupOf(key: Uint8Array): number {
    return this.#sink.fence.ring.ownerOf(key, 0, key.length);
  }

  #fault(args: Arguments, reason: string): StreamFault {
    const { homeGroup, spreadPrefixes } = this.#sink.fence.ring;
    const remedy =
      homeGroup === null
        ? REMEDY
        : `The cluster spreads the keys that start with ${spreadPrefixes}. Form one whose --spread-prefixes leave these keys together`;
    const message = `${commandText(args)} spans several groups, and ${reason}. ${remedy}`;
    return new StreamFault(message, this.#unit.mark.offset);
  }
}

function mayChange(change: Change, key: Uint8Array): boolean {
  const { command, args } = change;
  const name = latin1(key);
  const isWide = hasFlag(command, COMMAND.SPANS_KEYS | COMMAND.SCRIPT);
  return isWide || keyWordsOf(change).some((word) => args.text(word) === name);
}
