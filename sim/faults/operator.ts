/**
 * An operator who adds, removes and moves members with MEMBER commands, at any node and under all
 * faults. Changes overlap, and some take an earlier one back.
 *
 * 1. A command is repeated until it is recorded or refused.
 * 2. A moved node is restarted at its new address. A removed one is asked for a stale read, and
 *    later gets an empty disk.
 * 3. When faults end, it removes the lost nodes and makes all others voters.
 */
import type { NodeId } from '../../src/base/units.ts';
import { allMembers, isJoint } from '../../src/core/members.ts';
import { encodeCommands, RespReader, textOf } from '../../src/core/protocol/resp/client.ts';
import { currentConfiguration } from '../../src/core/raft/state.ts';
import type { MemberLine } from '../../src/core/roster/record.ts';
import { violate } from '../check/online/violate.ts';
import { nodeIds } from '../run/config.ts';
import { hasAllStores, isRing } from '../run/membership.ts';
import type { Client } from '../scenarios/client.ts';
import type { Scenario } from '../scenarios/scenario.ts';
import type { ClientConnection } from '../world/net-clients.ts';
import type { Stream } from '../world/streams.ts';
import { eventKind } from '../world/trace.ts';

const OPERATOR_EVENT = eventKind('operator');
const POLL_US = 100_000;
/** Longer than a node takes to time a request out. */
const PATIENCE_MS = 8_000;
/** A forwarded copy of a command with an unknown outcome may still be on its way for this long. */
const UNCERTAIN_MS = 3_000;
/** The chances in each poll. */
const RESTART_PERMILLE = 200;
const WIPE_PERMILLE = 60;
const PASSING = /^(LOADING|CLUSTERDOWN|TRYAGAIN|REFUSED|MISCONF|ERR FEATURE_LEVEL)/;

type Wanted = Pick<MemberLine, 'id' | 'role' | 'address'>;

