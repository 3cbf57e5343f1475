/** A client of etcd's API: it logs in, changes to another member, and words etcd's errors. */
import type { ConnectionOptions } from 'node:tls';
import { EXIT } from '../../base/exit.ts';
import { type Address, addressText } from '../../client/address.ts';
import { failOver, NodeFault, Unserved } from '../../client/failover.ts';
import { ETCD_ERROR, GRPC } from '../../core/etcd/errors.ts';
import type { Draft, Message, MessageName } from '../../core/protocol/grpc/messages.ts';
import { METHOD } from '../../core/protocol/grpc/methods.ts';
import { decodeMessage, encodeMessage } from '../../core/protocol/grpc/objects.ts';
import { TransferFailure } from '../failure.ts';
import { GrpcChannel, GrpcStatus, type Responses } from './grpc-channel.ts';
import type { EtcdUrl } from './url.ts';

/** A call may be sent twice. Only a restore writes, and never to the source of an import. */
type Unary =
  'Range' | 'LeaseLeases' | 'LeaseTimeToLive' | 'Status' | 'Authenticate' | 'Txn' | 'LeaseGrant';

/** etcd answers so to a token from before a change of its users. */
const OLD_TOKEN = 'revision of auth store is old';
const DENIALS = [ETCD_ERROR.USER_EMPTY, ETCD_ERROR.AUTH_FAILED, ETCD_ERROR.PERMISSION_DENIED];

export interface EtcdAccess extends EtcdUrl {
  readonly tls: ConnectionOptions | null;
  readonly timeoutMs: number;
}

/** What differs if the server is one of our clusters. The client then also waits out an election. */
export interface OwnCluster {
  tlsOf(node: Address): ConnectionOptions | null;
  /** Null: another node, or a later attempt, may succeed. */
  refusalOf(status: GrpcStatus): Error | null;
}

/** The source cannot give what was asked for: the revision is gone or has not come, or it is too much. */
export class OutOfRange extends TransferFailure {
  constructor(message: string) {
    super(EXIT.ERROR, message);
  }
}

interface Connection {
  readonly channel: GrpcChannel;
  /** The latest login. Calls that fail together share the next one. */
  login: Promise<void>;
}

export class EtcdClient {
  readonly name: string;
  readonly timeoutMs: number;
  /** In hexadecimal, as etcd shows it. It is empty before the first response. */
  clusterId = '';
  readonly #access: EtcdAccess;
  readonly #own: OwnCluster | null;
  readonly #connections = new Map<Address, Connection>();
  /** The member that has answered last. */
  #current: Address;
  #isClosed = false;

  constructor(access: EtcdAccess, own: OwnCluster | null = null) {
    this.#own = own;
    this.#access = access;
    this.#current = access.members[0]!;
    this.name = `etcd at ${access.members.map(addressText).join(',')}`;
    this.timeoutMs = access.timeoutMs;
  }

  /** Throws TransferFailure. */
  call<Name extends Unary>(
    name: Name,
    request: Draft<`${Name}Request`>,
  ): Promise<Message<`${Name}Response`>> {
    return this.#atSomeMember((channel) => this.#callOn(channel, name, request));
  }

