/** What a RESP connection remembers, and the scratch space that all connections share. */

import type { ErrorCode } from '../../../base/errors.ts';
import { newPrng, nextWord, type Prng } from '../../../base/prng.ts';
import type { Rights } from '../../access/rights.ts';
import { storeCommand } from '../../apply/table.ts';
import { Arguments } from '../../commands/arguments.ts';
import type { Span } from '../../commands/collection.ts';
import { CommandList } from '../../commands/payload.ts';
import type { Reply } from '../../commands/replies.ts';
import type { Command, Translation } from '../../commands/row.ts';
import { Steps } from '../../commands/steps.ts';
import { ListReader } from '../../engine/transactions/payload-reader.ts';
import { HeldKeys } from '../../features/redelivery/public.ts';
import { USUAL_NAMED } from '../../named-settings.ts';
import { VALUE_BYTES_MAX } from '../../types.ts';
import { type Gather, largeBytes } from '../gather.ts';
import type { AccessControl, Login } from '../logins.ts';
import type { PieceOut, Upload, Uploads } from '../upload.ts';
import type { Activity } from './activity/activity.ts';
import type { Trace } from './activity/slow-log.ts';
import type { Cursors } from './cursors.ts';
import type { LongExec } from './long-exec.ts';
import { Parser } from './parser.ts';
import type { Subscriptions } from './pubsub.ts';
import type { Server } from './server.ts';
import type { Wait, Waiting } from './waits.ts';
import type { Tracking } from './watching.ts';

/** Bits that a RESP request adds to the FLAG bits of its row. */
export const RESP_FLAG = {
  RESP3: 16,
  /** The connection is not parsed further until this request is answered. */
  BLOCKS: 32,
  /** It is an EXEC, which must be atomic even with one command. */
  EXEC: 64,
  /** It was refused, and later writes of its connection may run. The node sets this. */
  WRITES_FOLLOW: 128,
} as const;

/** A connection's queue, watch or listing counts towards the node's limit from this size on. */
const SMALL_BYTES_MAX = 64 * 1024;
/** The memory for the position of a word. */
const WORD_BYTES = 8;

/** The commands between MULTI and EXEC. */
export interface Queue {
  /** The commands on keys. */
  readonly list: CommandList;
  /** For each command: its reply if it is local, else null. */
  readonly replies: (Reply | null)[];
  /** For each command: its number in activity/counts.ts. */
  readonly numbers: number[];
  /** The connection as the queued SELECT and HELLO will leave it. */
  readonly after: RespState;
  /** An estimate of the memory in use. */
  bytes: number;
  /** The estimated work of each local command, and the sum of that. */
  readonly localWorks: number[];
  localWork: number;
  /** Whether it has a SUBSCRIBE or a PSUBSCRIBE. */
  subscribes: boolean;
  /** What the connection might do at MULTI. */
  readonly rights: Rights;
  /** It has a CLIENT TRACKING or CLIENT CACHING, and a command that may read keys after that. */
  changesTracking: boolean;
  hasUntrackedReads: boolean;
  /** A command was rejected, so EXEC fails. */
  isAborted: boolean;
}

/** A long command whose words are arriving. long-command.ts describes its methods. */
export interface ArrivingCommand {
  readonly heldBytes: number;
  beginWord(state: RespState, out: LongOut, bytes: number): Reply | null;
  roomIn(state: RespState): number | null;
  add(state: RespState, out: LongOut, bytes: Uint8Array): void;
  end(state: RespState, out: LongOut): void;
}

export type LongOut = PieceOut & { readonly call: Call };

export interface Watch {
  /** By database and key, with one character for the number and for each byte. */
  readonly revisions: Map<string, number>;
  bytes: number;
  /** EXEC fails, whatever the store says. */
  isBroken: boolean;
}

/** A KEYS command between two pages. */
export interface Listing {
  readonly pattern: Uint8Array;
  cursor: number;
  /** The found keys, each page's encoded as elements of the reply. */
  readonly pages: Uint8Array[];
  keys: number;
  bytes: number;
}

/** An FT.DROPINDEX DD that waits until its keys are deleted. */
export interface Dropping {
  /** The command's name and the index's, and the flags of its row. */
  readonly words: readonly Uint8Array[];
  readonly flags: number;
  readonly id: number;
}

/** `newRespState` describes the fields. These never change. */
export interface RespState extends ReturnType<typeof newRespState> {
  readonly connection: number;
  readonly login: Login;
  readonly parser: Parser;
  readonly random: Prng;
}

