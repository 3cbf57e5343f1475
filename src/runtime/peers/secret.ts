/**
 * The secret that the nodes of a cluster share, as their connections see it (ADR 0028).
 * members/secret-host.ts decides when a node makes it, asks for it, gives it and requires it.
 */
import { createHash, randomBytes } from 'node:crypto';
import { type Failure, failure } from '../../base/errors.ts';
import type { NodeId } from '../../base/units.ts';

export const SECRET_BYTES = 32;

/** What a node sends to get the secret. */
export interface SecretRequest {
  /** The `ticket` of the asking process. */
  readonly ticket: Uint8Array;
  /** Empty: the node has no login. */
  readonly user: string;
  readonly password: Uint8Array;
}

export interface Asker {
  readonly node: NodeId;
  readonly address: string;
  /** It has shown that node's certificate. */
  readonly isCertified: boolean;
}

export const secretNeeded = (detail: string): Failure => failure('PEER_SECRET_NEEDED', detail);

export const digestOfTicket = (ticket: Uint8Array): Buffer =>
  createHash('sha256').update(ticket).digest();

export class PeerSecret {
  /** Null: this node has none yet. */
  value: Uint8Array | null = null;
  /** Only a peer that has proved the secret or shown a certificate gets frames, and is heard. */
  isRequired = false;
  /** Why this node has not got the secret, and what to do. Null: no request has failed. */
  problem: string | null = null;
  /** Answers show its digest. So a request with it comes from the process at that address. */
  readonly ticket = randomBytes(SECRET_BYTES);
  readonly ticketDigest = digestOfTicket(this.ticket);
  /** The host sets this. It returns the secret, or why the asker does not get it. */
  give: (asker: Asker, request: SecretRequest) => Promise<Uint8Array | Failure> = async () =>
    secretNeeded('it has no secret');
  /** The host sets this. It runs after each answer on a link. */
  answered: () => void = () => {};
  /** The links set this. The host calls it after it has changed a field. */
  changed: () => void = () => {};
}
