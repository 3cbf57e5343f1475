/**
 * Decides when a node makes the peers' secret, asks for it, gives it and requires it (ADR 0028).
 *
 * 1. Every cluster has a secret, also an open one. So a member that is down while the cluster is
 *    secured already has it. The node that forms a cluster makes it, or else the leader of group 0.
 * 2. It is required from `SINCE.peerSecret` on, while a caller without a login is no admin. Only a
 *    node that has caught up stops requiring it. One that has not also starts when a peer does,
 *    but not before it belongs to a cluster, since it may yet form one with other empty nodes.
 *    Older data comes without a secret, so a node that raises it first gives late members a minute to get one.
 * 3. A node gives it for a node's certificate, and for the login of an admin.
 * 4. It also gives it to a process that it has seen at a member's address while it formed the cluster,
 *    or while it had caught up and did not require the secret. So no running member is too late.
 * 5. Two leaders in a row can each make a secret. So a node replaces its own with the leader's, with
 *    that of a peer which requires it, or while it is empty with any peer's. Once it requires its own,
 *    it does so only over TLS.
 */
import { randomBytes, timingSafeEqual } from 'node:crypto';
import type { Failure } from '../../base/errors.ts';
import type { NodeId } from '../../base/units.ts';
import { AccessError, type Login, passwordOf } from '../../client/access.ts';
import { addressText } from '../../client/address.ts';
import { isUserName } from '../../core/access/record.ts';
import type { User } from '../../core/access/users.ts';
import { SINCE } from '../../core/capabilities.ts';
import { PASSWORD_BYTES_MAX } from '../../core/protocol/logins.ts';
import { mayRun } from '../../core/protocol/resp/table.ts';
import { leastLevel } from '../../node/replication/feature-level.ts';
import type { LevelView } from '../../node/replication/view.ts';
import type { AccessHost } from '../access/host.ts';
import { catalogOf } from '../catalog.ts';
import type { DaemonLog } from '../log/log.ts';
import type { DaemonNet } from '../net/contract.ts';
import type { NodeFacts } from '../node-facts.ts';
import type { PeerLink } from '../peers/link.ts';
import {
  type Asker,
  digestOfTicket,
  type PeerSecret,
  SECRET_BYTES,
  type SecretRequest,
  secretNeeded,
} from '../peers/secret.ts';
import { type AskForSecret, secretRequestsOf } from '../peers/secret-request.ts';
import type { NodeTls } from '../tls/node-tls.ts';
import { SECRET_FILE, saveSecret } from './secret-files.ts';

const SAVE_AGAIN_MS = 5000;
/** The pause after a request that has failed doubles between these bounds. */
const PAUSE_MS_MIN = 100;
const PAUSE_MS_MAX = 1000;
/** The pause after a login has failed, which the peer logs. */
const LOGIN_PAUSE_MS = 4000;
/** After a raise of older data, a member that has not proved the secret delays its enforcement at most this long. */
const RAISE_GRACE_MS = 60_000;

const REMEDY =
  "Start it with an admin's current login in --join-user and --join-password-file, or copy " +
  `the file ${SECRET_FILE} from a member's data directory into its own and restart it`;

interface Parts {
  readonly node: LevelView &
    NodeFacts<'cluster' | 'initialMembers' | 'now' | 'oldLevel' | 'userWatch'>;
  readonly secret: PeerSecret;
  readonly peers: Pick<DaemonNet['peers'], 'links' | 'seeds'>;
  readonly access: Pick<AccessHost, 'logIn' | 'refused'>;
  /** The logins to try, in this order. Their files are read at each try. */
  readonly logins: readonly Login[];
  readonly tls: NodeTls | null;
  readonly directory: string;
  readonly log: DaemonLog;
}

export class SecretHost {
  readonly #parts: Parts;
  #request: AskForSecret | null = null;
  /** A request or the pause after it is under way. */
  #isAsking = false;
  /** Each request goes to the next peer. */
  #requests = 0;
  #pauseMs = PAUSE_MS_MIN;
  /** By id, the digest of the ticket of each process that rule 4 admits. */
  readonly #entitled = new Map<NodeId, Uint8Array>();
  /** Rule 4 admits the processes that the links show now. */
  #isEntitling = false;
  #hasBeenCurrent = false;
  #graceEndsAt = Number.NEGATIVE_INFINITY;
  /** A peer that has proved the secret requires it. */
  #isRequiredByPeer = false;
  #saved: Uint8Array | null;
  #saving: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#saved = parts.secret.value;
    parts.secret.give = (asker, request) => this.#give(asker, request);
    // The links are in the middle of an answer.
    parts.secret.answered = () => queueMicrotask(() => this.#followPeers());
  }