export function newRespState(login: Login, now: number) {
  const { connection } = login;
  return {
    connection,
    login,
    parser: new Parser(),
    random: newPrng([connection, now]),
    isResp3: false,
    database: 0,
    name: '',
    libraryName: '',
    libraryVersion: '',
    /** It has sent an empty ECHO, with which `kv` opens a connection that has no login. */
    isOfKv: false,
    /** Only CLIENT LIST reads it. */
    isNoEvict: false,
    /** Its reads do not count as uses of their keys. */
    isNoTouch: false,
    /** As CLIENT REPLY set it. */
    replies: 'ON' as 'ON' | 'OFF' | 'SKIP',
    /** The next four describe the last command. `tag` and `trace` go with its requests. */
    isSilent: false,
    lastCommand: 0,
    tag: 0,
    trace: null as Trace | null,
    /**
     * blocked: a request with BLOCKS or a change of subscriptions is unanswered, and input is buffered.
     * answered: it has its reply, and the machine waits for a `resume` event.
     */
    flow: 'open' as 'open' | 'blocked' | 'answered',
    /** The command that CLIENT PAUSE holds. The flow is blocked until the pause ends. */
    postponed: null as Arguments | null,
    /** The long command that is arriving, and the staged words of its request. A transaction is one request. */
    long: null as ArrivingCommand | null,
    upload: null as Upload | null,
    /** Null until the connection has staged a word. */
    uploads: null as Uploads | null,
    queue: null as Queue | null,
    watch: null as Watch | null,
    listing: null as Listing | null,
    dropping: null as Dropping | null,
    /** The flow stays blocked until the node has built this reply. */
    longExec: null as LongExec | null,
    /** The node keeps it current (pubsub.ts). */
    subscriptions: null as Subscriptions | null,
    /** What the request with BLOCKS waits for, until the node has routed it. Then the node's side of it. */
    wait: null as Wait | null,
    waiting: null as Waiting | null,
    /** The last short blocking command, and its encoding for the store. A worker sends it again. */
    lastWait: null as { readonly wait: Wait; readonly payload: Uint8Array } | null,
    tracking: null as Tracking | null,
    /** The slot after the commands that were open when REDIRECT first named this connection, if it has. */
    redirectSlot: null as number | null,
  };
}

/** The connection's memory that counts towards the node's limit on partial requests. */
export function heldBytes(tail: Gather, resp: RespState | null): number {
  if (resp === null) return largeBytes(tail);
  let bytes = (resp.queue?.bytes ?? 0) + (resp.watch?.bytes ?? 0) + (resp.listing?.bytes ?? 0);
  bytes += (resp.long?.heldBytes ?? 0) + (resp.upload?.heldBytes ?? 0);
  if (resp.postponed !== null)
    bytes += resp.postponed.source.length + WORD_BYTES * resp.postponed.count;
  return largeBytes(tail) + (bytes > SMALL_BYTES_MAX ? bytes : 0);
}

/** The command that is being dispatched: its words in, and steps or words for the store out. */
export class Call implements Translation {
  readonly server: Server;
  readonly activity: Activity;
  readonly accessControl: AccessControl;
  /** The values of Redis' settings that have no effect here. All calls of a node share them. */
  readonly ignoredSettings: Map<string, bigint>;
  readonly cursors: Cursors;
  /** The node keeps those of its connections' call current. */
  readonly heldKeys = new HeldKeys();
  /** The cluster's settings, and the size up to which they let a request wait whole. The node keeps both current. */
  named = USUAL_NAMED;
  wholeBytesMax = VALUE_BYTES_MAX;
  readonly args: Arguments;
  /** A request is a native operation, or has steps, or has words. */
  native: { readonly operation: number; readonly operand: Span } | null = null;
  readonly payload = new Steps();
  readonly list = new CommandList();
  readonly listReader = new ListReader(storeCommand);
  /** The request's only command, if `args` went into its row unchanged. It is null again once the request's cost is estimated. */
  lone: Command | null = null;
  database = 0;
  targetDatabase = 0;
  blocks = false;
  isExec = false;
  /** Only with `isExec`: the work of the local commands that its reply runs at once. */
  localWork = 0;
  wait: Wait | null = null;
  /** Its row gets the flag MAY_HOLD. */
  mayHold = false;
  closes = false;
  /** The node refuses the command with this code, as if it had been routed. */
  failure: ErrorCode | null = null;
  /** False if only the reply is used, as inside EXEC. A local command must not ask the store then. */
  mayAskStore = true;
  #random: Prng | null = null;

  constructor(
    node: Pick<Call, 'server' | 'activity' | 'accessControl' | 'ignoredSettings' | 'cursors'>,
    args = new Arguments(),
  ) {
    this.accessControl = node.accessControl;
    this.server = node.server;
    this.activity = node.activity;
    this.ignoredSettings = node.ignoredSettings;
    this.cursors = node.cursors;
    this.args = args;
  }

  begin({ database, random }: RespState): void {
    this.payload.clear(this.args.source);
    this.list.clear();
    this.database = database;
    this.targetDatabase = database;
    this.native = null;
    this.blocks = false;
    this.isExec = false;
    this.wait = null;
    this.mayHold = false;
    this.closes = false;
    this.failure = null;
    this.#random = random;
  }

  random(): number {
    return nextWord(this.#random!);
  }

  /** Another call, for a local command whose reply needs nothing from the store. */
  answering(args: Arguments, state: RespState): Call {
    const call = new Call(this, args);
    call.begin(state);
    call.mayAskStore = false;
    return call;
  }
}
