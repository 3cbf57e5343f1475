/**
 * Reads a running cluster over HTTP, at whichever node can answer.
 *
 * It learns the members from the nodes. With one group any node will do, so the others are only a
 * reserve for the given ones: they may be out of reach, or refuse callers from this machine.
 */
import http from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ErrorCode } from '../base/errors.ts';
import { fieldsIn } from '../base/json.ts';
import type { Access } from '../client/access.ts';
import { type Address, addressText } from '../client/address.ts';
import { allEndpointsOf } from '../client/endpoints.ts';
import { failOver, NodeFault, Unserved } from '../client/failover.ts';
import { HTTP_HINT, headersOf, httpAddressesIn, httpBegin } from '../client/http.ts';
import { faultIn } from '../client/http-caller.ts';
import { type HttpResponse, readWhole } from '../client/http-request.ts';
import { growingPauses } from '../client/polling.ts';
import { reasonOf } from '../client/socket-error.ts';
import type { Incompleteness, KeysByApi } from '../core/features/follow/public.ts';
import { verdictOn } from '../core/lineage.ts';
import type { HistoryAnswer } from '../core/switch-over/history.ts';
import {
  BACKUP_PATH,
  type BackupReader,
  type BackupSource,
  type PositionAnswer,
  STAMP_CHECKED_HEADER,
} from '../operator/backup/types.ts';
import type { Guarded } from '../transfer/safety/open-copy.ts';
import type { Room } from '../transfer/safety/room.ts';
import { clusterDoor, securityOf } from '../transfer/safety/secured-sources.ts';
import { BackupError } from './failure.ts';
import { boundsOfMark, type Mark, type ReadEntry } from './manifest.ts';

const SILENCE_MS_MAX = 10_000;
const ASK_AGAIN_MS = 100;
const DESCRIBE_WITHIN_MS = 1000;

/** If all nodes refuse, the first of these is reported. Any other code comes before them. */
const LEAST_TELLING: readonly ErrorCode[] = ['BACKUP_GAP', 'WRONG_VERSION', 'UNAVAILABLE'];
const PASSING: readonly ErrorCode[] = ['NO_LEADER', 'NOT_LEADER', 'OVERLOADED', 'UNAVAILABLE'];
const ABOUT_LOG: readonly ErrorCode[] = ['BACKUP_GAP', 'BACKUP_DIVERGED'];
const TOO_OLD = 'it runs a release before 0.7.0. Use the `kv` of that release';
const NO_ROUTE = 'it is no node, or runs a version without backups';

interface Call {
  readonly path: string;
  readonly method: 'GET' | 'POST';
  readonly signal: AbortSignal | undefined;
}

export class Source {
  cluster = '';
  groups = 0;
  /** The limits that a node has named last. */
  room: Room = null;
  /** By group: what its latest position has said. */
  readonly incomplete: (Incompleteness | null)[] = [];
  /** By group: the number of lost values at its last position. */
  readonly lostValues: number[] = [];
  readonly #apis: (KeysByApi | undefined)[] = [];
  readonly #addresses: readonly Address[];
  readonly #access: Access;
  readonly #reader: BackupReader;
  /** What the given addresses stood for at the last lookup. */
  #given: readonly string[] = [];
  /** The members that nodes have named. They outlast a removal of all the given nodes. */
  #named: readonly Address[] = [];
  /** Those that a node without service has named. It may be of another cluster, or out of date. */
  #hinted: readonly Address[] = [];
  /** The node that gave the last position. */
  #last = '';
  /** Whether a node has answered that it cannot serve now. */
  #wasRefused = false;

  private constructor(addresses: readonly Address[], access: Access, reader: BackupReader) {
    this.#addresses = addresses;
    this.#access = access;
    this.#reader = reader;
  }

