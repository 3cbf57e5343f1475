/**
 * The members and addresses that are in force on this node (ADR 0034).
 *
 * 1. It holds the newest record of members that the node has seen: in its store, in a peer's
 *    message, or in the copy that its host has saved. Without one, the flags decide.
 * 2. Of an address in the flags and one in the record, the flag wins, unless a command has set the
 *    address since this node first had that flag.
 * 3. The host follows `version`: it dials `links`, and saves `saved()` for the next start.
 */

import type { NodeId } from '../../base/units.ts';
import { sameMember } from '../../core/members.ts';
import { type Revised, readRevised, writeRevised } from '../../core/roster/codec.ts';
import {
  clientAddressOf,
  isLoopbackAddress,
  lineOf,
  type MemberLine,
  type MemberRecord,
  readAddress,
} from '../../core/roster/record.ts';
import type { Member } from '../../core/types.ts';
import type { NodeConfig, SavedRoster } from '../config.ts';

/**
 * Only a `member` serves clients. A `leaving` node has lost its vote, and drains. Another cluster
 * calls a `claimed` node as its member (callers.ts).
 */
export type Standing = 'member' | 'joining' | 'leaving' | 'removed' | 'claimed';

type Flags = Pick<
  NodeConfig,
  'id' | 'ids' | 'addresses' | 'listed' | 'listsItself' | 'advertised' | 'joinAs' | 'savedRoster'
>;

export class Roster {
  record: MemberRecord | null = null;
  /** -1: there is no record. 0: it is a peer's flags, and not from the catalog. */
  revision = -1;
  version = 0;
  standing: Standing;
  /** The members' ids, sorted. This node is among them, whatever its standing. */
  ids: readonly NodeId[] = [];
  /** The ids that were removed, and have not been added again. */
  removedIds: readonly NodeId[] = [];
  /** Client addresses of `ids`. */
  addresses: ReadonlyMap<NodeId, string> = new Map();
  /** The nodes to dial, with their peer ports. It includes removed ones that are still to be told. */
  links: ReadonlyMap<NodeId, string> = new Map();
  readonly #config: Flags;
  readonly #flags: ReadonlyMap<NodeId, string>;
  readonly #overruled: Map<NodeId, string>;
  readonly #parting = new Map<NodeId, { readonly address: string; until: number }>();
  #isCutLoose = false;

  constructor(config: Flags) {
    this.#config = config;
    const flags = config.ids.map((id) => [id, config.addresses.get(id) ?? `node:${id}`] as const);
    this.#flags = new Map([...flags, ...config.listed]);
    this.#overruled = new Map(config.savedRoster?.overruled);
    Object.assign(this, readRevised(config.savedRoster?.record ?? ''));
    this.standing = config.joinAs !== null && this.record === null ? 'joining' : 'member';
    this.#derive();
  }

  /** The record that leaders work towards. */
  get wanted(): MemberRecord | null {
    return this.revision > 0 ? this.record : null;
  }

  /** Whether an empty store may be a part of a new cluster. */
  get mayForm(): boolean {
    return this.#config.joinAs === null && this.record === null;
  }

  /** With the peer port. Null: the node is neither in the record nor in the flags. */
  addressOf(id: NodeId): string | null {
    const line = this.record === null ? null : lineOf(this.record, id);
    const flag = this.#flags.get(id) ?? null;
    if (line === null || flag === null) return line?.address ?? flag;
    const isGuess = id === this.#config.id && !this.#knowsOwnAddress(line);
    return isGuess || this.#overruled.get(id) === flag ? line.address : flag;
  }

  /** This node's address by its flags, with the peer port. */
  get ownFlag(): string {
    return this.#flags.get(this.#config.id) ?? '';
  }

  /** A node may list itself under a wildcard or as localhost, which does not say how others reach it. */
  #knowsOwnAddress({ address }: MemberLine): boolean {
    const { advertised, listsItself } = this.#config;
    if (advertised !== null) return true;
    const isHidden = isLoopbackAddress(this.ownFlag) && !isLoopbackAddress(address);
    return listsItself && !isHidden && readAddress(this.ownFlag) !== null;
  }

  isBuried(member: Member): boolean {
    return this.record?.removed.some((tombstone) => sameMember(tombstone, member)) ?? false;
  }

  /** Null: the record says nothing about it, and may be older than its admission. */
  wishFor(member: Member): MemberLine['role'] | 'removed' | null {
    const { wanted } = this;
    if (wanted === null) return null;
    if (this.isBuried(member)) return 'removed';
    const wasRemoved = wanted.removed.some(({ id }) => id === member.id);
    return lineOf(wanted, member.id)?.role ?? (wasRemoved ? 'removed' : null);
  }

  /** Returns false if it is no news. Nodes that it drops stay linked until `partUntil`. */
  adopt({ record, revision }: Revised, partUntil: number): boolean {
    if (revision <= this.revision) return false;
    for (const { id, moved } of record.members) {
      const flag = this.#flags.get(id);
      if (flag !== undefined && moved > Math.max(0, this.revision)) this.#overruled.set(id, flag);
    }
    for (const [id, address] of this.links) {
      const isDropped = lineOf(record, id) === null && this.ids.includes(id);
      if (isDropped) this.#parting.set(id, { address, until: partUntil });
    }
    this.record = record;
    this.revision = revision;
    this.#derive();
    return true;
  }

  /** Links a removed node until then, unless its id has returned. */
  keepLink(id: NodeId, until: number): void {
    const known = this.#parting.get(id);
    const address = this.record?.removed.findLast((it) => it.id === id)?.address;
    if (known !== undefined) known.until = until;
    else if (address !== undefined && !this.ids.includes(id)) {
      this.#parting.set(id, { address, until });
      this.#derive();
    }
  }

  endPartings(now: number): void {
    const before = this.#parting.size;
    for (const [id, { until }] of this.#parting) if (until <= now) this.#parting.delete(id);
    if (this.#parting.size < before) this.#derive();
  }

  /** A removed node dials nobody from now on. */
  cutLoose(): void {
    if (this.#isCutLoose) return;
    this.#isCutLoose = true;
    this.#derive();
  }

  saved(): SavedRoster | null {
    const { record, revision } = this;
    if (record === null) return null;
    const overruled = [...this.#overruled].sort(([left], [right]) => left - right);
    return { record: writeRevised({ record, revision }), overruled };
  }

  #derive(): void {
    const { id: self, ids, addresses } = this.#config;
    const listed = this.record?.members.map(({ id }) => id) ?? ids;
    this.ids = [...new Set([...listed, self])].sort((left, right) => left - right);
    const removed = new Set(this.record?.removed.map(({ id }) => id));
    this.removedIds = [...removed].filter((id) => !listed.includes(id));
    const members = this.ids.map((id) => [id, this.addressOf(id)!] as const);
    const clients = members.map(([id, address]) => [id, clientAddressOf(address)] as const);
    this.addresses = this.record === null ? addresses : new Map(clients);
    for (const id of this.ids) this.#parting.delete(id);
    const parting = [...this.#parting].map(([id, { address }]) => [id, address] as const);
    const links = [...members, ...parting].filter(([id]) => id !== self && !this.#isCutLoose);
    this.links = new Map(links.sort(([left], [right]) => left - right));
    this.version++;
  }
}
