/**
 * A node: the machines of one process, behind the interface in contract.ts.
 *
 * All input arrives through `input` or `turn`. The node touches no socket, file or clock.
 */

import type { Failure } from '../base/errors.ts';
import { type Millis, NEVER, ZERO_TICKET } from '../base/units.ts';
import { Budget } from '../core/budget/budget.ts';
import { expectChanges } from '../core/changing-fields.ts';
import type { DiskCompletion } from '../core/disk.ts';
import { DamagedValue } from '../core/engine/cold/values.ts';
import { clearStoreOut, newStoreOut } from '../core/engine/state.ts';
import { FormationOut } from '../core/formation/state.ts';
import { newIdentityOut } from '../core/identity/state.ts';
import { identity } from '../core/identity/step.ts';
import { newPeerFrameView } from '../core/protocol/peer-frame.ts';
import { PLAIN_HEADROOM, type WireMetrics } from '../core/protocol/writer.ts';
import { ResultLane } from '../core/results.ts';
import { LOG_START } from '../core/wal/flush.ts';
import { newWalOut } from '../core/wal/state.ts';
import { serverStatus } from './admin/server-status.ts';
import { awaitsRepair } from './apply.ts';
import { exceededLimit } from './cache/oversized.ts';
import { Cache } from './cache/state.ts';
import { newLifecycle } from './charts/lifecycle.ts';
import { Connections } from './clients/connection-table.ts';
import { PlacementState } from './cluster/placement.ts';
import { Roster } from './cluster/roster.ts';
import { Counters } from './common.ts';
import type { NodeConfig } from './config.ts';
import type { NodeDriver, NodeEvent, NodePorts, StepObserver } from './contract.ts';
import { DirectReads } from './direct/state.ts';
import { countDirectReads } from './direct/step.ts';
import { waitMsOf } from './direct/tickets.ts';
import { DirectoryState } from './directory/state.ts';
import { directoryServer } from './directory/step.ts';
import { EntryTraffic } from './entries/state.ts';
import { TokenKeys } from './etcd/token-keys.ts';
import { Feeds } from './feeds/state.ts';
import { nodeDeadline } from './housekeeping.ts';
import { DiskProgress } from './leadership/stalled-disk.ts';
import { listMembers, prepareMemberChange } from './membership/changes.ts';
import { MemberWatch } from './membership/state.ts';
import { Timings } from './metrics/stages.ts';
import { Throttle } from './proposals/throttle.ts';
import { pubSubServer } from './pubsub/server.ts';
import { PubSubState } from './pubsub/state.ts';
import { Redelivery } from './redelivery/state.ts';
import { newSetBackWatch } from './repair/set-back.ts';
import { USERS_LAG_MS } from './replicas/timeouts.ts';
import { DiskRouter } from './replication/disk-router.ts';
import { knownLevel, leastLevel, offeredLevel } from './replication/feature-level.ts';
import { FewWriters, letSyncWait } from './replication/few-writers.ts';
import { PeerLevels } from './replication/peer-levels.ts';
import { newSyncInTurn } from './replication/sync-in-turn.ts';
import { REQUEST_FEATURES } from './request-features.ts';
import { redirectAddress } from './requests/redirect-address.ts';
import { RequestTimeout } from './requests/request-timeout.ts';
import { newRunningEntry } from './requests/running-entry.ts';
import { ScriptCosts } from './requests/script-costs.ts';
import { ServedStreams } from './requests/served-streams.ts';
import { Summary } from './requests/summary.ts';
import { PostponedReads } from './routing/postponed-reads.ts';
import { stagerOf } from './routing/stager.ts';
import { UserWatch } from './routing/users.ts';
import { ScriptEffects } from './script-effects/state.ts';
import { beginEffects } from './script-effects/step.ts';
import { Crossings } from './spreading/crossings.ts';
import { Planner } from './spreading/planner.ts';
import type { NodeState } from './state.ts';
import { DiskSpace } from './storage/disk-space.ts';
import { startIdentity } from './storage/identity.ts';
import { LogCredit } from './storage/log-credit.ts';
import { MemoryRoom } from './storage/memory-room.ts';
import { serveRead } from './streaming/served-read.ts';
import { openSource } from './streaming/step.ts';
import { turn } from './turn.ts';
import { stopAtDamage } from './values/damage.ts';
import { ValueWork } from './values/state.ts';
import { Waiters } from './waiters/state.ts';
import { watchingServer } from './watch/server.ts';
import { WatchState } from './watch/state.ts';

