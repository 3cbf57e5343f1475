/**
 * Warns if a node is not where its flags put it (ADR 0006). After the first start the data directory
 * decides the cluster, and the record of members decides the addresses.
 *
 * 1. Links show the cluster of each member. Other addresses in `--join` and `--peers` get an inquiry,
 *    until one of them answers for this cluster.
 * 2. This node's address in the record gets an inquiry if it differs from the flags, and no peer
 *    reaches the node there. A proxy or a name can make both addresses right.
 * 3. These are only warnings, because the other node may be the misplaced one.
 */

import { type Address, addressText } from '../../client/address.ts';
import { allMembers } from '../../core/members.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { lineOf, readAddress, writeAddress } from '../../core/roster/record.ts';
import { nodesText } from '../../node/membership/plan.ts';
import { shellWord } from '../../terminal/quoting.ts';
import { catalogOf } from '../catalog.ts';
import { type Condition, ConditionLog } from '../log/conditions.ts';
import type { DaemonNet } from '../net/contract.ts';
import { type Inquire, inquiriesOf } from '../peers/inquiry.ts';
import type { NodeTls } from '../tls/node-tls.ts';
import { type ForeignFacts, foreignText } from './foreign-peers.ts';
import type { RosterSources } from './roster-host.ts';

const LOOK_EVERY_MS = 1000;
/** The pause between two rounds of inquiries doubles up to this. */
const INQUIRE_EVERY_MS_MAX = 8000;

type Sources = RosterSources & { readonly tls?: NodeTls | null };

export class FlagWatch {
  readonly #node: ForeignFacts;
  readonly #peers: DaemonNet['peers'];
  readonly #sources: Sources;
  readonly #log: ConditionLog;
  #inquire: Inquire | null = null;
  /** When `look` is due. The daemon tests it, which spares each turn a call. */
  lookAt = 0;
  #inquireAt = 0;
  #pauseMs = LOOK_EVERY_MS;
  #isInquiring = false;
  /** The flags' addresses that still get inquiries. Null: they have not been chosen yet. */
  #strangers: readonly Address[] | null = null;
  #foreignSeed: { readonly address: string; readonly cluster: string } | null = null;
  /** The last address in the record that was tested, and whether it leads to this node. */
  #tested: { readonly address: string; readonly isReached: boolean } | null = null;

  constructor(node: ForeignFacts, peers: DaemonNet['peers'], sources: Sources) {
    this.#node = node;
    this.#peers = peers;
    this.#sources = sources;
    this.#log = new ConditionLog(sources.log);
  }

  /** For the health pages. */
  get warnings(): string[] {
    return this.#conditions().map(({ text }) => text);
  }

  look(now: number): void {
    this.lookAt = now + LOOK_EVERY_MS;
    this.#log.update(this.#conditions(), now);
    if (!this.#isServing || this.#isInquiring || now < this.#inquireAt) return;
    this.#isInquiring = true;
    this.#inquireAt = now + this.#pauseMs;
    this.#pauseMs = Math.min(2 * this.#pauseMs, INQUIRE_EVERY_MS_MAX);
    void Promise.all([this.#testStrangers(), this.#testOwnAddress()]).then(() => {
      this.#isInquiring = false;
    });
  }

  get #isServing(): boolean {
    const { phase, stopping, cluster, roster } = this.#node;
    const isMember = cluster !== null && roster.standing === 'member';
    return isMember && phase === 'serving' && stopping === null;
  }

