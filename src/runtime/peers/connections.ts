/** A node's connections with its peers, on either net: a link to each, and the streams from them. */

import { randomBytes, randomInt } from 'node:crypto';
import type { Failure } from '../../base/errors.ts';
import { NOBODY, type NodeId } from '../../base/units.ts';
import { type Address, addressText } from '../../client/address.ts';
import type { NetEvent } from '../../ports/net.ts';
import { GOSSIP_KEY_BYTES, GossipKeys } from '../tls/gossip-keys.ts';
import type { Admitted, NodeTls } from '../tls/node-tls.ts';
import { refusalFrame } from '../tls/refusal.ts';
import { diagnosePeers, type PeerDiagnosis } from './diagnosis.ts';
import type { PeerEndpoint } from './endpoints.ts';
import { FirstContact } from './first-contact.ts';
import { peerGreeting } from './greeting.ts';
import { encodeAnswer, type Instance, type SecretOffer } from './greeting-answer.ts';
import { type DialLink, type LinkSocket, PeerLink } from './link.ts';
import { LinkSet, type PeerSet } from './link-set.ts';
import { PeerSecret } from './secret.ts';
import { type IncomingSocket, type PeerStream, PeerStreams } from './streams.ts';

const LOOK_MS = 1000;
/** A running peer dials at least once in this time. */
const CALLED_WITHIN_MS = 4000;
/** An empty node that calls sends its first frame sooner than this. */
const SILENT_CALL_MS = 2500;
const REFUSED: PeerStream = { push: () => {}, isSilent: () => true, closed: () => {} };

export interface PeerOptions {
  readonly self: NodeId;
  readonly peers: readonly PeerEndpoint[];
  /** A peer's connection carried no frames; it was closed. */
  readonly reportNoise: (node: NodeId) => void;
  /** Adapts a link's time limit to the election timeout. Without it, the limits are fixed. */
  readonly stretch?: (limitMs: number) => number;
  /** The id of this node's cluster, for the answers to greetings. Null: it has none yet. */
  readonly cluster?: () => string | null;
  /** Without it, all connections are plain. */
  readonly tls?: NodeTls | null;
  /** Without it, the node has no secret and admits every peer. */
  readonly secret?: PeerSecret;
}

/** Where this node's own sockets are bound. */
interface Bound {
  readonly host: string;
  readonly ports: { readonly port: number; readonly peerPort: number | null };
}

export class PeerLinks {
  readonly self: Instance;
  readonly gossipKeys: GossipKeys;
  readonly #secret: PeerSecret;
  readonly #links: LinkSet;
  readonly #streams: PeerStreams;
  readonly #firstContact: FirstContact;
  readonly #deliver: (event: NetEvent) => void;
  readonly #cluster: () => string | null;
  readonly #tls: NodeTls | null;
  readonly #listening: Address;
  readonly #listed: Address | null;
  /** When this node started; null once a peer has connected. */
  #uncalledSince: number | null = performance.now();
  #sweep: NodeJS.Timeout | undefined;
  #removed: readonly NodeId[] = [];
  #isClosed = false;
  /** Gets the socket of a peer's express link whenever it changes. Null: there is none. */
  expressChanged: (peer: NodeId, socket: LinkSocket | null) => void = () => {};

