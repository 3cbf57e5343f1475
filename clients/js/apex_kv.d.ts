/// <reference types="node" />

/** A key or a value. Text is sent as UTF-8, so it must not have a lone surrogate. */
export type Bytes = string | Uint8Array;

/** `HOST:PORT`, several with commas, or a list. An IPv6 host stands in brackets. */
export type Addresses =
  string | readonly (string | { readonly host: string; readonly port: number })[];

/** The files are in PEM form. They are read for each new connection. */
export interface TlsOptions {
  /** The authorities that sign the nodes' certificates. Default: APEX_TLS_CA, or Node's roots. */
  caFile?: string | undefined;
  /** A client certificate, which can log in without a password. Default: APEX_TLS_CERT. */
  certFile?: string | undefined;
  /** Its key. Default: APEX_TLS_KEY. */
  keyFile?: string | undefined;
  /** The name in every node's certificate. Default: APEX_TLS_SERVER_NAME, or the dialled host. */
  serverName?: string | undefined;
}

export interface AccessOptions {
  /** True or an object turns TLS on. Default: on if APEX_TLS or a variable of TlsOptions is set. */
  tls?: boolean | TlsOptions | undefined;
  /** It needs a password. Default: APEX_USER, or `default`. */
  user?: string | undefined;
  /** Default: the content of `passwordFile`, or APEX_PASSWORD. */
  password?: string | undefined;
  /** Read for each new connection, without a BOM and final line ends. Default: APEX_PASSWORD_FILE. */
  passwordFile?: string | undefined;
  /** False ignores the APEX_ variables. Default: true. */
  environment?: boolean | undefined;
}

export interface ClientOptions extends AccessOptions {
  /** The database of all calls, 0 to 15. Default: 0. */
  db?: number | undefined;
  /** The deadline of a call, over all its attempts. Default: 15,000. */
  timeoutMs?: number | undefined;
  /** For connecting to one node and its greeting. Default: 2,000. */
  connectTimeoutMs?: number | undefined;
  /** A node that owes a reply and is silent this long counts as lost. Default: 3,000. */
  stallTimeoutMs?: number | undefined;
  /** A call ends after this many failed attempts or connects. Default: 0, no limit. */
  attempts?: number | undefined;
  /** The bounds of the pause between attempts. Defaults: 10 and 500. */
  backoffMinMs?: number | undefined;
  backoffMaxMs?: number | undefined;
  /** Retry writes exactly once. If false, a write whose reply is lost fails. Default: true. */
  sessions?: boolean | undefined;
  /** Connect to the leader, and learn new members. False keeps to the given addresses. Default: true. */
  redirects?: boolean | undefined;
  /** Fail a call instead of retrying it behind a later write. Default: false. */
  ordered?: boolean | undefined;
  /** The number of connections, 1 to 64. Calls on one key use the same one. Default: 1. */
  poolSize?: number | undefined;
  /** Unfinished calls per connection. One more fails with OVERLOADED. Default: 100,000. */
  pendingMax?: number | undefined;
  /** Opens a stream to use in place of a socket, such as a tunnel. `tls` does not apply to it. */
  openStream?: ((address: { host: string; port: number }) => NodeJS.ReadWriteStream) | undefined;
  /** For logs and metrics. It must not call the client. Exceptions and rejections are ignored. */
  onEvent?: ((event: ClientEvent) => void) | undefined;
}

export type ClientEvent =
  | { kind: 'connect' | 'redirect'; address: string }
  | { kind: 'disconnect'; address: string; reason: string }
  | { kind: 'retry'; code: string; pauseMs: number }
  | { kind: 'session'; id: number }
  | { kind: 'call'; operation: string; durationMs: number; attempts: number; code: string | null };

export interface CallOptions {
  /** Replaces the client's `db`. */
  db?: number | undefined;
  /** Replaces the client's `timeoutMs`. */
  timeoutMs?: number | undefined;
  /** Ends the call with CANCELLED, or with UNCERTAIN if it is a write that was sent. */
  signal?: AbortSignal | undefined;
}