  #conditions(): Condition[] {
    const misplaced = {
      event: 'node.cluster',
      endText: 'no node of another cluster answers any more',
    };
    const ignored = (flag: string) => ({
      reason: flag,
      event: 'setting.ignored',
      endText: `--${flag} agrees with the members now`,
    });
    const outdated = { event: 'node.address', endText: 'this node answers at its address now' };
    const all = [
      { ...misplaced, reason: 'foreign-peer', text: foreignText(this.#node, this.#peers.links) },
      { ...misplaced, reason: 'foreign-seed', text: this.#foreignSeedText() },
      { ...outdated, reason: 'outdated-address', text: this.#outdatedAddressText() },
      { ...ignored('join'), text: ignoredJoinText(this.#node) },
      { ...ignored('peers'), text: ignoredPeersText(this.#node) },
      { ...ignored('learner'), text: ignoredLearnerText(this.#node) },
    ];
    return all.flatMap(({ text, ...rest }) => (text === null ? [] : { ...rest, text }));
  }

  #ask(address: Address): ReturnType<Inquire> {
    this.#inquire ??= inquiriesOf(this.#node.config.id, this.#sources.tls ?? null);
    return this.#inquire(address);
  }

  /** The flags' addresses that belong to no member (rule 1). A removed node's machine may serve another cluster by now. */
  #chooseStrangers(): Address[] {
    const { ids, removedIds } = this.#node.roster;
    const { seeds = [], peers } = this.#sources;
    const linked = this.#peers.links.map(({ endpoint }) => addressText(endpoint));
    const namesMember = seeds.some((seed) => linked.includes(addressText(seed)));
    const unknown = peers.filter(({ id }) => !ids.includes(id) && !removedIds.includes(id));
    return [...(namesMember ? [] : seeds), ...unknown];
  }

  async #testStrangers(): Promise<void> {
    this.#strangers ??= this.#chooseStrangers();
    const asked = await Promise.all(
      this.#strangers.map(async (address) => ({ address, answer: await this.#ask(address) })),
    );
    const told = asked.flatMap(({ address, answer }) =>
      answer?.cluster && answer.from.nonce !== this.#peers.self.nonce
        ? { address: addressText(address), cluster: answer.cluster }
        : [],
    );
    const isOurs = told.some(({ cluster }) => cluster === this.#node.cluster);
    this.#foreignSeed = isOurs ? null : (told[0] ?? null);
    if (isOurs) this.#strangers = [];
  }

  #foreignSeedText(): string | null {
    if (this.#foreignSeed === null) return null;
    const { address, cluster } = this.#foreignSeed;
    const flag = this.#sources.seeds?.some((it) => addressText(it) === address) ? 'join' : 'peers';
    return (
      `WRONG_CLUSTER: this store belongs to cluster ${this.#node.cluster}, but --${flag} names ` +
      `${address}, which belongs to another cluster (${cluster}); the node stays in its own`
    );
  }

  /** This node's address in the record, if its flags give another one. */
  get #conflictingAddress(): string | null {
    const { roster, config } = this.#node;
    const recorded = roster.record && lineOf(roster.record, config.id)?.address;
    return recorded && recorded !== roster.ownFlag ? recorded : null;
  }

  /** The addresses, with the peer port, at which peers reach this process. */
  get #reachedAt(): string[] {
    return this.#peers.links.flatMap(({ answer }) =>
      answer?.reached?.nonce === this.#peers.self.nonce ? (answer.address ?? []) : [],
    );
  }

  /** Finds out whether this node answers at its address in the record (rule 2). */
  async #testOwnAddress(): Promise<void> {
    const address = this.#conflictingAddress;
    if (address === null || (this.#tested?.address === address && this.#tested.isReached)) return;
    const { host, peerPort: port } = readAddress(address)!;
    const isSeen = () => this.#reachedAt.includes(addressText({ host, port }));
    const isAnswered =
      isSeen() || (await this.#ask({ host, port }))?.from.nonce === this.#peers.self.nonce;
    this.#tested = { address, isReached: isAnswered || isSeen() };
  }

  #outdatedAddressText(): string | null {
    const address = this.#conflictingAddress;
    const isDead = this.#tested?.address === address && !this.#tested.isReached;
    if (!isDead || !this.#isServing) return null;
    const { config, roster } = this.#node;
    const own = readAddress(roster.ownFlag);
    // The flags may only guess the host, whereas a peer has used it.
    const host = readAddress(this.#reachedAt[0] ?? '')?.host;
    const present = own === null ? 'HOST:PORT' : writeAddress({ ...own, host: host ?? own.host });
    const who = roster.addressOf(config.id) === address ? 'clients and new nodes' : 'new nodes';
    return (
      `ADDRESS_OUTDATED: the list of members gives ${who} the address ${address} for node ` +
      `${config.id}, which does not answer there. Restart it there, or run ` +
      `\`kv member move ${config.id} ${shellWord(present)}\``
    );
  }
}

/** The members of a cluster that has never changed them. It is empty for any other cluster. */
function foundersOf(node: ForeignFacts): number[] {
  const catalog = node.roster.record === null ? catalogOf(node) : null;
  return catalog === null ? [] : allMembers(currentConfiguration(catalog.raft)).map(({ id }) => id);
}

/** This needs no answer, so it also holds while the nodes of `--join` are down or older. */
function ignoredJoinText(node: ForeignFacts): string | null {
  const founders = foundersOf(node);
  if (node.config.joinAs === null || founders.join() !== `${node.config.id}`) return null;
  return (
    'SETTING_IGNORED: --join has no effect, because this node has formed a cluster of its own. ' +
    'Only an empty directory joins another cluster. To grow this one, run `kv member add ID HOST:PORT`'
  );
}

function ignoredPeersText(node: ForeignFacts): string | null {
  const founders = foundersOf(node);
  const others = node.config.ids.filter((id) => id !== node.config.id && !founders.includes(id));
  if (founders.length === 0 || others.length === 0) return null;
  return (
    `SETTING_IGNORED: --peers names ${nodesText(others)}, but this cluster has formed with only ` +
    `${nodesText([...new Set(founders)])}. Add nodes with \`kv member add\`, on empty directories`
  );
}

function ignoredLearnerText({ config, roster }: ForeignFacts): string | null {
  const line = roster.record && lineOf(roster.record, config.id);
  if (config.joinAs !== 'learner' || line?.role !== 'voter') return null;
  return (
    'SETTING_IGNORED: --learner has no effect, because this node is a voter already. ' +
    `Remove the flag, or run \`kv member add ${config.id} ${shellWord(line.address)} --learner\``
  );
}
