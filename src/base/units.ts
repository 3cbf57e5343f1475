/**
 * Branded types, so that a term cannot be passed as an index.
 *
 * All of them are non-negative integers; indices, terms and revisions stay at or below 2^53 - 1.
 */
declare const unit: unique symbol;
type Unit<Name extends string> = number & { readonly [unit]: Name };

/** A point in time or a span, in whole milliseconds. Monotonic unless a name says `wall`. */
export type Millis = Unit<'Millis'>;
/** A Raft term. 0 is the term before the first election. */
export type Term = Unit<'Term'>;
/** A position in one group's log. 0 is the position before the first entry. */
export type LogIndex = Unit<'LogIndex'>;
/** A node id, 1…65535. 0 means no node. */
export type NodeId = Unit<'NodeId'>;
/** A Raft group, 0…G-1. */
export type GroupId = Unit<'GroupId'>;
/** Numbers a node's disk writes. A completion covers its ticket and all earlier ones. */
export type Ticket = Unit<'Ticket'>;

export const NEVER = Number.POSITIVE_INFINITY as Millis;
/**
 * The first value of a field that will hold a time or a hash. V8 stores -0 as a double. After a 0 it
 * would change the object's shape at the first large number, and discard the code for the old shape.
 */
export const ZERO_DOUBLE = -0;
export const NOBODY = 0 as NodeId;
export const ZERO_TERM = 0 as Term;
export const ZERO_INDEX = 0 as LogIndex;
export const ZERO_TICKET = 0 as Ticket;

export const millis = (value: number): Millis => value as Millis;
export const term = (value: number): Term => value as Term;
export const logIndex = (value: number): LogIndex => value as LogIndex;
export const nodeId = (value: number): NodeId => value as NodeId;
export const groupId = (value: number): GroupId => value as GroupId;
export const ticket = (value: number): Ticket => value as Ticket;

/**
 * A store's 128-bit random id, as 32 lower-case hex digits. It never changes. A voter is a node id
 * together with its store id.
 */
export type StoreId = string & { readonly [unit]: 'StoreId' };
/** A cluster's 128-bit random id, as 32 lower-case hex digits. */
export type ClusterId = string & { readonly [unit]: 'ClusterId' };