export interface ReadOptions extends CallOptions {
  /** The connected node answers from its own copy, which may be behind. */
  stale?: boolean | undefined;
}

/** At most one of these. A put takes only numbers above 0. */
export interface Expiry {
  ttlMs?: number | bigint | undefined;
  /** Unix time, by the cluster's clock. */
  expiresAtMs?: number | bigint | undefined;
}

export interface PutExpiry extends Expiry {
  /** Keeps the key's expiry. Otherwise a put without an expiry removes it. */
  keepTtl?: boolean | undefined;
}

export interface ExpireFlags {
  ifNoExpiry?: boolean | undefined;
  ifExpiry?: boolean | undefined;
  ifLater?: boolean | undefined;
  ifEarlier?: boolean | undefined;
  /** `ifLater` and `ifEarlier` compare whole seconds. */
  inSeconds?: boolean | undefined;
}

export interface ScanFilter {
  prefix?: Bytes | undefined;
  /** As in Redis: `*`, `?`, `[a-z]`. */
  pattern?: Bytes | undefined;
  /** Keys that one page visits, before the filter. Default: 1,000. */
  count?: number | undefined;
}

/** About one key. A missing key has revision 0, and is `notValue` of any value. */
export type Condition =
  | { is: 'absent' | 'present' }
  | { is: 'value' | 'notValue'; value: Bytes }
  | { is: 'revision'; revision: number | bigint };

export type KeyCondition = Condition & { key: Bytes };

/** A number, or its decimal text. */
export type Amount = number | bigint | Bytes;

/** A command of a transaction. Numbers in results are decimal text. */
export type Command =
  | { op: 'get' | 'length' | 'ttl' | 'expireTime'; key: Bytes }
  | { op: 'getRange'; key: Bytes; start: number | bigint; end: number | bigint }
  /** `flush` empties the call's database, and `flushAll` every database. */
  | { op: 'count' | 'randomKey' | 'flush' | 'flushAll' }
  | ({ op: 'scan'; cursor?: bigint | undefined } & ScanFilter)
  /** If the condition fails, the next `skip` commands are skipped. */
  | { op: 'check'; key: Bytes; if: Condition; skip?: number | undefined }
  | ({ key: Bytes; if?: Condition | undefined } & (
      | ({ op: 'put'; value: Bytes } & PutExpiry)
      | { op: 'delete' | 'persist' }
      | { op: 'increment' | 'incrementFloat'; by: Amount }
      | { op: 'append'; value: Bytes }
      | { op: 'setRange'; offset: number | bigint; value: Bytes }
      | ({ op: 'expire' } & Expiry & ExpireFlags)
      | { op: 'rename' | 'copy'; to: Bytes; ifNew?: boolean | undefined }
    ));

export type Status = 'OK' | 'VALUE' | 'NOT_FOUND' | 'CONDITION_FAILED';

export interface CommandResult {
  status:
    | Status
    | 'SKIPPED'
    | 'NOT_AN_INTEGER'
    | 'NOT_A_FLOAT'
    | 'WRONG_TYPE'
    | 'OUT_OF_RANGE'
    | 'VALUE_TOO_LARGE';
  /** The transaction's if the command changed something, otherwise the key's. */
  revision: number;
  /** Null unless the status is VALUE. */
  value: Buffer | null;
  /** Only with WRONG_TYPE: what the key holds, such as `hash`. */
  type?: string;
  /** Only for `scan`. */
  page?: Page;
}

export interface Page {
  /** Pass it to the next page. 0n: the scan is complete. */
  cursor: bigint;
  keys: Buffer[];
}

export interface TransactionOptions extends ReadOptions {
  /** A write that fails only gets that status in `results`, and the others take effect, as in MULTI. */
  partial?: boolean | undefined;
}

