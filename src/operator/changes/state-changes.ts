/**
 * Inspects a node after each turn with housekeeping, and logs changes of its phase, cluster, leader and
 * role. Also counts what only shows by comparing two turns.
 */

import { NOBODY, type NodeId } from '../../base/units.ts';
import { SERVED_LEVEL_MIN } from '../../core/capabilities.ts';
import type { Policy, Settings } from '../../core/types.ts';
import type { Phase } from '../../node/charts/lifecycle.ts';
import { storesOf } from '../../node/directory/topology.ts';
import type { Group } from '../../node/group.ts';
import { catalogOf } from '../../runtime/catalog.ts';
import type { DaemonLog } from '../../runtime/log/log.ts';
import type { PeerDiagnosis } from '../../runtime/peers/diagnosis.ts';
import type { ChangeFacts } from '../facts.ts';
import { checkClock } from '../health/clock-check.ts';
import { explainNoLeader, stateCheck } from '../health/health.ts';
import { phaseNames } from '../health/phase-names.ts';
import { GroupWatch } from './group-changes.ts';
import { type Asked, ignoredFlags } from './ignored-flags.ts';
import { passwordWarning } from './ignored-password.ts';
import { ProgressLog } from './progress.ts';

/** Without a leader the log says why, this often. */
const EXPLAIN_EVERY_MS = 5000;
/** Checks that allocate run this often, not after every turn. */
const CHECK_EVERY_MS = 1000;

const DISK_STALLED =
  'the disk is stalled: if this node leads, it transfers leadership to a node with more of the log';

export interface WatchOptions {
  readonly node: ChangeFacts;
  readonly log: DaemonLog;
  readonly asked: Asked;
  readonly diagnosePeers: () => PeerDiagnosis;
  readonly linksDown: () => readonly NodeId[];
  /** Called once for each election of group 0 that this node sees. */
  readonly elected: (election: { readonly term: number; readonly leader: NodeId }) => void;
}

/** False: `stateCheck` finds nothing. */
function mayBeUnsound({ groups }: ChangeFacts): boolean {
  for (const { rebuild, hashes, store } of groups)
    if (rebuild !== null || hashes.tiedIndex > 0 || store.slab.cold.awaited !== null) return true;
  return false;
}

export class Watch {
  readonly #node: ChangeFacts;
  readonly #log: DaemonLog;
  readonly #options: WatchOptions;
  readonly #groups: GroupWatch;
  readonly #progress: ProgressLog;
  #peerProblems: readonly string[] = [];
  #settings: Settings | null = null;
  #catalogChanges = 0;
  #policy: Policy | null = null;
  #phase: Phase | null = null;
  #cluster: string | null = null;
  #leader: NodeId = NOBODY;
  #role = '';
  #term = 0;
  /** The last term in which this node knew a leader. */
  #ledTerm: number | null = null;
  #commitIndex: number | null = null;
  #appliedIndex = 0;
  #isClockSkewed = false;
  #isDiskStalled = false;
  #storesSetBack = 0;
  #scriptMismatches = 0;
  #values = { damageFindings: 0, repairs: 0, lost: 0 };
  #readFault: string | null = null;
  #passwordWarning: string | null = null;
  #state = '';
  #isSound = false;
  #checkAt = 0;
  #explainAt: number | null = null;
  #commits = 0;
  /** When an entry was last applied, on the node's clock; null: never. */
  lastAppliedAt: number | null = null;

  /** Flags that the cluster's settings override. */
  ignored: readonly string[] = [];

  constructor(options: WatchOptions) {
    const { node, log } = options;
    this.#node = node;
    this.#log = log;
    this.#options = options;
    this.#groups = new GroupWatch(node, log);
    this.#progress = new ProgressLog(node, log);
  }

  /** Entries that became committed, as this node saw it. */
  get commits(): number {
    return this.#commits + this.#groups.commits;
  }

