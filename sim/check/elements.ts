/**
 * Checks where the elements of queues end up.
 *
 * 1. An element is taken or left only if its push may have committed, and only once.
 * 2. An acknowledged element is taken or left.
 * 3. A pop whose reply was lost with its connection or its node excuses as many as it could take.
 * 4. With redelivery nothing excuses a loss. A client's element may come again only if a
 *    failure could have come before its confirmation.
 * 5. A scheduler's job may be lost only if its push was too slow.
 */
import { violate } from './online/violate.ts';

type Push = 'sent' | 'acknowledged' | 'refused';

export class ElementCheck {
  /** How many may be missing, and how many may occur twice. */
  mayLose = 0;
  mayRepeat = 0;
  readonly #pushes: Push[] = [];
  readonly #places: number[] = [];
  readonly #excused = new Set<number>();
  readonly #repeats = new Map<number, number>();

  get pushed(): number {
    return this.#pushes.length;
  }

  push(): number {
    this.#places.push(0);
    return this.#pushes.push('sent') - 1;
  }

  settle(id: number, outcome: Push): void {
    this.#pushes[id] = outcome;
  }

  /** A client has got the element, or it is in a key at the end. */
  find(id: number): void {
    if (this.#pushes[id] === undefined) violate('delivery', `nobody has pushed element ${id}`);
    this.#places[id]!++;
  }

  /** Rule 4: changes by `count` how often the element may come again. */
  allowRepeats(id: number, count: number): void {
    this.#repeats.set(id, (this.#repeats.get(id) ?? 0) + count);
  }

  /** Rule 5: the element may be lost. */
  excuse(id: number): void {
    this.#excused.add(id);
  }

  finish(): void {
    const ids = [...this.#pushes.keys()];
    const all = (push: Push, test: (places: number) => boolean): number[] =>
      ids.filter((id) => this.#pushes[id] === push && test(this.#places[id]!));
    const refused = all('refused', (places) => places > 0);
    const lost = all('acknowledged', (places) => places === 0).filter(
      (id) => !this.#excused.has(id),
    );
    const repeated = ids.filter((id) => this.#places[id]! > 1 + (this.#repeats.get(id) ?? 0));
    if (refused.length > 0) violate('delivery', `the refused elements ${refused} exist`);
    if (lost.length > this.mayLose) violate('delivery', `the elements ${lost} are lost`);
    if (repeated.length > this.mayRepeat)
      violate('delivery', `the elements ${repeated} are doubled`);
  }
}