export interface TransactionResult {
  /** The conditions held, and the commands ran. */
  succeeded: boolean;
  /** The position of the first failed condition, if it is known. */
  failedCondition: number | null;
  /** 0 if nothing changed. If a condition failed, the revision of its key. */
  revision: number;
  /** One for each command; empty if a condition failed. */
  results: CommandResult[];
}

export interface Entry {
  value: Buffer;
  /** Rises with every change of the key. */
  revision: number;
  /** A stale read was current at most this long ago; Infinity if unknown. */
  staleMs: number;
}

export interface Result extends Entry {
  status: Status;
}

/** A request that has a frame of its own. */
export type SingleRequest =
  | { op: 'get' | 'delete'; key: Bytes }
  | { op: 'put' | 'append'; key: Bytes; value: Bytes }
  | { op: 'increment'; key: Bytes; by: Amount }
  | { op: 'compareAndSwap'; key: Bytes; expected: Bytes | null; value: Bytes };

/** A word of a Redis command. A number is sent as its decimal text. */
export type Word = Bytes | number | bigint;

type Nested<Leaf> = Leaf | Nested<Leaf>[] | Set<Nested<Leaf>> | Map<Nested<Leaf>, Nested<Leaf>>;

/** An integer is a bigint only beyond 2^53. A nested error has the code COMMAND_FAILED. */
export type Reply = Nested<string | number | bigint | boolean | null | ApexError>;

/**
 * A bulk string is a Buffer, and only a status or a verbatim string is a string.
 * An integer is a bigint, and only a double is a number.
 */
export type RawReply = Nested<Buffer | string | number | bigint | boolean | null | ApexError>;

export type ReplyOf<Raw extends boolean> = Raw extends true ? RawReply : Reply;

export interface WordsOptions<Raw extends boolean = false> extends ReadOptions {
  /** Returns a RawReply. Otherwise a string that is not UTF-8 fails with NOT_TEXT. */
  raw?: Raw | undefined;
}

/** The key has this revision, which is 0 for a missing key. */
export interface RevisionCondition {
  key: Bytes;
  is?: 'revision' | undefined;
  revision: number;
  /** Default: the call's. */
  db?: number | undefined;
}

export interface CallAllOptions<Raw extends boolean = false> extends WordsOptions<Raw> {
  conditions?: readonly RevisionCondition[] | undefined;
}

/** A Lua script for `eval`. Any client can run it. */
export declare class Script {
  /** A `readOnly` script cannot write. It needs no session, and may be `stale`. */
  constructor(source: string, options?: { readOnly?: boolean | undefined });
  readonly source: string;
  readonly sha: string;
  readonly readOnly: boolean;
}

export interface Topics {
  channels?: readonly Bytes[] | undefined;
  /** As in Redis: `*`, `?`, `[a-z]`. */
  patterns?: readonly Bytes[] | undefined;
}

export interface Message {
  kind: 'message';
  channel: string;
  /** The pattern that matched. Null for a subscribed channel. */
  pattern: string | null;
  data: Buffer;
}

/** Messages or changes may have been missed. The connection works again, so read the state now. */
export interface Gap {
  kind: 'gap';
  reason: string;
}

/** Use it with `for await`. Leaving the loop with `break` closes it. */
export interface Subscription<T = Message | Gap> extends AsyncIterableIterator<T> {
  /** Rejects if no node takes it again within `timeoutMs`. The next call tries again. */
  next(): Promise<IteratorResult<T, undefined>>;
  /** Ends the loop. Closing the client does not. */
  close(): void;
  [Symbol.asyncDispose](): Promise<void>;
}

/** A key with its state. */
export interface Item {
  /** Bytes that are not UTF-8 show as U+FFFD. */
  key: string;
  keyBytes: Buffer;
  /** Null unless the key holds a string and values were asked for. */
  value: Buffer | null;
  revision: number;
  /** As TYPE names it. */
  type: string;
}