export class Node implements NodeDriver {
  readonly state: NodeState;

  /** `stopwatch` returns microseconds, for metrics within a turn. Null turns those off. */
  constructor(
    givenConfig: NodeConfig,
    ports: NodePorts,
    stopwatch: (() => number) | null = null,
    observer: StepObserver | null = null,
  ) {
    const config = { ...givenConfig };
    const crossings = new Crossings(() => state);
    const summary = new Summary();
    const roster = new Roster(config);
    const nonce = 1 + Math.floor(ports.entropy.word() / 2);
    const pubsub = new PubSubState(config);
    const waiters = new Waiters();
    const feeds = new Feeds(config, pubsub, waiters);
    const port = ports.reader ?? null;
    const direct = new DirectReads(port);
    const counted = (reads: number, ticketed: number) => countDirectReads(state, reads, ticketed);
    const state: NodeState = {
      config,
      givenConfig,
      ports,
      observer,
      lifecycle: newLifecycle(),
      phase: 'identifying',
      failure: null,
      now: 0 as Millis,
      previousTurnAt: 0 as Millis,
      awakeSince: 0 as Millis,
      wall: 0,
      nonce,
      streams: 0,
      inputs: [],
      frame: newPeerFrameView(),
      diskRouter: new DiskRouter(ports.disk, ports.values),
      values: new ValueWork(),
      streamed: { served: new Map(), lastNumber: 0, remote: new Set(), dueAt: NEVER, workLimit: 0 },
      adoptRead: (read) => serveRead(state, read),
      identity: identity.init({
        nodeId: config.id,
        dataPrefixes: ['wal-', 'snapshot-', 'values-'],
      }),
      identityOut: newIdentityOut(),
      self: null,
      cluster: null,
      adopting: null,
      wal: null,
      walOut: newWalOut(),
      entries: new EntryTraffic(),
      toldDurability: null,
      walEvents: [],
      walReads: [],
      syncedEnd: LOG_START,
      appendedBytes: 0,
      formation: null,
      formationOut: new FormationOut(),
      initialMembers: [],
      storedIdentity: null,
      recovery: null,
      repair: null,
      setBack: newSetBackWatch(config.positionsMs),
      loading: [],
      connections: new Connections({
        nodeId: config.id,
        net: ports.net,
        access: ports.access,
        limits: config.limits,
        turnWorkMax: config.turnWorkMax,
        estimate: (requests, row, call) => summary.accept(state, requests, row, call),
        reader: port && { port, nodeId: config.id, waitMs: waitMsOf(config), counted },
        local: {
          server: config.server,
          metrics: () => wireMetrics(state),
          status: () => serverStatus(state),
          level: () => knownLevel(state),
          offeredLevel: () => offeredLevel(state),
          leastLevel: () => leastLevel(state),
          members: () => listMembers(state),
          secretWord: () => ports.entropy.word(),
          outage: { saysLoading: config.saysLoadingAtStart, isStarting: true },
          directory: directoryServer(() => state),
          pubsub: pubSubServer(() => state),
          watching: watchingServer(() => state),
          crossings,
          stager: stagerOf(
            () => state,
            (...word) => exceededLimit(state, ...word),
          ),
          ring: () => ({
            groups: (state.ring?.groups ?? 1) - 1,
            tagPatterns: state.ring?.tagPatterns ?? '',
            spreadPrefixes: state.ring?.spreadPrefixes ?? '',
          }),
          addressOf: (id) => redirectAddress(state, id),
        },
      }),
      direct,
      readerGuard: direct,
      cache: new Cache(),
      usersLagMsMax: USERS_LAG_MS,
      userWatch: new UserWatch(),
      postponedReads: new PostponedReads(),
      roster,
      memberWatch: new MemberWatch(),
      pubsub,
      usesPubSub: false,
      directory: new DirectoryState(),
      redelivery: new Redelivery(),
      waiters,
      usesWaiters: false,
      watch: new WatchState(feeds.history, config, nonce),
      usesWatch: false,
      feeds,
      etcd: null,
      compactsEtcd: false,
      tokenKeys: new TokenKeys(),
      summary,
      planner: new Planner(),
      crossings,
      features: REQUEST_FEATURES,
      reasons: [],
      served: new ServedStreams(config.forwardReplyBytesMax, config.forwardKeptBytesMax),
      forwarded: new ResultLane(),
      foreign: new Map(),
      levels: new PeerLevels(),
      loggedRaise: null,
      oldLevel: { isRaising: false, refusesClients: false, oldGroups: new Set() },
      swim: null,
      gossipAt: NEVER,
      peers: null,
      groups: [],
      awake: [],
      sleepers: { wakeAt: Number.POSITIVE_INFINITY, contentBytes: 0, entries: 0 },
      routes: [],
      placement: new PlacementState(),
      ring: null,
      storeOut: newStoreOut(PLAIN_HEADROOM, config.turnValueBytesMax),
      storeBudget: new Budget(config.turnWorkMax),
      scriptCosts: new ScriptCosts(config),
      effects: new ScriptEffects(() => beginEffects(state)),
      requestTimeout: new RequestTimeout(config),
      pausedJob: null,
      running: newRunningEntry(),
      firstGroup: 0,
      mustStoresRest: false,
      stopping: null,
      records: [],
      reservedBytes: 0,
      lastTicket: ZERO_TICKET,
      syncInTurn: newSyncInTurn(ports.blockingDisk ?? null),
      fewWriters: new FewWriters(),
      nextSweep: 0 as Millis,
      peakBytes: 0,
      nextMembershipUpdate: 0 as Millis,
      nextReclaim: 0 as Millis,
      logCredit: new LogCredit(),
      throttle: new Throttle(),
      leaderContactAt: null,
      diskProgress: new DiskProgress(),
      space: new DiskSpace(new MemoryRoom(config)),
      counters: new Counters(),
      isHousekeeping: true,
      housekeepingAt: 0,
      hasGrown: false,
      timersAt: 0,
      timings: new Timings([...roster.links.keys()], stopwatch),
    };
    this.state = expectChanges(state);
    const { logins, outlets } = state.connections;
    outlets.open = (handle) => openSource(state, handle);
    logins.users.firstUsers = config.firstUsers;
    logins.accessControl.isProtected = config.isProtected;
    logins.load('', 0);
    logins.users.isKnown = false;
    logins.accessControl.refusals.witness = logins.witness(() => state.wall);
    logins.accessControl.checkMembers = (login, words) => prepareMemberChange(state, login, words);
    if (ports.access.audited !== null) {
      const addressOf = (id: number): string => logins.addressOf(id);
      logins.accessControl.authors.host = { node: config.id, wall: () => state.wall, addressOf };
    }
    startIdentity(state);
  }

