/** The access port: passwords and tokens, and the log of refusals and closed clients. Types only. */

import type { TrailRecord } from '../core/access/audit-record.ts';
import type { AccessEvent, PasswordAnswer, PasswordJob } from '../core/access/events.ts';

/** Why a node closes a client's connection. */
export type CloseCause =
  | 'too-many-connections'
  | 'idle'
  | 'slow-reader'
  | 'unsent-total'
  | 'unsent-ceiling'
  | 'protocol-error'
  | 'too-much-input'
  | 'killed'
  | 'rights'
  | 'missed-messages'
  | 'wait-ended'
  | 'reply-outdated'
  | 'reply-lost'
  | 'removed'
  | 'cut-off'
  | 'stopping';

/** A limit of memory at which a node refuses a request, and keeps the connection. */
export type ClientLimit =
  | 'etcd-range-copies'
  | 'etcd-snapshots'
  | 'etcd-streams'
  | 'etcd-watchers'
  | 'etcd-waiting-calls'
  | 'watches';

export interface ClosedClient {
  readonly cause: CloseCause;
  readonly address: string;
  /** From CLIENT SETNAME. Both are empty if there is none. */
  readonly name: string;
  readonly user: string;
}

export interface AccessPort {
  /** The answer comes as a PasswordEvent, exactly once. `address` is the client's. */
  checkPasswords(job: PasswordJob, address: string): void;
  /** The signature of a token for etcd's clients. `secret` is a random key in hexadecimal. */
  signToken(secret: string, text: string): string;
  isTokenSigned(secret: string, text: string, signature: string): boolean;
  report(event: AccessEvent, address: string): void;
  /** The node closes a connection, and the client has not asked for that. */
  closed(client: ClosedClient): void;
  limited(limit: ClientLimit, address: string): void;
  /** This node has applied a change of these users. */
  usersChanged(names: readonly string[]): void;
  /** This node has applied a record of the audit trail. Null: the host wants no trail. */
  readonly audited: ((group: number, record: TrailRecord) => void) | null;
  /** For INFO. Whether certificates or loopback keep strangers from speaking as peers. */
  arePeersProtected(): boolean;
  /** The reachable members, this node included, whose current certificate has this key digest. */
  membersWithKey(digest: string): readonly number[];
}

export interface PasswordEvent {
  readonly kind: 'passwords';
  readonly connection: number;
  readonly answer: PasswordAnswer;
}