/** The changes of one transaction share a revision. A value above 4 KiB is null: read the key. */
export interface Change extends Omit<Item, 'type'> {
  /** A `put` may have changed only the expiry. A `flush` has an empty key, and removes all keys. */
  kind: 'put' | 'delete' | 'expire' | 'flush';
  /** Null unless it is a `put`. */
  type: string | null;
}

export interface Update {
  kind: 'update';
  /** Whole transactions, in order. It is empty about once a second, to report progress. */
  changes: Change[];
  /** Pass it as `after` to go on behind these changes. */
  cursor: string;
}

/** Give a key or a prefix. */
export interface WatchTarget {
  key?: Bytes | undefined;
  prefix?: Bytes | undefined;
  /** A cursor or a revision. Default: now. */
  after?: string | number | undefined;
  /** False leaves the values out. */
  values?: boolean | undefined;
}

/** It resumes at another node by itself. A gap comes only if the history no longer has its cursor. */
export type Watch = Subscription<Update | Gap>;

export interface MirrorEntry extends Omit<Item, 'type'> {
  value: Buffer;
}

/** The strings of one prefix, kept current in the background. Iterating gives those of one moment. */
export interface Mirror extends Iterable<MirrorEntry> {
  readonly size: number;
  /** It has every write that was acknowledged more than this long ago. About 1,000 at most if all is well. */
  readonly staleMs: number;
  /** Why it falls behind, once a call has failed. It keeps trying. */
  readonly error: ApexError | null;
  /** Null if the key is missing. Throws NOT_TEXT if the value is not UTF-8. */
  get(key: Bytes): string | null;
  getEntry(key: Bytes): MirrorEntry | null;
  /** Waits until it has changed since this last resolved. False once it is closed. */
  changed(): Promise<boolean>;
  /** Closing the client ends it too. The keys stay readable. */
  close(): void;
  [Symbol.asyncDispose](): Promise<void>;
}

/** Keys in the order of their bytes. The bounds are whole keys, and all of them hold. */
export interface Range {
  /** It must start with a prefix of `kv index add`. */
  prefix: Bytes;
  /** ≥, >, ≤ and <, also in reverse. */
  from?: Bytes | undefined;
  after?: Bytes | undefined;
  to?: Bytes | undefined;
  before?: Bytes | undefined;
  reverse?: boolean | undefined;
  /** For one page, 0 to 10,000. A page also ends at 1 MiB. Default: 100. */
  limit?: number | undefined;
  keysOnly?: boolean | undefined;
  withCount?: boolean | undefined;
}

export interface RangePage {
  items: Item[];
  /** The rest of the range, or null. */
  next: Range | null;
  /** With `withCount`: the keys within the bounds, whatever the limit. */
  count: number | null;
  /** The page shows the store at this cursor. A watch can go on after it. */
  cursor: string;
}

export interface LeaseTerms {
  /** How long the lease outlives its last renewal. Default: 15,000. */
  ttlMs?: number | undefined;
  /** What `holder` and `observe` show, such as a leader's address. At most 64 KiB. */
  value?: Bytes | undefined;
}

export type GuardedOptions<Raw extends boolean = false> = Omit<WordsOptions<Raw>, 'db' | 'stale'>;

/**
 * A lease or a lock that this program got. It renews itself until it is released or lost.
 * Its calls take effect only while the cluster has it, and otherwise reject with LEASE_LOST.
 */