  /** Call it after each turn with housekeeping. */
  look(): void {
    const { node, secret, peers } = this.#parts;
    const isCurrent = this.#isCurrent;
    this.#hasBeenCurrent ||= isCurrent;
    const isForming = node.initialMembers.length > 0 && !this.#hasBeenCurrent;
    if (secret.value === null && (isForming || this.#leadsWithoutSecret()))
      this.#set(randomBytes(SECRET_BYTES), secret.isRequired);
    const { anonymous } = node.connections.logins.users;
    if (node.oldLevel.isRaising) this.#graceEndsAt = node.now + RAISE_GRACE_MS;
    const mayWait = node.now < this.#graceEndsAt && !secret.isRequired;
    const waits = mayWait && peers.links.some(({ proof }) => proof !== 'proved');
    const isSecured = !isAdmin(anonymous) && leastLevel(node) >= SINCE.peerSecret && !waits;
    const isTold = this.#isRequiredByPeer && node.cluster !== null;
    const isRequired = isSecured || (!isCurrent && (isTold || secret.isRequired));
    if (isRequired !== secret.isRequired) this.#set(secret.value, isRequired);
    const wasEntitling = this.#isEntitling;
    this.#isEntitling = !isRequired && (isCurrent || isForming);
    if (this.#isEntitling && !wasEntitling) this.#entitleMembers();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#saving;
  }

  get #isCurrent(): boolean {
    const { node } = this.#parts;
    const hasLeader = Boolean(catalogOf(node)?.raft.leader);
    return hasLeader && node.userWatch.isCaughtUp && node.connections.logins.users.isKnown;
  }

  #leadsWithoutSecret(): boolean {
    const { node, peers } = this.#parts;
    const isLeader = catalogOf(node)?.raft.role === 'leader';
    return isLeader && !peers.links.some((link) => this.#hasOurSecret(link));
  }

  #entitleMembers(): void {
    for (const { endpoint, answer } of this.#parts.peers.links) {
      if (answer?.from.node === endpoint.id && answer.secret !== null)
        this.#entitled.set(endpoint.id, answer.secret.ticketDigest);
    }
  }

  #set(value: Uint8Array | null, isRequired: boolean): void {
    const { secret, log } = this.#parts;
    if (isRequired !== secret.isRequired) {
      const line = { component: 'net', event: 'peer.secret', required: isRequired } as const;
      const text = isRequired
        ? 'the cluster needs a login, so peers must prove its secret'
        : 'the cluster is open, so peers need no longer prove its secret';
      log.info(line, text);
    }
    secret.value = value;
    secret.isRequired = isRequired;
    this.#save();
    secret.changed();
  }

  #save(): void {
    if (this.#isClosed) return;
    const { secret, directory, log } = this.#parts;
    const { value } = secret;
    const saving = saveSecret(directory, secret, this.#saved).then(
      () => {
        this.#saved = value;
      },
      (err: unknown) => {
        log.warnOfFile(err, `cannot write ${SECRET_FILE}; a restart now may need an admin's login`);
        setTimeout(() => this.#save(), SAVE_AGAIN_MS).unref();
      },
    );
    this.#saving = Promise.all([this.#saving, saving]);
  }

  /** Whether the link's peer has a secret, and nothing shows that it belongs to another cluster. */
  #hasOurSecret({ answer, endpoint }: PeerLink): boolean {
    const { cluster, config } = this.#parts.node;
    if (answer?.secret?.hasSecret !== true || answer.from.node === config.id) return false;
    const isOurs = cluster === null || answer.cluster === null || answer.cluster === cluster;
    return isOurs && (!endpoint.id || answer.from.node === endpoint.id);
  }

