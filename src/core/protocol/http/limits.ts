/** The limits of one HTTP connection. docs/reference/limits.md says what happens at each. */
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
/** As in etcd, a client's protobuf message may exceed the largest request by this much. */
export const MESSAGE_OVERHEAD_BYTES = 512 * KIB;
/** The limit of such a message while `etcd-max-request` has its default. */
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

export interface MessageLimit {
  /** The size of the largest protobuf message that a client may send. The node sets it. */
  readonly messageBytesMax: number;
}

/** Base64 makes the largest message a third longer. */
export const bodyBytesMaxOf = ({ messageBytesMax }: MessageLimit): number =>
  Math.ceil(1.5 * messageBytesMax);
/** No setting allows a larger body. */
export const BODY_BYTES_MAX = 12 * MIB;
/** Objects, fields and elements in one body. */
export const JSON_ITEMS_MAX = 32 * KIB;
/** gRPC gives a message's length in 32 bits. */
export const GRPC_REPLY_BYTES_MAX = 2 ** 32 - 1;
/** Of one protobuf message that the gateway translates. */
export const GATEWAY_REPLY_BYTES_MAX = 64 * MIB;
