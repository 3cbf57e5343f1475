/**
 * The oracle's own record of a source's acknowledged writes, in every history that the source has had.
 * It knows a history by its state hashes, so it does not rely on the terms and stamps that the tools use.
 */
import type { Site } from './site.ts';

export type Value = string | null;

/** One write of a key. Every state that has this write holds the same object. */
export interface Version {
  readonly value: Value;
  readonly revision: number;
}

type State = ReadonlyMap<string, Version>;

export class Versions {
  readonly #source: Site;
  /** By state hash: the latest version of each of the group's keys. */
  readonly #states = new Map<string, State>();
  readonly #initial: State;
  /** By group: its index when the record began. */
  readonly #starts: readonly number[];

  constructor(source: Site, keys: readonly string[]) {
    this.#source = source;
    this.#starts = source.groups.map((group) => source.indexOf(group));
    const versionOf = (key: string): Version => ({
      value: source.heldAt(key),
      revision: this.#lastFacts(source.groupOf(key)).revision,
    });
    this.#initial = new Map(keys.map((key) => [key, versionOf(key)]));
  }

  /** Call it right after the entry that has written the key. */
  add(key: string, value: Value): void {
    const group = this.#source.groupOf(key);
    const { hash, revision } = this.#lastFacts(group);
    const before = this.#stateAt(group, this.#source.indexOf(group) - 1);
    this.#states.set(hash, new Map(before).set(key, { value, revision }));
  }

  /** The key's version after this entry of its group, in the source's present history. */
  at(key: string, index: number): Version {
    return this.#stateAt(this.#source.groupOf(key), index).get(key)!;
  }

  latest(key: string): Version {
    return this.at(key, this.#source.indexOf(this.#source.groupOf(key)));
  }

  /** The key's version in the state with this hash, which `at` must have returned before. */
  inState(key: string, hash: string): Version {
    return this.#states.get(hash)!.get(key)!;
  }

  #lastFacts(group: number) {
    return this.#source.loggedAt(group, this.#source.indexOf(group)).facts;
  }

  #stateAt(group: number, index: number): State {
    const hashAt = (at: number): string => this.#source.loggedAt(group, at).facts.hash;
    let at = index;
    while (at > this.#starts[group]! && !this.#states.has(hashAt(at))) at--;
    const state = this.#states.get(hashAt(at)) ?? this.#initial;
    this.#states.set(hashAt(index), state);
    return state;
  }
}
