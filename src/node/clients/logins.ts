/** Keeps each connection's user current, and passes passwords and refusals to the host. */
import { clearList } from '../../base/lists.ts';
import type { PasswordAnswer } from '../../core/access/events.ts';
import type { Witness } from '../../core/access/refusal-log.ts';
import { LOCAL_ADMIN, type Users } from '../../core/access/users.ts';
import type { Behalf } from '../../core/protocol/authors.ts';
import type { AccessControl } from '../../core/protocol/logins.ts';
import { describe } from '../../core/protocol/resp/commands/clients.ts';
import type { AccessPort } from '../../ports/access.ts';
import type { ConnectionId } from '../../ports/net.ts';
import type { Connection } from './connection.ts';
import type { Connections } from './connection-table.ts';

/** The port of a host that checks no passwords, for tests and benchmarks. */
export const NO_ACCESS: AccessPort = {
  checkPasswords() {},
  signToken: () => '',
  isTokenSigned: () => false,
  report() {},
  closed() {},
  limited() {},
  usersChanged() {},
  audited: null,
  arePeersProtected: () => true,
  membersWithKey: () => [],
};

export class Logins {
  readonly accessControl: AccessControl;
  readonly users: Users;
  readonly #connections: Connections;
  readonly #port: AccessPort;

  constructor(connections: Connections, port: AccessPort) {
    this.#connections = connections;
    this.#port = port;
    this.accessControl = connections.out.call.accessControl;
    this.users = this.accessControl.users;
  }

  /** What ACL LOG needs to know of the clients. */
  witness(wallMs: () => number): Witness {
    const { activity } = this.#connections.out.call;
    return {
      wallMs,
      isInMulti: (id) => Boolean(this.#connections.find(id)?.protocol.resp?.queue),
      describe(id) {
        const client = activity.clients.status(id);
        return client === null ? '' : describe(client, activity);
      },
    };
  }

  /** Gives a new connection its first user. */
  begin({ address, protocol: { login } }: Connection): void {
    login.isOutsider = this.accessControl.isOutside(address);
    this.users.resolve(login);
  }

  secure(id: ConnectionId): void {
    const login = this.#connections.find(id)?.protocol.login;
    if (login !== undefined) login.isEncrypted = true;
  }

  /** The connection has shown this user's certificate. */
  identify(id: ConnectionId, name: string): void {
    const login = this.#connections.find(id)?.protocol.login;
    if (login === undefined) return;
    login.proof = 'certificate';
    login.isOutsider = false;
    login.name = name;
    this.users.resolve(login);
  }

  actFor(id: ConnectionId, { address, user }: Behalf): void {
    const login = this.#connections.find(id)?.protocol.login;
    if (login === undefined) return;
    login.behalf = { address, user };
    if (user === null) return;
    login.proof = 'password';
    login.name = LOCAL_ADMIN;
    this.users.resolve(login);
  }

  answer(id: ConnectionId, answer: PasswordAnswer): void {
    const connection = this.#connections.find(id);
    const wait = connection?.protocol.login.wait ?? null;
    if (wait === null) return;
    wait.isAnswered = true;
    wait.answer = answer;
    this.#connections.intake.offer(connection!);
  }

  /** Takes the catalog's record of users. */
  load(record: string, revision: number): void {
    const changed = this.users.load(record);
    this.users.revision = revision;
    if (changed.length === 0) return;
    if (revision > 0) this.#port.usersChanged(changed);
    for (const connection of this.#connections.all()) this.#update(connection);
  }

  #update(connection: Connection): void {
    const { login } = connection.protocol;
    const { user, rights } = login;
    this.users.resolve(login);
    if (login.rights === rights) return;
    if (user !== null && login.user === null)
      this.accessControl.report(login, 'revoked', '', user.name);
    if (!this.#connections.mayStayOpen(connection))
      this.#connections.close(connection.id, 'rights');
  }

  /** Call it after parsing, while the connections are still there. */
  flush(): void {
    const { jobs, events } = this.accessControl;
    if (jobs.length + events.length === 0) return;
    for (const job of jobs) this.#port.checkPasswords(job, this.addressOf(job.connection));
    for (const event of events) this.#port.report(event, this.addressOf(event.connection));
    clearList(jobs);
    clearList(events);
  }

  addressOf(id: ConnectionId): string {
    const connection = this.#connections.find(id);
    return connection?.protocol.login.behalf?.address ?? connection?.address ?? '';
  }
}