  /** For the health pages. Without a leader, the `leader` check names the problems with peers. */
  get warnings(): string[] {
    const { isSkewed, detail } = checkClock(this.#node);
    const problems = this.#leader === NOBODY ? [] : this.#peerProblems;
    const password = this.#passwordWarning === null ? [] : [this.#passwordWarning];
    return [...this.ignored, ...password, ...problems, ...(isSkewed ? [detail] : [])];
  }

  /** The steps of a long start or catch-up, for the health pages. */
  get progress(): string[] {
    return this.#progress.notes;
  }

  /** Counts what group 0 has committed and applied. Call it after every turn. */
  countProgress(now: number): void {
    const group = catalogOf(this.#node);
    if (group === null) return;
    const { raft, store } = group;
    this.#commits += raft.commitIndex - (this.#commitIndex ?? raft.commitIndex);
    this.#commitIndex = raft.commitIndex;
    if (store.appliedIndex !== this.#appliedIndex) this.lastAppliedAt = now;
    this.#appliedIndex = store.appliedIndex;
  }

  look(now: number): void {
    const node = this.#node;
    const group = catalogOf(node);
    const settings = group?.store.settings ?? null;
    if (node.phase !== this.#phase) this.#notePhase();
    if (node.cluster !== this.#cluster) this.#noteCluster();
    if (group !== null) this.#lookAtRaft(group);
    const isKnown =
      group?.store.catalogChanges === this.#catalogChanges &&
      settings === this.#settings &&
      node.placement.record === this.#policy;
    if (settings !== null && !isKnown && node.pausedJob === null) this.#noteSettings(settings);
    if (node.diskProgress.isStalled !== this.#isDiskStalled) this.#noteDisk();
    if (node.counters.storesSetBack !== this.#storesSetBack) this.#noteSetBack();
    const isDue = now >= this.#checkAt;
    const isSplit = (settings?.groupCount ?? 1) > 1;
    // With several groups it would visit all of them in every turn.
    if (isDue || (!isSplit && (!this.#isSound || mayBeUnsound(node)))) this.#lookAtState();
    // After a start, a replica can be dropped in the same turn in which the settings are applied.
    if (isSplit || node.groups.length > 1) this.#groups.look(isDue && isSplit);
    if (this.#leader === NOBODY || this.#explainAt !== null) this.#explain(now);
    if (!isDue) return;
    this.#checkAt = now + CHECK_EVERY_MS;
    this.#progress.look(now);
    this.#lookAtClock();
    this.#lookAtPeers();
    this.#lookAtPassword();
    this.#lookAtValues();
    if (node.entries.lastFault !== this.#readFault) this.#noteReadFault();
    if (node.effects.mismatches !== this.#scriptMismatches) this.#noteScriptMismatch();
  }

  #lookAtValues(): void {
    const { damageFindings, repairs } = this.#node.values;
    const lost = this.#node.groups.reduce((sum, { store }) => sum + store.slab.cold.lost, 0);
    const before = this.#values;
    this.#values = { damageFindings, repairs, lost };
    if (damageFindings !== before.damageFindings || repairs !== before.repairs) {
      const text = `damaged values in this node's files: ${damageFindings} found, ${repairs} repaired. Test the disk`;
      this.#log.warn({ component: 'node', event: 'value.damaged' }, text);
    }
    if (lost <= before.lost) return;
    this.#log.error(
      { component: 'node', event: 'value.lost' },
      `VALUE_DAMAGED: values without a good copy on any member: ${lost}. A backup names their keys; see docs/operate/runbooks.md#a-value-is-damaged`,
    );
  }

  #noteScriptMismatch(): void {
    const { mismatches, lastMismatch } = this.#node.effects;
    this.#scriptMismatches = mismatches;
    const line = { component: 'node', event: 'script.mismatch' } as const;
    this.#log.error(
      line,
      `a script in ${lastMismatch} had other effects here than on the leader. This node runs all further scripts of that leader itself. Test the memory of both machines, and report a bug if it is sound`,
    );
  }

  #noteSetBack(): void {
    const { counters, setBack } = this.#node;
    this.#storesSetBack = counters.storesSetBack;
    const line = { component: 'node', event: 'store.set-back' } as const;
    this.#log.warn(line, `STORE_SET_BACK: ${setBack.finding}`);
  }

  #noteReadFault(): void {
    const fault = this.#node.entries.lastFault;
    this.#readFault = fault;
    if (fault === null) return;
    const line = { component: 'node', event: 'disk.unreadable' } as const;
    this.#log.warn(line, `the log is damaged: ${fault}; test or replace the disk`);
  }

  #lookAtPassword(): void {
    const warning = passwordWarning(this.#node);
    if (warning !== null && warning !== this.#passwordWarning)
      this.#log.warn({ component: 'node', event: 'setting.ignored' }, warning);
    this.#passwordWarning = warning;
  }

  #lookAtPeers(): void {
    const { problems } = this.#options.diagnosePeers();
    for (const problem of problems) {
      if (this.#peerProblems.includes(problem)) continue;
      this.#log.warn({ component: 'net', event: 'peer.problem' }, problem);
    }
    this.#peerProblems = problems;
  }

  #notePhase(): void {
    const { phase } = this.#node;
    this.#phase = phase;
    const line = { component: 'node', event: 'node.phase', ...phaseNames(phase) } as const;
    this.#log.info(line, `the node is ${line.phaseName}`);
  }

  #noteCluster(): void {
    const { cluster, self } = this.#node;
    if (cluster === null) return;
    this.#cluster = cluster;
    this.#log.joinCluster(cluster);
    const line = { component: 'node', event: 'node.cluster', store: self?.store } as const;
    this.#log.info(line, `the node belongs to cluster ${cluster}`);
  }

  #lookAtRaft({ raft }: Group): void {
    const { role, leader, currentTerm: term, commitIndex: index } = raft;
    if (role === this.#role && leader === this.#leader && term === this.#term) return;
    const former = this.#leader;
    this.#role = role;
    this.#leader = leader;
    this.#term = term;
    const leads = leader === NOBODY ? 'no node leads' : `node ${leader} leads`;
    const line = { component: 'node', event: 'raft.role', role, leader, term, index } as const;
    const message = `${leads} term ${term}; this node is ${role}`;
    // A node that stops transfers leadership on purpose.
    const isLost = former !== NOBODY && former !== leader && this.#node.stopping === null;
    if (isLost) this.#log.warn(line, `node ${former} no longer leads: ${message}`);
    else this.#log.info(line, message);
    if (leader !== NOBODY) this.#noteLeader(leader, term);
  }

  /** The first leader that a follower hears of may have been elected long before it started. */
  #noteLeader(leader: NodeId, term: number): void {
    const isNew = this.#ledTerm === null ? leader === this.#node.config.id : term > this.#ledTerm;
    this.#ledTerm = term;
    if (isNew) this.#options.elected({ term, leader });
  }

  #noteSettings(settings: Settings): void {
    const { record } = this.#node.placement;
    const [before, level] = [this.#settings?.featureLevel, settings.featureLevel];
    if (before !== undefined && before < SERVED_LEVEL_MIN && level >= SERVED_LEVEL_MIN) {
      const line = { component: 'node', event: 'node.state' } as const;
      this.#log.info(line, `the feature level has risen from ${before} to ${level}`);
    }
    this.#settings = settings;
    this.#policy = record;
    this.#catalogChanges = catalogOf(this.#node)!.store.catalogChanges;
    const known = this.ignored;
    this.ignored = ignoredFlags(this.#options.asked, storesOf(this.#node)!);
    for (const difference of this.ignored.filter((it) => !known.includes(it))) {
      this.#log.warn({ component: 'node', event: 'setting.ignored' }, difference);
    }
  }

  #lookAtClock(): void {
    const { isSkewed, detail } = checkClock(this.#node);
    if (isSkewed === null || isSkewed === this.#isClockSkewed) return;
    this.#isClockSkewed = isSkewed;
    const line = { component: 'node', event: 'node.clock', skewed: isSkewed } as const;
    if (isSkewed) this.#log.warn(line, detail);
    else this.#log.info(line, "the clock is near the voters' median again");
  }

  #noteDisk(): void {
    const { isStalled } = this.#node.diskProgress;
    this.#isDiskStalled = isStalled;
    const line = { component: 'node', event: 'disk.stalled', stalled: isStalled } as const;
    if (isStalled) this.#log.warn(line, DISK_STALLED);
    else this.#log.info(line, 'the disk is no longer stalled');
  }

  #lookAtState(): void {
    const { detail, isGood } = stateCheck(this.#node);
    this.#isSound = isGood;
    if (detail === this.#state) return;
    const wasLogged = this.#state !== '';
    this.#state = detail;
    const line = { component: 'node', event: 'node.state' } as const;
    if (!isGood) this.#log.warn(line, detail);
    else if (wasLogged) this.#log.info(line, 'the state of every group is valid again');
  }

  /** The first warning waits longer than a normal election takes. */
  #explain(now: number): void {
    const { phase, roster } = this.#node;
    const isLed = this.#leader !== NOBODY || phase !== 'serving' || roster.standing === 'removed';
    if (isLed || this.#explainAt === null) this.#explainAt = isLed ? null : now + EXPLAIN_EVERY_MS;
    if (this.#explainAt === null || now < this.#explainAt) return;
    this.#explainAt = now + EXPLAIN_EVERY_MS;
    const why = explainNoLeader(
      this.#node,
      this.#options.linksDown(),
      this.#options.diagnosePeers(),
    );
    this.#log.warn({ component: 'node', event: 'node.waiting' }, why);
  }
}
