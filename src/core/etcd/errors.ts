/** The errors of etcd's API. Clients match them by their exact text, so those of etcd never change. */

export const GRPC = {
  OK: 0,
  CANCELLED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  ALREADY_EXISTS: 6,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  ABORTED: 10,
  OUT_OF_RANGE: 11,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const;

export interface EtcdError {
  /** A code of GRPC. */
  readonly code: number;
  readonly text: string;
}

export const etcd = (code: number, text: string): EtcdError => ({
  code,
  text: `etcdserver: ${text}`,
});
export const ours = (code: number, text: string): EtcdError => ({ code, text: `apex-kv: ${text}` });

export const ETCD_ERROR = {
  EMPTY_KEY: etcd(GRPC.INVALID_ARGUMENT, 'key is not provided'),
  KEY_NOT_FOUND: etcd(GRPC.INVALID_ARGUMENT, 'key not found'),
  VALUE_PROVIDED: etcd(GRPC.INVALID_ARGUMENT, 'value is provided'),
  LEASE_PROVIDED: etcd(GRPC.INVALID_ARGUMENT, 'lease is provided'),
  TOO_MANY_OPS: etcd(GRPC.INVALID_ARGUMENT, 'too many operations in txn request'),
  DUPLICATE_KEY: etcd(GRPC.INVALID_ARGUMENT, 'duplicate key given in txn request'),
  INVALID_SORT_OPTION: etcd(GRPC.INVALID_ARGUMENT, 'invalid sort option'),
  REQUEST_TOO_LARGE: etcd(GRPC.INVALID_ARGUMENT, 'request is too large'),
  TOO_MANY_REQUESTS: etcd(GRPC.RESOURCE_EXHAUSTED, 'too many requests'),
  COMPACTED: etcd(GRPC.OUT_OF_RANGE, 'mvcc: required revision has been compacted'),
  FUTURE_REVISION: etcd(GRPC.OUT_OF_RANGE, 'mvcc: required revision is a future revision'),
  NO_SPACE: etcd(GRPC.RESOURCE_EXHAUSTED, 'mvcc: database space exceeded'),
  LEASE_NOT_FOUND: etcd(GRPC.NOT_FOUND, 'requested lease not found'),
  LEASE_EXISTS: etcd(GRPC.FAILED_PRECONDITION, 'lease already exists'),
  LEASE_TTL_TOO_LARGE: etcd(GRPC.OUT_OF_RANGE, 'too large lease TTL'),
  USER_EMPTY: etcd(GRPC.INVALID_ARGUMENT, 'user name is empty'),
  AUTH_FAILED: etcd(GRPC.INVALID_ARGUMENT, 'authentication failed, invalid user ID or password'),
  AUTH_NOT_ENABLED: etcd(GRPC.FAILED_PRECONDITION, 'authentication is not enabled'),
  INVALID_AUTH_TOKEN: etcd(GRPC.UNAUTHENTICATED, 'invalid auth token'),
  PERMISSION_DENIED: etcd(GRPC.PERMISSION_DENIED, 'permission denied'),
  NO_LEADER: etcd(GRPC.UNAVAILABLE, 'no leader'),
  NOT_CAPABLE: etcd(GRPC.FAILED_PRECONDITION, 'not capable'),
  STOPPED: etcd(GRPC.UNAVAILABLE, 'server stopped'),
  TIMEOUT: etcd(GRPC.UNAVAILABLE, 'request timed out'),

  MALFORMED: ours(GRPC.INTERNAL, 'the request is not valid protobuf'),
  KEY_TOO_LARGE: ours(GRPC.INVALID_ARGUMENT, 'a key has at most 65,000 bytes'),
  REPLY_TOO_LARGE: ours(GRPC.RESOURCE_EXHAUSTED, 'the reply exceeds 256 MiB; read it in pages'),
  WRITE_REPLY_TOO_LARGE: ours(
    GRPC.RESOURCE_EXHAUSTED,
    'nothing has changed, because the reply would exceed 8 MiB; use smaller ranges, or read the keys separately',
  ),
  RESULT_DROPPED: ours(
    GRPC.RESOURCE_EXHAUSTED,
    'the request took effect, but its reply is too large; read the keys separately',
  ),
  RESTORING: ours(GRPC.UNAVAILABLE, 'the cluster is being restored; wait until that ends'),
  READ_ONLY: ours(GRPC.FAILED_PRECONDITION, 'the cluster follows another server; cut over first'),
  STREAM_ORDER: {
    code: GRPC.UNIMPLEMENTED,
    text: 'RangeStream does not support custom sort orders',
  },
  STREAM_FILTER: {
    code: GRPC.UNIMPLEMENTED,
    text: 'RangeStream does not support revision filters',
  },
} as const satisfies Record<string, EtcdError>;