  get failure(): Failure | null {
    return this.state.failure;
  }

  input(event: NodeEvent): void {
    this.state.inputs.push(event);
  }

  canWait({ code }: DiskCompletion): boolean {
    return this.state.fewWriters.isOn && code === 'OK' && letSyncWait(this.state);
  }

  turn(now: Millis, wall: number, micros = now * 1000): void {
    clearStoreOut(this.state.storeOut, this.state.pausedJob !== null);
    this.state.storeBudget.spent = 0;
    this.state.storeBudget.limit = this.state.config.turnWorkMax;
    const isInJob = this.state.pausedJob !== null && !awaitsRepair(this.state);
    this.state.requestTimeout.beginTurn(now, isInJob);
    this.state.forwarded.clear();
    try {
      turn(this.state, now, wall, micros);
    } catch (error) {
      if (!(error instanceof DamagedValue)) throw error;
      stopAtDamage(this.state, error);
    }
  }

  deadline(): Millis {
    const { connections, phase, now } = this.state;
    const { calls, ready } = connections.out;
    const hasWork = connections.intake.hasQueue || calls.length > 0 || ready.length > 0;
    const mustRoute = hasWork && phase !== 'failed' && phase !== 'stopped';
    return mustRoute ? now : nodeDeadline(this.state);
  }
}

function wireMetrics(node: NodeState): WireMetrics {
  const { latencies, loans } = node.connections;
  loans.count();
  return {
    opsGet: node.counters.gets,
    opsPut: node.counters.puts,
    p99GetMicros: latencies.gets.quantile(0.99),
    p99PutMicros: latencies.puts.quantile(0.99),
  };
}