export interface Lease {
  readonly name: string;
  /** The fencing token. Every later holder of the name has a higher one. */
  readonly token: number;
  /** Aborts at the release or loss. Without renewals, that is a fifth of `ttlMs` before it can expire. */
  readonly signal: AbortSignal;
  readonly isHeld: boolean;
  /**
   * Waits until a lease that could not be renewed is held again, with a new `signal`.
   * False: it has ended for good.
   */
  regained(): Promise<boolean>;
  put(key: Bytes, value: Bytes, options?: GuardedOptions): Promise<void>;
  /** Writes a key that vanishes with the lease. */
  attach(key: Bytes, value: Bytes, options?: GuardedOptions): Promise<void>;
  setValue(value: Bytes, options?: GuardedOptions): Promise<void>;
  call<Raw extends boolean = false>(
    words: readonly Word[],
    options?: GuardedOptions<Raw>,
  ): Promise<ReplyOf<Raw>>;
  /** One transaction. Returns a reply for each command, with errors as values. */
  callAll<Raw extends boolean = false>(
    commands: readonly (readonly Word[])[],
    options?: GuardedOptions<Raw>,
  ): Promise<ReplyOf<Raw>[]>;
  /** False if it had ended before. If this rejects, the lease expires by itself. */
  release(): Promise<boolean>;
  [Symbol.asyncDispose](): Promise<void>;
}

export interface Holder {
  token: number;
  value: Buffer;
}

export interface Metrics {
  ops_get: number;
  ops_put: number;
  p99_get_us: number;
  p99_put_us: number;
}

/**
 * A client of one cluster. It connects at the first call. Calls that are not awaited one by one
 * share a connection and are sent in their order.
 */
export declare class ApexClient {
  constructor(addresses: Addresses, options?: ClientOptions);
  constructor(host: string, port: number, options?: ClientOptions);

  /** The node that the next call goes to. With a pool, that of the first connection. */
  readonly address: string;

