/**
 * /api/v1/members: shows and changes the members at any node. It asks the leaders how far they are,
 * and makes a change with the caller's own MEMBER command.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { Failure } from '../../base/errors.ts';
import { type Fields, fieldsIn } from '../../base/json.ts';
import type { NodeId } from '../../base/units.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { type MemberChange, readChange, wordsOf } from '../../core/roster/change.ts';
import { readId } from '../../core/roster/record.ts';
import { isLeading, isTransferring } from '../../node/group.ts';
import { currentRecord } from '../../node/membership/changes.ts';
import { stretched } from '../../node/replicas/timeouts.ts';
import { catalogOf } from '../../runtime/catalog.ts';
import { foreignPeers } from '../../runtime/members/foreign-peers.ts';
import { standingText } from '../../runtime/members/standing.ts';
import type { MemberFacts } from '../facts.ts';
import { planWithMoves } from '../groups/plan.ts';
import type { Sources } from '../host.ts';
import {
  type Answer,
  DONE,
  errorBody,
  json,
  LOGIN_ENDED,
  refusal,
  unavailable,
} from '../http/answer.ts';
import { type Caller, logAction } from '../http/callers.ts';
import type { LocalConnectors } from '../http/connectors.ts';
import type { Members } from '../http/members.ts';
import { type Exchange, FIGURES, type Route } from '../http/route.ts';
import type { BodyLimit } from '../http/transfer.ts';
import { sendChanges } from '../settings/setting-route.ts';
import { MEMBERS_PATH, type MemberPlan, type MembersView } from './types.ts';
import { Estimates, membersView, type NodeReport, newestReports, nodeReport } from './view.ts';

const REPORT_PATH = '/api/v1/peer/members';
const TRANSFER_PATH = '/api/v1/peer/leader/';
const TRANSFER_WITHIN_MS = 5000;
const TRANSFER_AGAIN_MS = 1000;
const LOOK_EVERY_MS = 20;
const BODY_LIMIT: BodyLimit = {
  bytesMax: 32 * 1024,
  code: 'BAD_MEMBER_CHANGE',
  detail: 'a change has at most 32 KiB',
};
const BAD_BODY = 'the body is an object with one of add, remove and move';

type MemberSources = Sources<MemberFacts, 'log' | 'ask' | 'moving' | 'links'>;

const refused = ({ code, detail }: Failure): Answer =>
  refusal(code === 'BAD_MEMBER_CHANGE' ? 400 : 409, code, detail);

const bad = (detail: string): Answer => refused({ code: 'BAD_MEMBER_CHANGE', detail });

export class MemberRoutes {
  readonly #sources: MemberSources;
  readonly #members: Members;
  readonly #connectors: LocalConnectors;
  readonly #estimates = new Estimates();

  constructor(sources: MemberSources, members: Members, connectors: LocalConnectors) {
    this.#sources = sources;
    this.#members = members;
    this.#connectors = connectors;
  }

  routes(): Route[] {
    const { node, moving } = this.#sources;
    const changing = (act: (body: Fields, caller: Caller) => Promise<Answer>) =>
      ({
        methods: ['POST'],
        needs: 'members',
        answer: (exchange: Exchange, caller: Caller | null) => this.#post(exchange, caller!, act),
      }) as const;
    const transfer = ({ rest }: Exchange): Answer => {
      const target = readId(rest);
      if (target !== null) this.#transferOwn(target);
      return DONE;
    };
    return [
      { ...FIGURES, path: MEMBERS_PATH, answer: () => this.#list() },
      { ...changing((body, caller) => this.#change(body, caller)), path: MEMBERS_PATH },
      { ...changing((body, caller) => this.#lead(body, caller)), path: `${MEMBERS_PATH}/leader` },
      { ...FIGURES, path: REPORT_PATH, answer: () => json(200, nodeReport(node, moving())) },
      { methods: ['PUT'], needs: 'peer', path: `${TRANSFER_PATH}*`, answer: transfer },
    ];
  }

  async #list(): Promise<Answer> {
    const { node } = this.#sources;
    const isOut = node.roster.standing === 'removed' || catalogOf(node) === null;
    return isOut ? this.#notHere() : json(200, this.#view(await this.#reports()));
  }

  /** It names the members, so that the caller can ask one of them. */
  #notHere(): Answer {
    const text = standingText(this.#sources.node)?.replace(/^\w+: /, '');
    const body = text
      ? errorBody('NOT_A_MEMBER', text)
      : errorBody('UNAVAILABLE', 'this node has no cluster yet');
    return json(503, { ...body, addresses: this.#members.peers.map(({ address }) => address) });
  }

  #view(reports: readonly NodeReport[]): MembersView {
    const { node, links } = this.#sources;
    return membersView(node, reports, this.#estimates, foreignPeers(node, links()));
  }

  async #reports(): Promise<NodeReport[]> {
    const { node, moving } = this.#sources;
    const answers = (await this.#members.askPeers(REPORT_PATH)) as (NodeReport | null)[];
    const isOurs = (report: NodeReport | null): report is NodeReport =>
      report?.cluster === node.cluster && Array.isArray(report.groups);
    return [nodeReport(node, moving()), ...answers.filter(isOurs)];
  }

  async #post(
    { transfer }: Exchange,
    caller: Caller,
    act: (body: Fields, caller: Caller) => Promise<Answer>,
  ): Promise<Answer> {
    const { node } = this.#sources;
    const bytes = await transfer.readBody(BODY_LIMIT);
    if ('status' in bytes) return bytes;
    const body = fieldsIn(`${bytes}` || '{}');
    if (body === null || Array.isArray(body)) return bad('the body is not a JSON object');
    if (!caller.isValid()) return LOGIN_ENDED;
    if (node.roster.standing !== 'member' || catalogOf(node) === null) return this.#notHere();
    return await act(body, caller);
  }

  async #change(body: Fields, caller: Caller): Promise<Answer> {
    const { node } = this.#sources;
    const change = changeIn(body);
    if (typeof change === 'string') return bad(change);
    const reports = await this.#reports();
    const view = this.#view(reports);
    const leader = reports.find((report) => report.node === view.leader);
    if (leader === undefined) return unavailable('no leader answers');
    if (leader.revision > node.roster.revision) return unavailable('this node is behind');
    const record = currentRecord(node);
    if (typeof record === 'string') return bad(record);
    const steps = planWithMoves(node, record, change, {
      voters: newestReports(reports)[0]!.voters,
      reachable: view.members.filter(({ isReachable }) => isReachable).map(({ id }) => id),
      addressOf: (id) => node.roster.addressOf(id),
    });
    if ('code' in steps) return refused(steps);
    const { plan } = body;
    if (plan === true) return json(200, { steps, isRecorded: false } satisfies MemberPlan);
    const words = wordsOf(change);
    logAction(this.#sources.log, caller, 'member.requested', `asks for: ${words.join(' ')}`);
    // The others will ask it at its new address, where it does not answer yet.
    const successor =
      change.kind === 'move' && change.id === view.leader ? this.#successorIn(view) : null;
    if (successor !== null) await this.#transfer(successor);
    const failed = await sendChanges(this.#connectors, caller, [words], 'BAD_MEMBER_CHANGE');
    if (failed === null) return json(200, { steps, isRecorded: true } satisfies MemberPlan);
    if (failed.code === 'FORBIDDEN') return refusal(403, failed.code, failed.detail);
    return failed.code === 'BAD_MEMBER_CHANGE' ? refused(failed) : unavailable(failed.detail);
  }

  async #lead({ to }: Fields, caller: Caller): Promise<Answer> {
    const view = this.#view(await this.#reports());
    if (view.leader === null) return unavailable('no leader answers');
    const id = to ?? this.#successorIn(view);
    if (id === null) return refused({ code: 'UNSAFE_CHANGE', detail: 'no other voter answers' });
    const target = view.members.find((member) => member.id === id);
    if (target?.role !== 'voter' || target.state !== 'active') {
      return bad(`node ${JSON.stringify(id)} is not an active voter`);
    }
    if (!this.#voters.includes(target.id)) {
      return bad(`node ${id} has no vote in group 0; these have: ${this.#voters.join(', ')}`);
    }
    if (!target.isReachable) {
      return refused({ code: 'UNSAFE_CHANGE', detail: `node ${id} does not answer the leader` });
    }
    logAction(this.#sources.log, caller, 'member.requested', `asks for: node ${id} as the leader`);
    const hasMoved = await this.#transfer(target.id as NodeId);
    return hasMoved ? json(200, { leader: id }) : unavailable(`node ${id} has not taken over`);
  }

  /** The voters of group 0. */
  get #voters(): number[] {
    return currentConfiguration(catalogOf(this.#sources.node)!.raft).voters.map(({ id }) => id);
  }

  /** The voter that can take over soonest. */
  #successorIn({ members }: MembersView): NodeId | null {
    const able = members
      .filter(
        ({ id, role, isLeader }) => role === 'voter' && this.#voters.includes(id) && !isLeader,
      )
      .filter(({ state, isReachable }) => state === 'active' && isReachable);
    return (able.sort((left, right) => left.lag! - right.lag!)[0]?.id ?? null) as NodeId | null;
  }

  /** Returns whether the target leads group 0. The leaders of the other groups are balanced. */
  async #transfer(target: NodeId): Promise<boolean> {
    const { node } = this.#sources;
    const isDone = (): boolean => catalogOf(node)?.raft.leader === target;
    const giveUpAt = performance.now() + stretched(TRANSFER_WITHIN_MS, node.config);
    for (let askAt = 0; !isDone() && performance.now() < giveUpAt; await sleep(LOOK_EVERY_MS)) {
      if (performance.now() < askAt) continue;
      askAt = performance.now() + TRANSFER_AGAIN_MS;
      this.#transferOwn(target);
      void this.#members.askPeers(`${TRANSFER_PATH}${target}`, {});
    }
    return isDone();
  }

  #transferOwn(target: NodeId): void {
    const { node, ask } = this.#sources;
    const group = catalogOf(node);
    if (group === null || !isLeading(group) || isTransferring(group)) return;
    if (target !== node.config.id) ask({ kind: 'transfer', group: group.id, target });
  }
}

/** It goes through the words of the command, so that both have the same checks. */
function changeIn({ plan = false, ...body }: Fields): MemberChange | string {
  const [[kind, value] = [], ...others] = Object.entries(body);
  if (others.length > 0 || typeof plan !== 'boolean') return BAD_BODY;
  const idWord = (id: unknown): string => (typeof id === 'number' ? `${id}` : '');
  const pairOf = (item: unknown): string[] => {
    const { id, address, role = 'voter' } = (item ?? {}) as Fields;
    const words = [idWord(id), typeof address === 'string' ? address : ''];
    return role === 'voter' ? words : [...words, role === 'learner' ? 'LEARNER' : ''];
  };
  if (kind === 'move') return readChange(['MEMBER', 'MOVE', ...pairOf(value)]);
  if (!Array.isArray(value)) return BAD_BODY;
  if (kind === 'remove') return readChange(['MEMBER', 'REMOVE', ...value.map(idWord)]);
  const hasBadRole = value.some((item) => ![undefined, 'voter', 'learner'].includes(item?.role));
  if (kind !== 'add' || hasBadRole) return kind === 'add' ? 'a role is voter or learner' : BAD_BODY;
  return readChange(['MEMBER', 'ADD', ...value.flatMap(pairOf)]);
}
