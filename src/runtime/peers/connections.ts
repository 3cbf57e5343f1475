/** A node's connections with its peers, on either net: a link to each, and the streams from them. */
import { randomBytes, randomInt } from 'node:crypto';
import type { NodeId } from '../../base/units.ts';
import type { NetEvent } from '../../ports/net.ts';
import type { DaemonNetOptions } from '../net/contract.ts';
import type { HttpListener } from '../net/listeners.ts';
import { GOSSIP_KEY_BYTES } from '../tls/gossip-keys.ts';
import type { NodeTls } from '../tls/node-tls.ts';
import { refusalFrame } from '../tls/refusal.ts';
import { diagnosePeers, type HostPort, hostPortText, type PeerDiagnosis } from './diagnosis.ts';
import { FirstContact } from './first-contact.ts';
import { peerGreeting } from './greeting.ts';
import { encodeAnswer, type Instance } from './greeting-answer.ts';
import { type DialLink, PeerLink } from './link.ts';
import { type IncomingSocket, type PeerStream, PeerStreams } from './streams.ts';

const LOOK_MS = 1000;
/** A running peer dials at least once in this time. */
const CALLED_WITHIN_MS = 4000;
const REFUSED: PeerStream = { push: () => {}, closed: () => {} };

export class PeerLinks {
  /** Sorted by id. */
  readonly all: readonly PeerLink[];
  readonly #byId: ReadonlyMap<NodeId, PeerLink>;
  readonly #streams: PeerStreams;
  readonly #firstContact: FirstContact;
  readonly #self: Instance;
  readonly #tls: NodeTls | null;
  readonly #listening: HostPort;
  readonly #listed: HostPort | null;
  /** When this node started; null once a peer has connected. */
  #uncalledSince: number | null = performance.now();
  #sweep: NodeJS.Timeout | undefined;

  /** None is dialled yet. */
  constructor(
    {
      self,
      peers,
      listeners,
      reportNoise,
      tls = null,
    }: DaemonNetOptions & { readonly listeners: HttpListener },
    dial: DialLink,
    deliver: (event: NetEvent) => void,
  ) {
    const { host, ports } = listeners;
    this.#self = { node: self, nonce: randomInt(1, 2 ** 32) };
    this.#tls = tls;
    this.#listening = { host, port: ports.peerPort ?? ports.port };
    this.#listed = peers.find(({ id }) => id === self) ?? null;
    const greeting = peerGreeting(self);
    this.all = [...peers]
      .filter(({ id }) => id !== self)
      .sort((left, right) => left.id - right.id)
      .map((endpoint) => {
        const changed = (up: boolean): void => {
          if (up) this.#firstContact.update(performance.now());
          deliver({ kind: 'peer-link', peer: endpoint.id, up });
        };
        return new PeerLink({ endpoint, greeting, dial, tls, changed });
      });
    this.#byId = new Map(this.all.map((link) => [link.endpoint.id, link]));
    this.#streams = new PeerStreams({
      answerFor: (node, gossipKey) => this.#answerFor(node, gossipKey),
      reportForgery: ({ address }, node, sender) => tls?.forgedFrame(address, node, sender),
      deliver: (bytes) => deliver({ kind: 'peer-frame', bytes }),
      heard: (node) => this.find(node)?.heard(),
      called: (node) => this.find(node)?.called(performance.now()),
      reportNoise,
    });
    const isCalledBy = (node: NodeId): boolean => this.#streams.isCalledBy(node);
    this.#firstContact = new FirstContact(this.all, isCalledBy, performance.now());
  }

  start(): void {
    this.#sweep = setInterval(() => this.#look(), LOOK_MS).unref();
    for (const link of this.all) link.dial();
  }

  find(peer: NodeId): PeerLink | undefined {
    return this.#byId.get(peer);
  }

  send(target: NodeId, frame: Uint8Array): void {
    this.#byId.get(target)?.send(frame, performance.now());
  }

  /** `node` has greeted on `socket`. If it is refused, it is told why, and its bytes are dropped. */
  adopt(socket: IncomingSocket, node: NodeId): PeerStream {
    const admitted = this.#tls?.admitPeer(socket, node) ?? null;
    if (admitted !== null && 'code' in admitted) {
      socket.write(refusalFrame(new Uint8Array(0), this.#self.node, admitted));
      socket.end();
      return REFUSED;
    }
    this.#uncalledSince = null;
    const stream = this.#streams.adopt(socket, node, this.#newGossipKey(socket, node));
    this.#firstContact.update(performance.now());
    const closed = (): void => {
      admitted?.closed();
      stream.closed();
    };
    return { push: stream.push, closed };
  }

  diagnose(): PeerDiagnosis {
    const since = this.#uncalledSince;
    const now = performance.now();
    return diagnosePeers({
      self: this.#self,
      listening: this.#listening,
      listed: this.#listed,
      isNeverCalled: since !== null && now - since >= CALLED_WITHIN_MS,
      awaited: this.#firstContact.awaited(now),
      links: this.all,
    });
  }

  close(reset: boolean): void {
    clearInterval(this.#sweep);
    for (const link of this.all) link.close(reset);
  }

  #newGossipKey({ handshake }: IncomingSocket, node: NodeId): Uint8Array | null {
    const tls = this.#tls;
    if (tls === null || !this.#byId.has(node)) return null;
    if (handshake === null) {
      tls.gossip.stopSigning(node);
      return null;
    }
    const key = randomBytes(GOSSIP_KEY_BYTES);
    tls.gossip.add(node, key, () => tls.isTrusted(handshake));
    return key;
  }

  #answerFor(caller: NodeId, gossipKey: Uint8Array | null): Uint8Array {
    const link = this.find(caller);
    const offer = this.#tls?.isRequiredOfPeers ? 'require' : 'allow';
    return encodeAnswer({
      from: this.#self,
      address: link === undefined ? null : hostPortText(link.endpoint),
      isUnreachable: link?.isUnreachable ?? false,
      reached: link?.answer?.from ?? null,
      tls: this.#tls === null ? 'off' : offer,
      gossipKey,
    });
  }

  #look(): void {
    this.#streams.repeatAnswers();
    const now = performance.now();
    for (const link of this.all) link.look(now);
  }
}