  /** Null if the key is missing. Fails with NOT_TEXT if the value is not UTF-8. */
  get(key: Bytes, options?: ReadOptions): Promise<string | null>;
  getBytes(key: Bytes, options?: ReadOptions): Promise<Buffer | null>;
  getEntry(key: Bytes, options?: ReadOptions): Promise<Entry | null>;
  /** Reads all keys at one instant. */
  getMany(keys: readonly Bytes[], options?: ReadOptions): Promise<(string | null)[]>;
  /** Returns the revision. */
  put(key: Bytes, value: Bytes, options?: CallOptions & PutExpiry): Promise<number>;
  /** Returns the revision, or null if the condition failed. */
  putIf(
    key: Bytes,
    value: Bytes,
    condition: Condition,
    options?: CallOptions & PutExpiry,
  ): Promise<number | null>;
  /** False if the key was missing. */
  delete(key: Bytes, options?: CallOptions): Promise<boolean>;
  deleteIf(key: Bytes, condition: Condition, options?: CallOptions): Promise<boolean>;
  /** `expected` null: the key must not exist. */
  compareAndSwap(
    key: Bytes,
    expected: Bytes | null,
    value: Bytes,
    options?: CallOptions,
  ): Promise<boolean>;
  /** Returns the sum. Pass a bigint if it may exceed 2^53; a number would end in ResultLostError. */
  increment<N extends number | bigint = number>(
    key: Bytes,
    by?: N,
    options?: CallOptions,
  ): Promise<N extends bigint ? bigint : number>;
  incrementFloat(key: Bytes, by: number, options?: CallOptions): Promise<number>;
  /** Returns the new length. */
  append(key: Bytes, tail: Bytes, options?: CallOptions): Promise<number>;
  /** `ttlMs` is above 0. False if the key is missing, or a flag's condition failed. */
  expire(key: Bytes, ttlMs: number, options?: CallOptions & ExpireFlags): Promise<boolean>;
  /** Removes the expiry. False if the key is missing or has none. */
  persist(key: Bytes, options?: CallOptions): Promise<boolean>;
  /** The milliseconds left: Infinity without an expiry, null for a missing key. */
  ttl(key: Bytes, options?: ReadOptions): Promise<number | null>;
  count(options?: ReadOptions): Promise<number>;
  /** Keys in no order. One that exists throughout appears once. The deadline is for each page. */
  scan(options?: ReadOptions & ScanFilter): AsyncGenerator<string, void>;
  scanBytes(options?: ReadOptions & ScanFilter): AsyncGenerator<Buffer, void>;
  /** One page, which may be empty before the end. Start with 0n. */
  scanPage(cursor: bigint, options?: ReadOptions & ScanFilter): Promise<Page>;
  /**
   * Conditions for `transaction` or `callAll` that hold until one of the keys changes, like Redis' WATCH.
   * A missing key that is created and removed again has changed too.
   */
  unchanged(
    keys: readonly Bytes[],
    options?: ReadOptions,
  ): Promise<{ key: Bytes; is: 'revision'; revision: number }[]>;
  /**
   * If all conditions hold, runs all commands atomically. `stale` needs commands that only read.
   * A write that fails rejects the call with its code, and nothing changes.
   */
  transaction(
    conditions: readonly KeyCondition[],
    commands: readonly Command[],
    options?: TransactionOptions,
  ): Promise<TransactionResult>;
  /**
   * Runs a Redis command exactly once, such as `['SETBIT', 'seen', 7, 1]`.
   * An error reply rejects with COMMAND_FAILED, and Redis' text as the `detail`.
   */
  call<Raw extends boolean = false>(
    words: readonly Word[],
    options?: WordsOptions<Raw>,
  ): Promise<ReplyOf<Raw>>;
  /**
   * Runs Redis commands as one transaction. Returns a reply for each, with errors as values, or
   * null if a condition failed.
   */
  callAll<Raw extends boolean = false>(
    commands: readonly (readonly Word[])[],
    options?: CallAllOptions<Raw>,
  ): Promise<ReplyOf<Raw>[] | null>;
  /**
   * Runs a script exactly once, and sends its source only if the cluster lacks it. An error rejects
   * with COMMAND_FAILED. That is a ResultLostError if the script had written before it.
   */
  eval<Raw extends boolean = false>(
    script: Script,
    keys?: readonly Bytes[],
    args?: readonly Word[],
    options?: WordsOptions<Raw>,
  ): Promise<ReplyOf<Raw>>;
  /** Publishes exactly once. Returns about how many subscribers the cluster has for it. */
  publish(channel: Bytes, message: Bytes, options?: CallOptions): Promise<number>;
  /** Opens a connection of its own. It gets every message that is published after this resolves. */
  subscribe(topics: Topics, options?: Omit<CallOptions, 'db'>): Promise<Subscription>;
  /** Opens a connection of its own. It gets every change after this resolves, or after `after`. */
  watch(target: WatchTarget, options?: CallOptions): Promise<Watch>;
  /** Resolves when it has all keys. The deadline is for each page. */
  mirror(prefix: Bytes, options?: CallOptions): Promise<Mirror>;
  /** One page. Fails with NO_INDEX or INDEX_BUILDING unless a complete index covers the prefix. */
  range(range: Range, options?: ReadOptions): Promise<RangePage>;
  /** Waits until it has the lock, or until `signal`. The deadline is for each attempt. */
  lock(name: Bytes, options?: CallOptions & LeaseTerms): Promise<Lease>;
  /** Null if another still holds the lock after `waitMs`, which is 0 by default. */
  tryLock(
    name: Bytes,
    options?: CallOptions & LeaseTerms & { waitMs?: number | undefined },
  ): Promise<Lease | null>;
  /** A lease to attach keys to. Its name is the prefix and a random id. */
  lease(prefix: Bytes, options?: CallOptions & LeaseTerms): Promise<Lease>;
  /** Null if the lock is free. */
  holder(name: Bytes, options?: ReadOptions): Promise<Holder | null>;
  /** Yields the holder, and again when it or its value has changed. It may skip a brief one. */
  observe(name: Bytes, options?: CallOptions): AsyncGenerator<Holder | null, void>;
  /** Sends one request, with the usual retries, and returns the node's result as it is. */
  send(request: SingleRequest, options?: ReadOptions): Promise<Result>;
  /**
   * Runs an encoded list of commands exactly once (docs/internals/protocol/commands.md). The
   * result's value holds their replies in Redis' protocol. Leave the bytes unchanged until it ends.
   */
  callEncoded(bytes: Uint8Array, options?: Omit<CallOptions, 'db'>): Promise<Result>;
  ping(options?: CallOptions): Promise<void>;
  /** Of the connected node. */
  metrics(options?: CallOptions): Promise<Metrics>;
  /** Refuses new calls, waits for the unfinished ones, and closes sessions and connections. */
  close(): Promise<void>;
  /** `await using` closes the client. */
  [Symbol.asyncDispose](): Promise<void>;
}

