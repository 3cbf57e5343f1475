/** A node's connections with its peers, on either net: a link to each, and the streams from them. */
import { randomInt } from 'node:crypto';
import type { NodeId } from '../../base/units.ts';
import type { NetEvent } from '../../ports/net.ts';
import type { DaemonNetOptions } from '../net/contract.ts';
import type { HttpListener } from '../net/listeners.ts';
import { diagnosePeers, type HostPort, hostPortText, type PeerDiagnosis } from './diagnosis.ts';
import { FirstContact } from './first-contact.ts';
import { peerGreeting } from './greeting.ts';
import { encodeAnswer, type Instance } from './greeting-answer.ts';
import { type DialLink, PeerLink } from './link.ts';
import { type IncomingSocket, type PeerStream, PeerStreams } from './streams.ts';

const LOOK_MS = 1000;
/** A running peer dials at least once in this time. */
const CALLED_WITHIN_MS = 4000;

export class PeerLinks {
  /** Sorted by id. */
  readonly all: readonly PeerLink[];
  readonly #byId: ReadonlyMap<NodeId, PeerLink>;
  readonly #streams: PeerStreams;
  readonly #firstContact: FirstContact;
  readonly #self: Instance;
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
    }: DaemonNetOptions & { readonly listeners: HttpListener },
    dial: DialLink,
    deliver: (event: NetEvent) => void,
  ) {
    const { host, ports } = listeners;
    this.#self = { node: self, nonce: randomInt(1, 2 ** 32) };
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
        return new PeerLink({ endpoint, greeting, dial, changed });
      });
    this.#byId = new Map(this.all.map((link) => [link.endpoint.id, link]));
    this.#streams = new PeerStreams({
      answerFor: (node) => this.#answerFor(node),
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

  /** `node` has greeted on `socket`. */
  adopt(socket: IncomingSocket, node: NodeId): PeerStream {
    this.#uncalledSince = null;
    const stream = this.#streams.adopt(socket, node);
    this.#firstContact.update(performance.now());
    return stream;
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

  #answerFor(caller: NodeId): Uint8Array {
    const link = this.find(caller);
    return encodeAnswer({
      from: this.#self,
      address: link === undefined ? null : hostPortText(link.endpoint),
      isUnreachable: link?.isUnreachable ?? false,
      reached: link?.answer?.from ?? null,
    });
  }

  #look(): void {
    this.#streams.repeatAnswers();
    const now = performance.now();
    for (const link of this.all) link.recycleIfSilent(now);
  }
}
