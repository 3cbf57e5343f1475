/** The limits of one HTTP connection. docs/internals/protocol/grpc.md says what happens at each. */
const KIB = 1024;
const MIB = 1024 * KIB;

/**
 * A client with this many open streams holds back all its further calls. The node's memory for
 * long-lived calls (node/etcd/limits.ts) ends earlier, and refuses only such calls.
 */
export const STREAMS_MAX = 256 * KIB;
/** About what a stream takes on the heap. */
export const STREAM_BYTES = 256;
/** Of a request's headers, both as they are sent and decoded. */
export const HEADER_BYTES_MAX = 16 * KIB;
/** Of one protobuf message from a client. etcd has the same limit. */
export const MESSAGE_BYTES_MAX = 2 * MIB;
/** A stream with this many bytes queued is not writable, and its client gets no more window. */
export const STREAM_QUEUE_BYTES_MAX = 64 * KIB;
/**
 * A connection is congested when so many of its streams could send, and it has so many bytes queued.
 * No stream is writable then, until half as many could send. Stalled streams never congest it.
 */
export const CONGESTED_STREAMS = 64;
export const CONGESTED_BYTES = 8 * MIB;

/** The next two limits hold for each period of this length. */
export const PERIOD_MS = 10_000;
/** Streams that were reset or refused before they had a response. */
export const RESETS_MAX = 20 * KIB;
/** Pings and other frames that carry no call, while the node sends no message and no status. */
export const IDLE_FRAMES_MAX = 1000;

/** Base64 makes the largest message a third longer. */
export const BODY_BYTES_MAX = 3 * MIB;
/** Objects, fields and elements in one body. */
export const JSON_ITEMS_MAX = 32 * KIB;
/** Of one protobuf message that the gateway translates. */
export const GATEWAY_REPLY_BYTES_MAX = 64 * MIB;