export type Outcome = 'not-applied' | 'unknown' | 'applied';

/**
 * docs/reference/errors.md explains the nodes' codes; the last six are the client's. A newer node
 * may add one.
 */
export type ErrorCode =
  | 'NOT_LEADER'
  | 'NO_LEADER'
  | 'QUORUM_LOST'
  | 'UNAVAILABLE'
  | 'STATE_DIVERGED'
  | 'STORES_MISSING'
  | 'CLOCK_SKEW'
  | 'UNCERTAIN'
  | 'DISK_FAILED'
  | 'OVERLOADED'
  | 'SEQUENCE_BEYOND_WINDOW'
  | 'DISK_FULL'
  | 'MEMORY_FULL'
  | 'SESSION_EXPIRED'
  | 'NOT_AN_INTEGER'
  | 'NOT_A_FLOAT'
  | 'WRONG_TYPE'
  | 'OUT_OF_RANGE'
  | 'KEY_TOO_LARGE'
  | 'VALUE_TOO_LARGE'
  | 'TRANSACTION_TOO_LARGE'
  | 'DOCUMENT_TOO_LARGE'
  | 'CROSSSLOT'
  | 'MALFORMED'
  | 'CONDITION_FAILED_VALUE_DROPPED'
  | 'SEQUENCE_BELOW_FLOOR'
  | 'APPLIED_RESULT_DROPPED'
  | 'QUOTA_EXCEEDED'
  | 'SESSIONS_FULL'
  | 'FEATURE_LEVEL_TOO_LOW'
  | 'UNKNOWN_COMMAND'
  | 'BAD_FRAME'
  | 'WRONG_VERSION'
  | 'AUTH_REQUIRED'
  | 'PROTECTED_MODE'
  | 'AUTH_FAILED'
  | 'FORBIDDEN'
  | 'TLS_REQUIRED'
  | 'TLS_FAILED'
  | 'BAD_CERTIFICATE'
  | 'SCRIPT_WORK_LIMIT'
  | 'SCRIPT_MEMORY_LIMIT'
  | 'LIBRARY_STATE_CHANGED'
  | 'RESTORING'
  | 'WATCH_DISABLED'
  | 'NO_INDEX'
  | 'INDEX_BUILDING'
  | 'LEASE_LOST'
  | 'BAD_ARGUMENT'
  | 'CANCELLED'
  | 'CLOSED'
  | 'COMMAND_FAILED'
  | 'NOT_TEXT';

/** The name of a call. */
export type Operation = Exclude<keyof ApexClient, symbol | 'address' | 'close'>;

/** Every call rejects with one of the three subclasses. The message has the first three fields. */
export declare class ApexError extends Error {
  /** Stable, such as NO_LEADER. */
  readonly code: ErrorCode;
  readonly detail: string;
  /** The call that failed. Null for an error of the constructor, a lease or a mirror. */
  readonly operation: Operation | null;
  readonly outcome: Outcome;
  /** The node's advice, or 0. */
  readonly retryAfterMs: number;
}

/** The call had no effect and never will. Repeating it is safe. */
export declare class NotAppliedError extends ApexError {}
/** The write may or may not have been applied. */
export declare class UnknownOutcomeError extends ApexError {}
/** The write was applied, but its result is not available. Do not repeat it. */
export declare class ResultLostError extends ApexError {}