  #followPeers(): void {
    if (this.#isClosed) return;
    const { peers } = this.#parts;
    const links = [...peers.links, ...peers.seeds].filter((link) => this.#hasOurSecret(link));
    const proved = links.filter(({ proof }) => proof === 'proved');
    this.#isRequiredByPeer = proved.some(({ answer }) => answer!.secret!.isRequired);
    this.look();
    if (this.#isEntitling) this.#entitleMembers();
    const sources = links.filter((link) => this.#wantsSecretOf(link));
    if (this.#isAsking || sources.length === 0) return;
    this.#isAsking = true;
    void this.#ask(sources[this.#requests++ % sources.length]!);
  }

  #offersTls({ answer }: PeerLink): boolean {
    return this.#parts.tls !== null && answer!.tls !== 'off';
  }

  /** Rule 5. A peer that does not require the secret gives it only to a node that it lists. */
  #wantsSecretOf(link: PeerLink): boolean {
    const { secret, node } = this.#parts;
    const { isRequired } = link.answer!.secret!;
    if (!isRequired && link.answer!.address === null) return false;
    if (secret.value === null) return true;
    if (link.proof !== 'wrong' || (secret.isRequired && !this.#offersTls(link))) return false;
    return isRequired || node.cluster === null || link.endpoint.id === catalogOf(node)?.raft.leader;
  }

  async #ask(link: PeerLink): Promise<void> {
    const { secret, log } = this.#parts;
    const before = secret.value;
    const address = addressText(link.endpoint);
    const logins = link.answer!.secret!.isRequired ? this.#parts.logins : [];
    const outcome = await this.#tryEachWay(link, logins);
    if (this.#isClosed) return;
    if (typeof outcome === 'string') {
      secret.problem = `this node lacks the secret of its cluster's peers: ${outcome}. ${REMEDY}`;
      secret.changed();
    } else if (secret.value === before) {
      log.info({ component: 'net', event: 'peer.secret' }, `got the peers' secret from ${address}`);
      secret.problem = null;
      this.#pauseMs = PAUSE_MS_MIN;
      this.#set(outcome, secret.isRequired);
    }
    const resume = (): void => {
      this.#isAsking = false;
      this.#followPeers();
    };
    const hasFailedLogin = typeof outcome === 'string' && logins.length > 0;
    setTimeout(resume, hasFailedLogin ? LOGIN_PAUSE_MS : this.#pauseMs).unref();
    this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MS_MAX);
  }

  /** Returns why no way has worked. */
  async #tryEachWay(link: PeerLink, logins: readonly Login[]): Promise<Uint8Array | string> {
    const { node, tls, secret } = this.#parts;
    this.#request ??= secretRequestsOf(node.config.id, tls);
    const ask = (isTls: boolean, user = '', password = Buffer.alloc(0)) =>
      this.#request!(link.endpoint, isTls, { ticket: secret.ticket, user, password });
    if (this.#offersTls(link)) {
      const outcome = await ask(true);
      if (!('code' in outcome)) return outcome;
      const mayBePlain = !tls!.isRequiredOfPeers && (secret.value === null || !secret.isRequired);
      if (!mayBePlain) return outcome.detail;
    }
    const causes: string[] = [];
    for (const login of logins) {
      const password = passwordIn(login);
      const outcome = 'code' in password ? password : await ask(false, login.user, password);
      if (!('code' in outcome)) return outcome;
      causes.push(outcome.detail);
    }
    const outcome = await ask(false);
    return 'code' in outcome ? [...new Set(causes)].join('; ') || outcome.detail : outcome;
  }

  async #give(asker: Asker, request: SecretRequest): Promise<Uint8Array | Failure> {
    const { secret, log } = this.#parts;
    if (secret.value === null) return secretNeeded('the member has none yet');
    const needsLogin = !this.#isEntitled(asker, request) && !asker.isCertified;
    const refusal = needsLogin ? await this.#checkLogin(asker, request) : null;
    if (refusal !== null) return secretNeeded(refusal);
    const user = needsLogin ? request.user : null;
    const line = { component: 'net', event: 'peer.secret', peer: asker.node, user } as const;
    const login = user === null ? '' : `, which has logged in as ${user}`;
    log.info(line, `gave the peers' secret to node ${asker.node}${login}`);
    return secret.value;
  }

  #isEntitled({ node }: Asker, { ticket }: SecretRequest): boolean {
    const shown = this.#entitled.get(node);
    return shown !== undefined && timingSafeEqual(shown, digestOfTicket(ticket));
  }

  /** Returns why the login does not count, or null. */
  async #checkLogin({ address }: Asker, { user: name, password }: SecretRequest) {
    const { access, node, secret } = this.#parts;
    if (name === '' && secret.isRequired) return 'it has no login, and the cluster needs one';
    if (name === '') return 'the member does not know this node yet, or has not caught up';
    const from = address || 'peer';
    const user = isUserName(name) ? await access.logIn(name, Buffer.from(password), from) : null;
    if (user === 'UNAVAILABLE') return 'the members check no login until they have a leader';
    if (user === 'OVERLOADED') return 'the member is busy with other logins';
    // Any password is right for the user that callers without a login are.
    const { anonymous } = node.connections.logins.users;
    if (user === null || user === 'AUTH_FAILED' || user === anonymous)
      return 'the cluster has refused its user or password, which may have been changed';
    if (isAdmin(user)) return null;
    access.refused('forbidden', name, "the peers' secret", from);
    return 'its user is no admin who may change users';
  }
}

/** A user who may change users can give itself all data, which no other right of an admin allows. */
const isAdmin = (user: User | null): boolean => user !== null && mayRun(user.rights, 'acl|setuser');

function passwordIn(login: Login): Buffer<ArrayBuffer> | Failure {
  try {
    return Buffer.from(passwordOf(login)).subarray(0, PASSWORD_BYTES_MAX + 1);
  } catch (error) {
    if (!(error instanceof AccessError)) throw error;
    return secretNeeded(error.detail);
  }
}