  /** None is dialled yet. */
  constructor(
    {
      self,
      peers,
      listeners,
      reportNoise,
      tls = null,
      secret = new PeerSecret(),
      cluster = () => null,
      stretch = (limitMs) => limitMs,
    }: PeerOptions & { readonly listeners: Bound },
    dial: DialLink,
    deliver: (event: NetEvent) => void,
  ) {
    const { host, ports } = listeners;
    this.self = { node: self, nonce: randomInt(1, 2 ** 32) };
    this.#tls = tls;
    this.#secret = secret;
    this.gossipKeys = tls?.gossip ?? new GossipKeys(self, false, null);
    this.gossipKeys.isSecretRequired = secret.isRequired;
    secret.changed = () => this.#secretChanged();
    const keyed = (peer: NodeId, key: Uint8Array): void => {
      const { value } = secret;
      this.gossipKeys.add(peer, key, () => secret.value === value, false);
    };
    this.#cluster = cluster;
    this.#deliver = deliver;
    this.#listening = { host, port: ports.peerPort ?? ports.port };
    this.#listed = peers.find(({ id }) => id === self) ?? null;
    const greeting = peerGreeting(self);
    this.#links = new LinkSet((endpoint) => {
      const changed = (up: boolean): void => {
        if (up) this.#firstContact.update(performance.now());
        if (this.#links.isReported(link)) deliver({ kind: 'peer-link', peer: endpoint.id, up });
      };
      const { id } = endpoint;
      const express = {
        greeting: peerGreeting(self, true),
        changed: () => this.expressChanged(id, this.find(id)?.express.socket ?? null),
      };
      const vanished = (): void => this.#reportIfGone(id);
      const link = new PeerLink({
        endpoint,
        stretch,
        vanished,
        greeting,
        dial,
        tls,
        proving: { self, secret, keyed },
        changed,
        express,
      });
      return link;
    });
    this.#links.set({ members: peers.filter(({ id }) => id !== self), parting: [], seeds: [] });
    this.#streams = new PeerStreams({
      self,
      secret,
      keyed,
      answerFor: (node, gossipKey, offer) => this.#answerFor(node, gossipKey, offer),
      reportForgery: ({ address }, node, sender) => tls?.forgedFrame(address, node, sender),
      deliver,
      heard: (node) => this.find(node)?.heard(),
      trafficOf: (node) => this.find(node) ?? null,
      called: (node, isExpress) => this.#called(node, isExpress),
      hasOtherSecret: (node) => this.#reportOtherSecret(node),
      reportNoise,
    });
    const isCalledBy = (node: NodeId): boolean => this.#streams.isCalledBy(node);
    this.#firstContact = new FirstContact(this.links, isCalledBy, performance.now());
  }

  /** The members' links, sorted by id. */
  get links(): readonly PeerLink[] {
    return this.#links.members;
  }

  get seeds(): readonly PeerLink[] {
    return this.#links.seeds;
  }

  /** The members that have not answered at their new addresses. */
  get moving(): readonly NodeId[] {
    return this.#links.moving;
  }

  setPeers(set: PeerSet): void {
    if (this.#isClosed) return;
    const members = set.members.filter(({ id }) => id !== this.self.node);
    const before = this.#links.every.map(({ endpoint }) => endpoint.id);
    for (const link of this.#links.set({ ...set, members })) link.dial();
    for (const id of before) if (this.find(id) === undefined) this.gossipKeys.forget(id);
  }

  start(): void {
    this.#sweep = setInterval(() => this.#look(), LOOK_MS).unref();
    for (const link of this.links) link.dial();
  }

  find(peer: NodeId): PeerLink | undefined {
    return this.#links.find(peer);
  }

  send(target: NodeId, frame: Uint8Array): void {
    if (target !== NOBODY) this.#links.find(target)?.send(frame);
    else for (const seed of this.#links.seeds) seed.send(frame);
  }

  /** `node` has greeted on `socket`. If it is refused, it is told why, and its bytes are dropped. */
  adopt(socket: IncomingSocket, node: NodeId): PeerStream {
    const admitted = this.#admit(socket, node);
    if (admitted !== null && 'code' in admitted) {
      socket.write(refusalFrame(new Uint8Array(0), this.self.node, admitted));
      socket.end();
      return REFUSED;
    }
    if (!socket.isExpress && this.find(node) === undefined) {
      this.#deliver({ kind: 'peer-called', peer: node });
    }
    this.#uncalledSince = null;
    const stream = this.#streams.adopt(socket, node, this.#newGossipKey(socket, node));
    const openedAt = performance.now();
    const closed = (): void => {
      // Without a secret here, no proof begins. A caller that requires one waits, and then hangs up.
      const hasWaited = stream.isSilent() && performance.now() - openedAt >= SILENT_CALL_MS;
      const isPlain = socket.handshake === null && !socket.isExpress;
      if (hasWaited && isPlain && !this.#secret.isRequired) this.#reportOtherSecret(node);
      admitted?.closed();
      stream.closed();
      this.#reportIfGone(node);
    };
    return { ...stream, closed };
  }

  /** Closes the connections from these removed nodes, and refuses new ones. Links to them stay. */
  refuseRemoved(ids: readonly NodeId[]): void {
    this.#removed = ids;
    if (this.#tls !== null) this.#tls.gossip.removed = ids;
    for (const id of ids) this.#streams.closeAllOf(id);
  }

  /** The reachable members, this node included, whose current certificate has this key. */
  membersWithKey(digest: string): NodeId[] {
    const links = this.links.filter(({ answer }) => answer?.keyDigest === digest);
    const own = this.#tls?.keyDigest === digest ? [this.self.node] : [];
    return [...own, ...links.map(({ endpoint }) => endpoint.id)].sort(
      (left, right) => left - right,
    );
  }

  /** What the links show to be wrong with ids and addresses. `isRecorded`: the flags do not decide. */
  diagnose(isRecorded = false): PeerDiagnosis {
    const since = this.#uncalledSince;
    const now = performance.now();
    return diagnosePeers({
      self: this.self,
      listening: this.#listening,
      listed: this.#listed,
      isNeverCalled: since !== null && now - since >= CALLED_WITHIN_MS,
      awaited: this.#firstContact.awaited(now),
      links: this.links,
      isRecorded,
      seeds: this.#links.seeds,
    });
  }

  close(reset: boolean): void {
    clearInterval(this.#sweep);
    this.#isClosed = true;
    for (const link of this.#links.every) link.close(reset);
  }

  #called(node: NodeId, isExpress: boolean): void {
    const now = performance.now();
    if (!isExpress) this.find(node)?.called(now);
    this.#firstContact.update(now);
  }

  #reportOtherSecret(peer: NodeId): void {
    if (this.find(peer) === undefined) this.#deliver({ kind: 'peer-has-other-secret', peer });
  }

  #secretChanged(): void {
    if (this.#isClosed) return;
    this.gossipKeys.isSecretRequired = this.#secret.isRequired;
    this.gossipKeys.dropUntrusted();
    this.#streams.secretChanged();
    for (const link of this.#links.every) link.secretChanged();
  }

  /** The certificate is checked first, so that a stranger cannot make this node dial anyone. */
  #admit(socket: IncomingSocket, node: NodeId): Admitted | Failure | null {
    if (this.#tls === null) return null;
    const admitted = this.#tls.admitPeer(socket, node);
    if ('code' in admitted || !this.#removed.includes(node)) return admitted;
    admitted.closed();
    this.#deliver({ kind: 'peer-refused', peer: node });
    return this.#tls.refuseRemoved(node, socket.address);
  }

  /** A peer that still has a connection to us is alive, or its last frames have yet to arrive. */
  #reportIfGone(peer: NodeId): void {
    const isGone = this.find(peer)?.seemsGone === true && !this.#streams.isCalledBy(peer);
    if (isGone) this.#deliver({ kind: 'peer-gone', peer });
  }

  #newGossipKey({ handshake, isExpress }: IncomingSocket, node: NodeId): Uint8Array | null {
    const tls = this.#tls;
    if (tls === null || isExpress || this.find(node) === undefined) return null;
    if (handshake === null) {
      if (!this.#secret.isRequired) tls.gossip.stopSigning(node);
      return null;
    }
    const key = randomBytes(GOSSIP_KEY_BYTES);
    tls.gossip.add(node, key, () => tls.isTrusted(handshake));
    return key;
  }

  #answerFor(caller: NodeId, gossipKey: Uint8Array | null, secret: SecretOffer): Uint8Array {
    const link = this.find(caller);
    const offer = this.#tls?.isRequiredOfPeers ? 'require' : 'allow';
    return encodeAnswer({
      from: this.self,
      address: link === undefined ? null : addressText(link.endpoint),
      isUnreachable: link?.isUnreachable ?? false,
      reached: link?.answer?.from ?? null,
      tls: this.#tls === null ? 'off' : offer,
      offersExpress: true,
      gossipKey,
      keyDigest: this.#tls?.keyDigest ?? null,
      cluster: this.#cluster(),
      secret,
    });
  }

  #look(): void {
    this.#streams.look();
    const now = performance.now();
    this.#links.endMoves();
    for (const link of this.#links.every) link.look(now);
  }
}
