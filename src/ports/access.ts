/** The access port: slow work on passwords, and the log of refusals. Types only. */
import type { AccessEvent, PasswordAnswer, PasswordJob } from '../core/access/events.ts';

export interface AccessPort {
  /** The answer comes as a PasswordEvent, exactly once. `address` is the client's. */
  checkPasswords(job: PasswordJob, address: string): void;
  report(event: AccessEvent, address: string): void;
  /** This node has applied a change of these users. */
  usersChanged(names: readonly string[]): void;
  /** For INFO. Peers need no login, so users mean little unless TLS or loopback keeps strangers out. */
  arePeersProtected(): boolean;
}

export interface PasswordEvent {
  readonly kind: 'passwords';
  readonly connection: number;
  readonly answer: PasswordAnswer;
}
