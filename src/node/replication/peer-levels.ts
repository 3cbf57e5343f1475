/** The highest feature level that each peer knows. Its last frame counts, so a downgrade shows. */
import type { NodeId, StoreId } from '../../base/units.ts';
import type { Member } from '../../core/types.ts';

export class PeerLevels {
  /** A node id has 16 bits, which bounds this map. */
  readonly #byId = new Map<NodeId, { readonly store: StoreId; readonly level: number }>();

  note(member: Member, level: number): void {
    if (this.of(member) !== level) this.#byId.set(member.id, { store: member.store, level });
  }

  /** The level of whichever store has last sent a frame with this id, or null. */
  ofId(id: NodeId): number | null {
    return this.#byId.get(id)?.level ?? null;
  }

  /** Null: this process has had no frame from that member. */
  of({ id, store }: Member): number | null {
    const known = this.#byId.get(id);
    return known !== undefined && known.store === store ? known.level : null;
  }
}
