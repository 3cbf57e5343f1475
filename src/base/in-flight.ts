/**
 * What is remembered of a few running operations, by ticket.
 *
 * A Map that is emptied in every turn allocates a new table each time. Operations mostly end in the
 * order in which they began, so a search from the oldest is short.
 */
export class InFlight<Value> {
  readonly #tickets: number[] = [];
  /** Null beyond `size`. The arrays never shrink. */
  readonly #values: (Value | null)[] = [];
  size = 0;

  add(ticket: number, value: Value): void {
    this.#tickets[this.size] = ticket;
    this.#values[this.size++] = value;
  }

  /** Removes and returns the ticket's value. Null: it has none. */
  take(ticket: number): Value | null {
    const tickets = this.#tickets;
    const values = this.#values;
    let at = 0;
    while (at < this.size && tickets[at] !== ticket) at++;
    if (at === this.size) return null;
    const value = values[at]!;
    for (this.size--; at < this.size; at++) {
      tickets[at] = tickets[at + 1]!;
      values[at] = values[at + 1]!;
    }
    values[at] = null;
    return value;
  }

  /** Oldest first. */
  tickets(): number[] {
    return this.#tickets.slice(0, this.size);
  }

  values(): Value[] {
    return this.#values.slice(0, this.size) as Value[];
  }
}
