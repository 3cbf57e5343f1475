/** What a running request has published. It leaves the store only if the request commits. */

import { clearList } from '../../../base/lists.ts';
import type { Arguments } from '../../commands/arguments.ts';
import type { MessageTarget, Published } from '../messages.ts';

export class DraftMessages {
  /** Where committed messages go. Null: nobody listens, so they are only counted. */
  target: MessageTarget | null = null;
  /** How many this replica has committed. It is not replicated. */
  committed = 0;
  #count = 0;
  readonly #kept: Published[] = [];

  add(args: Arguments, isShard: boolean): void {
    this.#count++;
    if (this.target === null) return;
    const [channel, payload] = [new Uint8Array(args.view(1)), new Uint8Array(args.view(2))];
    this.keep({ isShard, channel, payload, about: null });
  }

  keep(message: Published): void {
    this.#kept.push(message);
  }

  commit(): void {
    this.committed += this.#count;
    for (const message of this.#kept) this.target!.push(message);
    this.clear();
  }

  clear(): void {
    this.#count = 0;
    clearList(this.#kept);
  }
}