export class Operator {
  readonly #scenario: Scenario;
  readonly #stream: Stream;
  #command: readonly (string | number)[] | null = null;
  #attempt: { readonly connection: ClientConnection; readonly sentMs: number } | null = null;
  #uncertainUntilMs = 0;
  #moves = 0;
  /** Clients of nodes that knew of their removal when the client asked. */
  readonly #readers = new Map<NodeId, Client>();
  readonly #dismissed = new Set<NodeId>();
  #phase: 'changing' | 'restoring' | 'over' = 'over';

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
    this.#stream = scenario.world.streams.stream('operator');
    scenario.cluster.isChangeAsked = () =>
      this.#command !== null || scenario.world.elapsedMs() < this.#uncertainUntilMs;
  }

  start(): void {
    if (this.#scenario.cluster.config.founders === null) return;
    this.#phase = 'changing';
    this.#poll();
  }

  restore(): void {
    if (this.#phase === 'changing') this.#phase = 'restoring';
  }

  end(): void {
    this.#phase = 'over';
  }

  /** Whether the nodes that are not lost are the members, and no other node votes. */
  get isRestored(): boolean {
    if (this.#phase === 'over') return true;
    const { cluster, groups } = this.#scenario;
    const core = cluster.world.nodes.filter((id) => !cluster.lost.has(id));
    const isPlaced = ({ id, address }: Wanted): boolean =>
      cluster.lost.has(id) || cluster.sites.addressOf(id) === address;
    const hasCore = (group: (typeof groups)[number]): boolean => {
      const leader = this.#scenario.leaderState(group);
      if (leader === null || isJoint(currentConfiguration(leader))) return false;
      const { voters } = currentConfiguration(leader);
      if (isRing(cluster)) {
        const members = allMembers(currentConfiguration(leader)).map(({ store }) => store);
        const hasAll = core.every((id) => members.includes(cluster.stores.get(id)!));
        return voters.every(({ id }) => core.includes(id)) && (group > 0 || hasAll);
      }
      const stores = core.map((id) => cluster.stores.get(id));
      return voters.map(({ store }) => store).join() === stores.join();
    };
    const isIdle = !cluster.isChangeAsked() && this.#restoring() === null;
    return isIdle && this.#wanted().every(isPlaced) && groups.every(hasCore);
  }

  /** Draws a command. No change starts while a store is lost or may be damaged. */
  change(stream: Stream): void {
    const { cluster, world } = this.#scenario;
    if (this.#command !== null || cluster.atlas.isBusy || !hasAllStores(cluster, true)) return;
    const wanted = stream.shuffle([...this.#wanted()]);
    const spare = stream.shuffle(world.nodes.filter((id) => wanted.every((it) => it.id !== id)));
    const count = stream.pick([1, 1, 2, 3]);
    const role = (): string[] => (stream.permille(250) ? ['LEARNER'] : []);
    const [one] = wanted as [Wanted];
    const leader = this.#scenario.leader(stream.pick(this.#scenario.groups)) ?? one.id;
    const kind = stream.weighted([2 * spare.length, wanted.length - 1, 1, 1]);
    if (kind === 0) {
      const added = spare.slice(0, count);
      this.#command = ['ADD', ...added.flatMap((id) => [id, this.#addressOf(id), ...role()])];
    } else if (kind === 1) {
      const ids = wanted.slice(0, count).map(({ id }) => id);
      this.#command = ['REMOVE', ...(stream.permille(400) ? [leader, ...ids.slice(1)] : ids)];
    } else if (kind === 2) this.#command = ['MOVE', one.id, `host${++this.#moves}:${one.id}`];
    else {
      const { id, address, role: now } = wanted.find((it) => it.role === 'leaving') ?? one;
      this.#command = ['ADD', id, address, ...(now === 'voter' ? ['LEARNER'] : [])];
    }
  }

  #addressOf(id: NodeId): string {
    return this.#scenario.cluster.sites.addressOf(id);
  }

  #wanted(): readonly Wanted[] {
    const { sites, config } = this.#scenario.cluster;
    const first = (id: NodeId): Wanted => ({ id, role: 'voter', address: this.#addressOf(id) });
    return sites.newest()?.record.members ?? nodeIds(config.founders!).map(first);
  }

  #poll(): void {
    this.#scenario.world.scheduler.after(POLL_US, OPERATOR_EVENT, 0, () => {
      if (this.#phase === 'over') return;
      if (this.#phase === 'restoring') this.#command ??= this.#restoring();
      this.#send();
      this.#relocate();
      for (const id of this.#scenario.world.nodes) this.#retire(id);
      this.#poll();
    });
  }

  #restoring(): (string | number)[] | null {
    const { cluster, world } = this.#scenario;
    const wanted = this.#wanted();
    const lineOf = (id: NodeId) => wanted.find((line) => line.id === id);
    const missing = world.nodes.find((id) => !cluster.lost.has(id) && lineOf(id)?.role !== 'voter');
    if (missing !== undefined) {
      return ['ADD', missing, lineOf(missing)?.address ?? this.#addressOf(missing)];
    }
    // A lost node that can still send may ask to join again and again.
    const lost = wanted.filter(({ id }) => cluster.lost.has(id) && !this.#dismissed.has(id));
    return lost.length === 0 ? null : ['REMOVE', ...lost.map(({ id }) => id)];
  }

  #send(): void {
    const { world, reachable } = this.#scenario;
    if (this.#attempt !== null && world.elapsedMs() - this.#attempt.sentMs > PATIENCE_MS) {
      this.#answered(null);
    }
    if (this.#command === null || this.#attempt !== null) return;
    const reader = new RespReader();
    const bytes = encodeCommands([['MEMBER', ...this.#command.map(String)]]);
    const connection = world.net.connect(this.#stream.pick(reachable), '127.0.0.1:1', {
      connected: () => connection.send(bytes),
      received: (chunk) => {
        const [reply] = reader.receive(chunk);
        if (reply !== undefined) this.#answered(textOf(reply));
      },
      closed: () => {
        this.#attempt = null;
        if (connection.isConnected) this.#answered(null);
      },
    });
    this.#attempt = { connection, sentMs: world.elapsedMs() };
  }

  /** Null: there was no reply. */
  #answered(text: string | null): void {
    const { world, cluster } = this.#scenario;
    const attempt = this.#attempt;
    this.#attempt = null;
    attempt?.connection.close(true);
    if (text === null || text.startsWith('UNCERTAIN ')) {
      this.#uncertainUntilMs = world.elapsedMs() + UNCERTAIN_MS;
      return;
    }
    if (PASSING.test(text)) return;
    const [verb, ...words] = this.#command!;
    this.#command = null;
    cluster.probes.sometimes('member-change-refused', text.includes('majority'));
    if (text === 'OK') {
      world.faults.count(`member-${`${verb}`.toLowerCase()}`, words[0] as NodeId);
      if (verb !== 'REMOVE') return;
      for (const id of words as NodeId[]) if (cluster.lost.has(id)) this.#dismissed.add(id);
    } else if (!text.startsWith('ERR ')) violate('membership', `MEMBER ${verb} gets ${text}`);
  }

  #relocate(): void {
    const { cluster, world } = this.#scenario;
    for (const { id, address } of this.#wanted()) {
      cluster.sites.relocate(id, address);
      if (this.#addressOf(id) === address || cluster.lost.has(id)) continue;
      if (cluster.node(id) === null || !this.#stream.permille(RESTART_PERMILLE)) continue;
      cluster.probes.sometimes('member-moved', true);
      if (this.#stream.permille(500)) this.#scenario.shutDown(id);
      else {
        world.process(id).crash('process');
        this.#scenario.start(id);
      }
    }
  }

  #retire(id: NodeId): void {
    const { cluster, groups } = this.#scenario;
    const reader = this.#readers.get(id);
    if (reader?.reply?.code === null) violate('membership', `the removed node ${id} serves a read`);
    if (reader !== undefined && (reader.reply !== null || reader.isClosed)) {
      cluster.probes.sometimes('removed-node-refused', reader.reply !== null);
      reader.close();
    }
    const state = cluster.node(id)?.state;
    if (state === undefined || state.self === null || cluster.lost.has(id)) return;
    const { store } = state.self;
    const isIt = (other: { readonly store: string }): boolean => other.store === store;
    if (reader === undefined && state.roster.record?.removed.some(isIt) === true) {
      const client = this.#scenario.connect(id, 'operator');
      client.getStale('k0');
      this.#readers.set(id, client);
      return;
    }
    const isOut = (group: (typeof groups)[number]): boolean => {
      const leader = this.#scenario.leaderState(group);
      return leader !== null && !allMembers(currentConfiguration(leader)).some(isIt);
    };
    const isBuried = cluster.sites.newest()?.record.removed.some(isIt) === true;
    const isDue = this.#phase === 'restoring' || this.#stream.permille(WIPE_PERMILLE);
    if (!isBuried || !isDue || !groups.every(isOut)) return;
    this.#scenario.replaceDisk(id);
    this.forget(id);
  }

  /** The node has another store now. */
  forget(id: NodeId): void {
    this.#readers.get(id)?.close();
    this.#readers.delete(id);
  }
}