  /** A watch does not report an expired token as a status, so a read on its connection comes first. */
  watch(createRequest: Draft<'WatchCreateRequest'>): Promise<Responses> {
    return this.#atSomeMember(async (channel) => {
      await this.#callOn(channel, 'Range', { key: Uint8Array.of(0), countOnly: true });
      return channel.start(METHOD.Watch, encodeMessage('WatchRequest', { createRequest }));
    });
  }

  /** Decodes a response, and checks that all responses come from one cluster. */
  decode<Name extends MessageName>(name: Name, bytes: Uint8Array): Message<Name> {
    const message = decodeMessage(name, bytes);
    const header = (message as Pick<Message<'RangeResponse'>, 'header'> | null)?.header ?? null;
    if (message === null || header === null) {
      throw new TransferFailure(EXIT.ERROR, `${this.name} sent no valid ${name}. Check the URL.`);
    }
    const id = header.clusterId.toString(16);
    this.clusterId ||= id;
    if (id === this.clusterId) return message;
    const cause = `${this.name} has answered as cluster ${this.clusterId}, and now as cluster ${id}.`;
    throw new TransferFailure(EXIT.ERROR, `${cause} The URL must name members of one cluster.`);
  }

  /** Null: another member, or a later attempt, may succeed. */
  refusalOf({ code, message }: GrpcStatus): TransferFailure | null {
    if (code === GRPC.OUT_OF_RANGE) return new OutOfRange(`${this.name}: ${message}.`);
    const isDenied = DENIALS.some(({ text }) => message.includes(text));
    if (!isDenied && code !== GRPC.PERMISSION_DENIED) return null;
    const remedy =
      'Name a user who may read all keys: in the URL with ETCDCTL_PASSWORD, or by --cert.';
    return new TransferFailure(EXIT.NOT_AUTHORISED, `${this.name} refused (${message}). ${remedy}`);
  }

  close(): void {
    this.#isClosed = true;
    for (const { channel } of this.#connections.values()) channel.close();
  }

  async #atSomeMember<Result>(use: (channel: GrpcChannel) => Promise<Result>): Promise<Result> {
    const members = () => new Set([this.#current, ...this.#access.members]);
    try {
      const rules = { isRepeatable: true, retryForMs: this.#own === null ? 0 : this.timeoutMs };
      return await failOver(members, rules, (member) => this.#at(member, use));
    } catch (error) {
      if (!(error instanceof Unserved) || this.#own !== null) throw error;
      const suspects =
        this.#access.tls === null ? 'whether it needs etcds://' : '--cacert, --cert and --key';
      const remedy = this.clusterId === '' ? ` Check the address, and ${suspects}.` : '';
      throw new TransferFailure(EXIT.UNAVAILABLE, `cannot use etcd at ${error.reasons}.${remedy}`);
    }
  }

  async #at<Result>(
    member: Address,
    use: (channel: GrpcChannel) => Promise<Result>,
  ): Promise<Result> {
    const connection = this.#connect(member);
    const { channel, login } = connection;
    try {
      await login;
      const result = await use(channel).catch(async (error) => {
        if (!this.#needsLogin(error)) throw error;
        if (connection.login === login) connection.login = this.#logIn(channel);
        await connection.login;
        return use(channel);
      });
      this.#current = member;
      return result;
    } catch (error) {
      if (!(error instanceof GrpcStatus)) throw error;
      const refusal = (this.#own ?? this).refusalOf(error);
      const isHarmless = this.#own === null ? refusal instanceof OutOfRange : refusal !== null;
      // This also ends a watch, which would not notice a silent member by itself.
      if (!isHarmless) channel.close();
      throw refusal ?? new NodeFault('unanswered', 'UNAVAILABLE', error.message);
    }
  }

  #connect(member: Address): Connection {
    if (this.#isClosed) throw new NodeFault('unsent', 'UNAVAILABLE', 'the command has ended');
    const known = this.#connections.get(member);
    if (known?.channel.isOpen) return known;
    known?.channel.close();
    const channel = new GrpcChannel(member, this.#own?.tlsOf(member) ?? this.#access.tls);
    const connection = { channel, login: this.#logIn(channel) };
    this.#connections.set(member, connection);
    return connection;
  }

  /** A connection from before `auth enable` has no token, so etcd judges it by its certificate. */
  #needsLogin(error: unknown): boolean {
    if (!(error instanceof GrpcStatus) || this.#access.user === '') return false;
    const { code, message } = error;
    return (
      code === GRPC.UNAUTHENTICATED ||
      message.includes(OLD_TOKEN) ||
      message === ETCD_ERROR.USER_EMPTY.text ||
      message === ETCD_ERROR.PERMISSION_DENIED.text
    );
  }

  async #logIn(channel: GrpcChannel): Promise<void> {
    const { user: name, password } = this.#access;
    if (name === '') return;
    try {
      channel.token = (await this.#callOn(channel, 'Authenticate', { name, password })).token;
    } catch (error) {
      if ((error as Error).message !== ETCD_ERROR.AUTH_NOT_ENABLED.text) throw error;
      channel.token = '';
    }
  }

  async #callOn<Name extends Unary>(
    channel: GrpcChannel,
    name: Name,
    request: Draft<`${Name}Request`>,
  ) {
    const responses = channel.start(
      METHOD[name],
      encodeMessage(`${name}Request` as const, request),
    );
    await responses.wait(this.timeoutMs);
    return this.decode(`${name}Response` as const, responses.take()[0]!);
  }
}
