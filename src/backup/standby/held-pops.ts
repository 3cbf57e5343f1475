/**
 * Keeps the held pops of one group of the source at the target (ADR 0033). The target's groups put
 * their elements back when they open.
 *
 * Most pops are confirmed within their round, and are never sent.
 */
import { concatBytes } from '../../base/bytes.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import { type Span, spanOf } from '../../core/commands/collection.ts';
import { encodeCommandList } from '../../core/commands/payload.ts';
import { readCatalog } from '../../core/engine/catalog.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { forEachHeld, heldElements } from '../../core/features/redelivery/draft-pops.ts';
import {
  cutIntoParts,
  encodeHeldPop,
  partsOf,
  readHeldPop,
} from '../../core/features/redelivery/held-pop.ts';
import type { Word } from '../../core/protocol/resp/client.ts';
import { type Ring, ringOf } from '../../core/router/ring.ts';
import { repliesIn } from '../../transfer/follow/fence.ts';
import { listHeldPops } from '../../transfer/held-elements.ts';
import type { Write } from './keys.ts';
import type { Mirroring, Step } from './mirror.ts';

const ownerOf = (ring: Ring, { source, at, bytes }: Span): number =>
  ring.ownerOf(source, at, at + bytes);

export class MirroredHeldPops {
  readonly #state: StoreState;
  readonly #shared: Mirroring;
  /** By ticket: the group of the target that has the pop. */
  readonly #sent = new Map<string, number>();
  /** Whether the target's feature level lets a held pop have its key's expiry, once it was asked. */
  #takesExpiry: boolean | null = null;

  constructor(state: StoreState, shared: Mirroring) {
    this.#state = state;
    this.#shared = shared;
  }

  /** Before it catches up, it finds what an earlier importer or the target itself has left there. */
  async prepare({ kind }: Step): Promise<void> {
    const { fence } = this.#shared.sink;
    const send = async (words: Word[]) =>
      repliesIn(await fence.call(encodeCommandList([{ words, protocol: 2 }])))[0]!;
    const hasPops = heldElements(this.#state) > 0;
    if (kind !== 'catch-up' && !(hasPops && this.#takesExpiry === null)) return;
    const [release] = (await send(['COMMAND', 'INFO', 'REDELIVER|RELEASE'])).items;
    this.#takesExpiry = release !== undefined && release.items.length > 0;
    if (kind !== 'catch-up') return;
    const ring = ringOf(this.#state.settings!);
    for (const group of fence.groups) {
      await listHeldPops(group, send, (ticket, { key }) => {
        if (ownerOf(ring, key) === this.#state.config.group) this.#sent.set(latin1(ticket), group);
      });
    }
  }

  /**
   * Yields the step's new pops, then `keyWrites`, and then the ends of pops. A large step may arrive
   * only in part. In this order, each element is always in its key or in a pop.
   */
  *around(step: Step, keyWrites: Iterable<Write>): Generator<Write> {
    const ends: Write[] = [];
    if (this.#takesExpiry !== null) yield* this.#copies(step, ends);
    yield* keyWrites;
    yield* ends;
  }

  /** Adds the writes for the pops that were confirmed or returned to `ends`. */
  *#copies(step: Step, ends: Write[]): Generator<Write> {
    const tickets = new Set(step.kind === 'round' ? step.pops : this.#sent.keys());
    if (step.kind !== 'round') forEachHeld(this.#state, (ticket) => tickets.add(latin1(ticket)));
    for (const name of tickets) {
      const ticket = latin1Bytes(name);
      const parts = partsOf(spanOf(ticket), (it) => readCatalog(this.#state, it)?.value ?? null);
      const pop = readHeldPop(concatBytes(parts));
      const holder = this.#sent.get(name);
      if (pop === null) {
        this.#sent.delete(name);
        if (holder !== undefined) ends.push([holder, 0, ['REDELIVER', 'CONFIRM', ticket]]);
        continue;
      }
      const group = ownerOf(this.#shared.sink.fence.ring, pop.key);
      this.#sent.set(name, group);
      const sent = this.#takesExpiry
        ? parts
        : cutIntoParts(encodeHeldPop({ ...pop, expiresAt: null }));
      yield [group, 0, ['REDELIVER', 'COPY', ticket, ...sent]];
    }
  }
}