  /** `patienceMs` is how long it waits for nodes that answer, but do not serve yet. */
  static async open(
    addresses: readonly Address[],
    access: Access,
    reader: BackupReader = 'backup',
    patienceMs = 0,
  ): Promise<Source> {
    const source = new Source(addresses, access, reader);
    const { cluster, leads } = await source.#describeAny(performance.now() + patienceMs);
    source.cluster = cluster;
    source.groups = leads.length;
    return source;
  }

  /** Describes how the cluster is secured. `users` are the lines of its record, if the caller has them. */
  security(name = '', users: readonly string[] = []): Promise<Guarded> {
    const cluster = { name, access: this.#access };
    return securityOf(clusterDoor(cluster, users, () => this.#refusesStrangers()));
  }

  async #refusesStrangers(): Promise<boolean> {
    const { tls, login } = this.#access;
    const stranger = { tls: { ...tls!, certFile: null, keyFile: null }, login };
    try {
      await Source.open(this.#addresses, stranger, this.#reader);
      return false;
    } catch (error) {
      if (!(error instanceof BackupError) || error.code === 'UNAVAILABLE') throw error;
      return error.code === 'TLS_FAILED';
    }
  }

  /** Whether every group has given a position, and so has said whether it is complete. */
  get hasHeardAll(): boolean {
    return Object.keys(this.incomplete).length === this.groups;
  }

  /** The API that has keys, and all of them, while a move fills the other one (ADR 0073). */
  get sparedApi(): keyof KeysByApi | null {
    if (!this.incomplete.some(Boolean)) return null;
    const isSpared = (api: keyof KeysByApi): boolean => {
      const states = this.#apis.map((it) => it?.[api] ?? 'incomplete');
      return states.includes('complete') && !states.includes('incomplete');
    };
    return (['redis', 'etcd'] as const).find(isSpared) ?? null;
  }

  /**
   * Everything that was acknowledged before this call is in the log through the mark. Throws
   * BACKUP_DIVERGED if the log no longer has the `earlier` entry.
   */
  async position(group: number, signal?: AbortSignal, earlier?: ReadEntry): Promise<Mark> {
    const { entry, ...position } = await this.#position(group, earlier?.index, signal);
    if (earlier === undefined) return { group, ...position };
    const isOther =
      entry === undefined
        ? position.index < earlier.index
        : verdictOn(boundsOfMark(earlier), entry) === 'other';
    if (isOther) throw new BackupError('BACKUP_DIVERGED', divergedText(earlier));
    return { group, ...position };
  }

  /** What the group knows of its entry at `index`. */
  async historyAt(
    { group, index }: Pick<Mark, 'group' | 'index'>,
    signal?: AbortSignal,
  ): Promise<HistoryAnswer> {
    const { entry = null, offset } = await this.#position(group, index, signal);
    return { evidence: entry, clockOffset: offset };
  }

  /** Returns the id and the process of each node that serves a replica now. */
  async processes(): Promise<[number, string][]> {
    const answers = await Promise.all((await this.#nodes()).map((it) => this.#describeSoon(it)));
    return answers.flatMap((it): [number, string][] =>
      it?.cluster === this.cluster && it.holds.includes(true) ? [[it.node, it.process]] : [],
    );
  }

  async #position(
    group: number,
    entry?: number,
    signal?: AbortSignal,
  ): Promise<Omit<PositionAnswer, 'incomplete' | 'apis' | 'lostValues'>> {
    const isLast = (node: Address): number => Number(addressText(node) === this.#last);
    const nodes = (await this.#nodes()).sort((a, b) => isLast(b) - isLast(a));
    const path = this.#pathOf('position', group) + (entry === undefined ? '' : `&entry=${entry}`);
    const call = { path, method: 'GET', signal } as const;
    return await firstOf(nodes, async (node) => {
      const response = await this.#request(node, call);
      const {
        incomplete = null,
        apis,
        lostValues = 0,
        ...position
      } = await jsonOf<PositionAnswer>(response);
      this.incomplete[group] = incomplete;
      this.#apis[group] = apis;
      this.lostValues[group] = lostValues;
      this.#last = addressText(node);
      // The stream of a log may outlast every member that was known when it began.
      if (group === 0) await this.#describeSoon(node);
      return position;
    });
  }

  /** The bytes of a snapshot file at `index` or later. `waiting` is called while a node writes it. */
  async snapshot(
    { group, index }: Pick<Mark, 'group' | 'index'>,
    waiting: () => void,
    signal?: AbortSignal,
  ) {
    const path = `${this.#pathOf('snapshot', group)}&index=${index}`;
    return await firstOf(await this.#followersFirst(group), async (node) => {
      for (const pause = growingPauses(ASK_AGAIN_MS); ; await pause()) {
        const response = await this.#request(node, { path, method: 'POST', signal });
        if (response.statusCode === 200) return bodyOf(response, node);
        response.resume();
        waiting();
      }
    });
  }

  /**
   * The chunks of the log after an entry. BACKUP_GAP: no node that answers has those entries.
   * BACKUP_DIVERGED: the log has another entry at that index.
   */
  async log(after: ReadEntry, signal: AbortSignal) {
    const kept = boundsOfMark(after);
    const path = `${this.#pathOf('log', after.group)}&after=${after.index}&term=${after.term}&earliest=${Math.floor(kept.earliest)}&latest=${Math.ceil(kept.latest)}`;
    return await firstOf(await this.#followersFirst(after.group), async (node) => {
      const response = await this.#request(node, { path, method: 'GET', signal });
      if (STAMP_CHECKED_HEADER in response.headers) return bodyOf(response, node);
      response.destroy();
      throw new NodeFault('refused', 'WRONG_VERSION', TOO_OLD);
    });
  }

  async #describeAny(giveUpAt: number): Promise<BackupSource> {
    for (let isFirst = true; ; isFirst = false) {
      this.#wasRefused = false;
      try {
        return await firstOf(await this.#nodes(), (node) => this.#describe(node));
      } catch (error) {
        // A removed node has named the members.
        if (isFirst && this.#hinted.length > 0) continue;
        const mayPass = error instanceof BackupError && error.code === 'UNAVAILABLE';
        if (!mayPass || !this.#wasRefused || performance.now() >= giveUpAt) throw error;
        await sleep(ASK_AGAIN_MS);
      }
    }
  }

  #pathOf(name: string, group: number): string {
    return `${BACKUP_PATH}/${name}?cluster=${this.cluster}&group=${group}`;
  }

  async #describe(node: Address, signal?: AbortSignal): Promise<BackupSource> {
    const call = { path: BACKUP_PATH, method: 'GET', signal } as const;
    const source = await jsonOf<BackupSource>(await this.#request(node, call));
    if (!('process' in source)) throw new NodeFault('refused', 'WRONG_VERSION', TOO_OLD);
    const named = httpAddressesIn({ addresses: source.members });
    if (this.cluster !== '' && source.cluster !== this.cluster) return source;
    [this.#named, this.#hinted, this.room] = [[node, ...named], [], source.room ?? null];
    return source;
  }

  /** Null: the node is silent, or does not serve. */
  #describeSoon(node: Address): Promise<BackupSource | null> {
    return this.#describe(node, AbortSignal.timeout(DESCRIBE_WITHIN_MS)).catch(() => null);
  }

  #isReserve(node: Address): boolean {
    return this.groups <= 1 && !this.#given.includes(addressText(node));
  }

  /** The given ones first. */
  async #nodes(): Promise<Address[]> {
    const given = await allEndpointsOf(this.#addresses);
    this.#given = given.map((node) => addressText(node));
    const all = [...given, ...this.#named, ...this.#hinted];
    const names = all.map((node) => addressText(node));
    return all.filter((_, at) => names.indexOf(names[at]!) === at);
  }

  /**
   * Clients wait for the leader, and for only one of two followers. The reserve comes next, then
   * silent nodes, and last those without the group.
   */
  async #followersFirst(group: number): Promise<Address[]> {
    const nodes = await this.#nodes();
    const rankOf = async (node: Address): Promise<number> => {
      const source = await this.#describeSoon(node);
      if (source === null) return 4;
      return source.holds[group]
        ? Number(source.leads[group]) + (this.#isReserve(node) ? 2 : 0)
        : 5;
    };
    const ranks = await Promise.all(nodes.map(rankOf));
    return [0, 1, 2, 3, 4, 5].flatMap((rank) => nodes.filter((_, at) => ranks[at] === rank));
  }

  /** Returns a response of status 200 or 202. A refusal by the reserve must not end the command. */
  async #request(node: Address, call: Call): Promise<http.IncomingMessage> {
    const how = {
      access: this.#access,
      headers: headersOf(this.#reader),
      timeoutMs: SILENCE_MS_MAX,
    };
    const head = await httpBegin(node, { ...call, ...how });
    const hasBody = head instanceof http.IncomingMessage;
    if (hasBody && (head.statusCode === 200 || head.statusCode === 202)) return head;
    const page = hasBody ? await pageOf(head) : head;
    const { members } = ('body' in page ? fieldsIn(page.body) : null) ?? {};
    const hinted = httpAddressesIn({ addresses: members });
    if (hinted.length > 0) this.#hinted = hinted;
    const fault = faultIn(page, NO_ROUTE);
    this.#wasRefused ||= hasBody && head.statusCode === 503;
    if (PASSING.includes(fault.code)) throw new NodeFault(fault.stage, 'UNAVAILABLE', fault.detail);
    if (ABOUT_LOG.includes(fault.code) || !this.#isReserve(node)) throw fault;
    throw new NodeFault(fault.stage, 'UNAVAILABLE', fault.message);
  }
}

export const divergedText = ({ group, index }: ReadEntry): string =>
  `entry ${index} of group ${group} is not the one that was read earlier`;

/** A body that breaks off counts as empty. */
function pageOf(response: http.IncomingMessage): Promise<HttpResponse> {
  response.setTimeout(SILENCE_MS_MAX, () => response.destroy());
  return readWhole(response).catch(() => ({ status: response.statusCode ?? 0, body: '' }));
}

async function jsonOf<Body>(response: http.IncomingMessage): Promise<Body> {
  const page = await pageOf(response);
  const fields = fieldsIn(page.body);
  if (fields === null) throw faultIn(page);
  return fields as Body;
}

/** Silence counts only while the caller waits, and not while it is busy with a chunk. */
async function* bodyOf(response: http.IncomingMessage, node: Address): AsyncGenerator<Buffer> {
  const watch = () => setTimeout(() => response.destroy(new Error('silence')), SILENCE_MS_MAX);
  let timer = watch();
  try {
    for await (const chunk of response) {
      clearTimeout(timer);
      yield chunk;
      timer = watch();
    }
  } catch (error) {
    const cause = reasonOf(error as Error);
    throw new BackupError('UNAVAILABLE', `the stream from ${addressText(node)} broke: ${cause}`);
  } finally {
    clearTimeout(timer);
  }
}

/** Every request of a backup is repeatable. Throws BackupError. */
function firstOf<Result>(
  nodes: readonly Address[],
  ask: (node: Address) => Promise<Result>,
): Promise<Result> {
  const rules = { isRepeatable: true, rankOf: (code: ErrorCode) => -LEAST_TELLING.indexOf(code) };
  return failOver(() => nodes, rules, ask).catch((error) => {
    if (!(error instanceof Unserved)) throw error;
    const { code, detail, reasons } = error;
    if (code !== 'UNAVAILABLE') throw new BackupError(code, detail);
    throw new BackupError(code, `no node serves the backup (${reasons}). ${HTTP_HINT}`);
  });
}
