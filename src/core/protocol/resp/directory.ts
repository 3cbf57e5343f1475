/** What commands ask about the cluster's other nodes. node/directory answers it. */

import { error, type Reply } from '../../commands/replies.ts';
import { type NamedSettings, USUAL_NAMED } from '../../named-settings.ts';
import type { Stores } from '../../setting-stores.ts';

/** A client's id is its node's id times this, plus the number of its connection. */
export const CLIENT_IDS_PER_NODE = 100_000_000_000;

export const nodeOfClient = (id: number): number => Math.floor(id / CLIENT_IDS_PER_NODE);

/** A node as clients reach it. */
export interface Place {
  readonly id: number;
  /** An IPv6 address has no brackets. */
  readonly host: string;
  readonly port: number;
  /** 40 hex digits, like the name of a node of Redis. */
  readonly name: string;
  readonly isUp: boolean;
  /** The last entry of group 0 that it has. Only a leader knows that, and others give their own. */
  readonly offset: number;
}

/** The cluster as one master and its replicas. */
export interface Topology {
  readonly self: Place;
  /** Null: this node cannot name one that serves, so the client should ask another. */
  readonly master: Place | null;
  /** All other members, by id. */
  readonly replicas: readonly Place[];
  /** The term of group 0. */
  readonly epoch: number;
}

export interface Directory {
  named(): NamedSettings;
  /** All settings, as this node has applied them. Null: it has none yet. */
  stores(): Stores | null;
  topology(): Topology;
  /** Whether this node reaches a quorum of every group's voters. */
  reachesQuorums(): boolean;
  /** A client of Sentinel uses this name, so it must hear when the master changes. */
  noteService(name: string): void;
}

export const ALL_NODES = 0;

/** For other nodes: list your clients, close some, hand the leadership over, or name your limits. */
export interface Question {
  readonly kind: 'LIST' | 'KILL' | 'FAILOVER' | 'ROOM';
  /** An id, or ALL_NODES. */
  readonly node: number;
  /** For KILL: the clients' ids, with a space between them. */
  readonly text: string;
}

/** By node: its text, or null if it has not answered in time. */
export type Answers = ReadonlyMap<number, string | null>;

/** The node holds it back until others have answered, and its reply may ask again. Inside EXEC it runs as it is. */
export interface AskingReply extends Reply {
  /** For an error row: the sentence of its refusal. */
  readonly detail?: string | undefined;
  readonly asks?: { readonly question: Question; readonly reply: (answers: Answers) => Reply };
}

export type Asks = NonNullable<AskingReply['asks']>;

export const NO_ANSWERS: Answers = new Map();

export const IN_EXEC = error('ERR another node cannot be asked inside a transaction');

/** Of one node's list of clients. */
export const LIST_BYTES_MAX = 4 * 1024 * 1024;
/** No client's line is longer. */
const LINE_BYTES_MAX = 16 * 1024;

/** Whether the node may have left clients out of this list. */
export const isListCut = (list: string): boolean => list.length + LINE_BYTES_MAX >= LIST_BYTES_MAX;

/** EXEC cannot wait for other nodes. There, a question for all nodes' clients or room has only this one's. */
export function asking(question: Question, reply: (answers: Answers) => Reply): AskingReply {
  const inExec: Reply = (out, rows) =>
    question.kind !== 'KILL' && question.node === ALL_NODES
      ? reply(NO_ANSWERS)(out, rows)
      : IN_EXEC(out, rows);
  return Object.assign(inExec, { asks: { question, reply } });
}

export const silent = (node: number): Reply =>
  error(`ERR node ${node} does not answer. Try again later.`);

/** The leader's answer to FAILOVER. */
export type FailoverAnswer = 'OK' | 'INPROG' | 'NOGOODSLAVE';

const NOWHERE: Place = { id: 0, host: '', port: 0, name: '', isUp: false, offset: 0 };

/** For a protocol machine that runs without a node. */
export const NO_DIRECTORY: Directory = {
  named: () => USUAL_NAMED,
  stores: () => null,
  topology: () => ({ self: NOWHERE, master: null, replicas: [], epoch: 0 }),
  reachesQuorums: () => false,
  noteService: () => {},
};
