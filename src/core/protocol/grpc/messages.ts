/**
 * The fields of etcd's messages, as in rpc.proto, kv.proto, v3lock.proto and v3election.proto of
 * etcd 3.7.
 *
 * A field is its number, its type, and its name in JSON if that is not ours with underscores.
 *
 *   int        an integer of 64 bits, as a number
 *   uint32     an integer that JSON has as a number, and not as a string
 *   id, uid    a signed or unsigned integer of 64 bits, as a bigint
 *   Type[]     a repeated field
 *   Type?      a member of the message's only `oneof`
 */
import { AUTH_MESSAGES } from './auth-messages.ts';

/** The names of an enumeration's values, from 0 on. */
export const ENUMERATIONS = {
  SortOrder: ['NONE', 'ASCEND', 'DESCEND'],
  SortTarget: ['KEY', 'VERSION', 'CREATE', 'MOD', 'VALUE'],
  CompareResult: ['EQUAL', 'GREATER', 'LESS', 'NOT_EQUAL'],
  CompareTarget: ['VERSION', 'CREATE', 'MOD', 'VALUE', 'LEASE'],
  EventType: ['PUT', 'DELETE'],
  FilterType: ['NOPUT', 'NODELETE'],
  PermissionType: ['READ', 'WRITE', 'READWRITE'],
  AlarmAction: ['GET', 'ACTIVATE', 'DEACTIVATE'],
  AlarmType: ['NONE', 'NOSPACE', 'CORRUPT'],
  ServingStatus: ['UNKNOWN', 'SERVING', 'NOT_SERVING', 'SERVICE_UNKNOWN'],
} as const;

const header = [1, 'ResponseHeader'] as const;
const key = [1, 'bytes'] as const;
const rangeEnd = [2, 'bytes'] as const;

export const MESSAGES = {
  ResponseHeader: {
    clusterId: [1, 'uid'],
    memberId: [2, 'uid'],
    revision: [3, 'int'],
    raftTerm: [4, 'int'],
  },
  KeyValue: {
    key,
    createRevision: [2, 'int'],
    modRevision: [3, 'int'],
    version: [4, 'int'],
    value: [5, 'bytes'],
    lease: [6, 'id'],
  },
  Event: { type: [1, 'EventType'], kv: [2, 'KeyValue'], prevKv: [3, 'KeyValue'] },

  RangeRequest: {
    key,
    rangeEnd,
    limit: [3, 'int'],
    revision: [4, 'int'],
    sortOrder: [5, 'SortOrder'],
    sortTarget: [6, 'SortTarget'],
    serializable: [7, 'bool'],
    keysOnly: [8, 'bool'],
    countOnly: [9, 'bool'],
    minModRevision: [10, 'int'],
    maxModRevision: [11, 'int'],
    minCreateRevision: [12, 'int'],
    maxCreateRevision: [13, 'int'],
  },
  RangeResponse: { header, kvs: [2, 'KeyValue[]'], more: [3, 'bool'], count: [4, 'int'] },
  RangeStreamResponse: { rangeResponse: [1, 'RangeResponse'] },
  PutRequest: {
    key,
    value: [2, 'bytes'],
    lease: [3, 'id'],
    prevKv: [4, 'bool'],
    ignoreValue: [5, 'bool'],
    ignoreLease: [6, 'bool'],
  },
  PutResponse: { header, prevKv: [2, 'KeyValue'] },
  DeleteRangeRequest: { key, rangeEnd, prevKv: [3, 'bool'] },
  DeleteRangeResponse: { header, deleted: [2, 'int'], prevKvs: [3, 'KeyValue[]'] },
  RequestOp: {
    requestRange: [1, 'RangeRequest?'],
    requestPut: [2, 'PutRequest?'],
    requestDeleteRange: [3, 'DeleteRangeRequest?'],
    requestTxn: [4, 'TxnRequest?'],
  },
  ResponseOp: {
    responseRange: [1, 'RangeResponse?'],
    responsePut: [2, 'PutResponse?'],
    responseDeleteRange: [3, 'DeleteRangeResponse?'],
    responseTxn: [4, 'TxnResponse?'],
  },
  Compare: {
    result: [1, 'CompareResult'],
    target: [2, 'CompareTarget'],
    key: [3, 'bytes'],
    version: [4, 'int?'],
    createRevision: [5, 'int?'],
    modRevision: [6, 'int?'],
    value: [7, 'bytes?'],
    lease: [8, 'id?'],
    rangeEnd: [64, 'bytes'],
  },
  TxnRequest: {
    compare: [1, 'Compare[]'],
    success: [2, 'RequestOp[]'],
    failure: [3, 'RequestOp[]'],
  },
  TxnResponse: { header, succeeded: [2, 'bool'], responses: [3, 'ResponseOp[]'] },
  CompactionRequest: { revision: [1, 'int'], physical: [2, 'bool'] },
  CompactionResponse: { header },

  WatchRequest: {
    createRequest: [1, 'WatchCreateRequest?'],
    cancelRequest: [2, 'WatchCancelRequest?'],
    progressRequest: [3, 'WatchProgressRequest?'],
  },
  WatchCreateRequest: {
    key,
    rangeEnd,
    startRevision: [3, 'int'],
    progressNotify: [4, 'bool'],
    filters: [5, 'FilterType[]'],
    prevKv: [6, 'bool'],
    watchId: [7, 'id'],
    fragment: [8, 'bool'],
  },
  WatchCancelRequest: { watchId: [1, 'id'] },
  WatchProgressRequest: {},
  WatchResponse: {
    header,
    watchId: [2, 'id'],
    created: [3, 'bool'],
    canceled: [4, 'bool'],
    compactRevision: [5, 'int'],
    cancelReason: [6, 'string'],
    fragment: [7, 'bool'],
    events: [11, 'Event[]'],
  },

  LeaseGrantRequest: { ttl: [1, 'int', 'TTL'], id: [2, 'id', 'ID'] },
  LeaseGrantResponse: { header, id: [2, 'id', 'ID'], ttl: [3, 'int', 'TTL'], error: [4, 'string'] },
  LeaseRevokeRequest: { id: [1, 'id', 'ID'] },
  LeaseRevokeResponse: { header },
  LeaseKeepAliveRequest: { id: [1, 'id', 'ID'] },
  LeaseKeepAliveResponse: { header, id: [2, 'id', 'ID'], ttl: [3, 'int', 'TTL'] },
  LeaseTimeToLiveRequest: { id: [1, 'id', 'ID'], keys: [2, 'bool'] },
  LeaseTimeToLiveResponse: {
    header,
    id: [2, 'id', 'ID'],
    ttl: [3, 'int', 'TTL'],
    grantedTtl: [4, 'int', 'grantedTTL'],
    keys: [5, 'bytes[]'],
  },
  LeaseLeasesRequest: {},
  LeaseStatus: { id: [1, 'id', 'ID'] },
  LeaseLeasesResponse: { header, leases: [2, 'LeaseStatus[]'] },

  Member: {
    id: [1, 'uid', 'ID'],
    name: [2, 'string'],
    peerUrls: [3, 'string[]', 'peerURLs'],
    clientUrls: [4, 'string[]', 'clientURLs'],
    isLearner: [5, 'bool', 'isLearner'],
  },
  MemberListRequest: { linearizable: [1, 'bool'] },
  MemberListResponse: { header, members: [2, 'Member[]'] },
  AlarmRequest: {
    action: [1, 'AlarmAction'],
    memberId: [2, 'uid', 'memberID'],
    alarm: [3, 'AlarmType'],
  },
  AlarmMember: { memberId: [1, 'uid', 'memberID'], alarm: [2, 'AlarmType'] },
  AlarmResponse: { header, alarms: [2, 'AlarmMember[]'] },
  StatusRequest: {},
  StatusResponse: {
    header,
    version: [2, 'string'],
    dbSize: [3, 'int', 'dbSize'],
    leader: [4, 'uid'],
    raftIndex: [5, 'int', 'raftIndex'],
    raftTerm: [6, 'int', 'raftTerm'],
    raftAppliedIndex: [7, 'int', 'raftAppliedIndex'],
    errors: [8, 'string[]'],
    dbSizeInUse: [9, 'int', 'dbSizeInUse'],
    isLearner: [10, 'bool', 'isLearner'],
    storageVersion: [11, 'string', 'storageVersion'],
    dbSizeQuota: [12, 'int', 'dbSizeQuota'],
    downgradeInfo: [13, 'DowngradeInfo', 'downgradeInfo'],
  },
  DowngradeInfo: { enabled: [1, 'bool'], targetVersion: [2, 'string', 'targetVersion'] },
  DefragmentRequest: {},
  DefragmentResponse: { header },

  HashKVRequest: { revision: [1, 'int'] },
  HashKVResponse: {
    header,
    hash: [2, 'uint32'],
    compactRevision: [3, 'int'],
    hashRevision: [4, 'int'],
  },
  MoveLeaderRequest: { targetId: [1, 'uid', 'targetID'] },
  MoveLeaderResponse: { header },
  SnapshotRequest: {},
  SnapshotResponse: { header, remainingBytes: [2, 'int'], blob: [3, 'bytes'] },

  ...AUTH_MESSAGES,
  AuthenticateRequest: { name: [1, 'string'], password: [2, 'string'] },
  AuthenticateResponse: { header, token: [2, 'string'] },
  AuthStatusRequest: {},
  AuthStatusResponse: { header, enabled: [2, 'bool'], authRevision: [3, 'int', 'authRevision'] },

  LockRequest: { name: [1, 'bytes'], lease: [2, 'id'] },
  LockResponse: { header, key: [2, 'bytes'] },
  UnlockRequest: { key },
  UnlockResponse: { header },
  LeaderKey: { name: [1, 'bytes'], key: [2, 'bytes'], rev: [3, 'int'], lease: [4, 'id'] },
  CampaignRequest: { name: [1, 'bytes'], lease: [2, 'id'], value: [3, 'bytes'] },
  CampaignResponse: { header, leader: [2, 'LeaderKey'] },
  ProclaimRequest: { leader: [1, 'LeaderKey'], value: [2, 'bytes'] },
  ProclaimResponse: { header },
  LeaderRequest: { name: [1, 'bytes'] },
  LeaderResponse: { header, kv: [2, 'KeyValue'] },
  ResignRequest: { leader: [1, 'LeaderKey'] },
  ResignResponse: { header },

  // These are from gRPC's health.proto.
  HealthCheckRequest: { service: [1, 'string'] },
  HealthCheckResponse: { status: [1, 'ServingStatus'] },
  HealthListRequest: {},
  HealthListEntry: { key: [1, 'string'], value: [2, 'HealthCheckResponse'] },
  HealthListResponse: { statuses: [1, 'HealthListEntry[]'] },

  // These two pass only between the gateway and its node (http/probes.ts).
  ProbeRequest: { wantsRead: [1, 'bool'], needsLeader: [2, 'bool'] },
  ProbeResponse: {
    isFull: [1, 'bool'],
    isCorrupt: [2, 'bool'],
    isLearner: [3, 'bool'],
    lacksLeader: [4, 'bool'],
    localError: [5, 'string'],
    readError: [6, 'string'],
    hasSpaceAlarm: [7, 'bool'],
  },
} as const;

export type MessageName = keyof typeof MESSAGES;

type TypeOf<
  Name extends MessageName,
  Key extends keyof (typeof MESSAGES)[Name],
> = (typeof MESSAGES)[Name][Key] extends readonly [number, infer Type, ...string[]] ? Type : never;

type Scalar<Type> = Type extends 'id' | 'uid'
  ? bigint
  : Type extends 'bool'
    ? boolean
    : Type extends 'bytes'
      ? Uint8Array
      : Type extends 'string'
        ? string
        : number;

type Item<Type> = Type extends MessageName ? Message<Type> : Scalar<Type>;
type Decoded<Type> = Type extends `${infer One}[]`
  ? Item<One>[]
  : Type extends `${infer One}?`
    ? Item<One> | null
    : Type extends MessageName
      ? Message<Type> | null
      : Scalar<Type>;

/** A decoded message has all its fields. A missing message or member of a `oneof` is null. */
export type Message<Name extends MessageName> = {
  readonly [Key in keyof (typeof MESSAGES)[Name]]: Decoded<TypeOf<Name, Key>>;
};

type DraftItem<Type> = Type extends MessageName ? Draft<Type> | Uint8Array : Scalar<Type>;
type Drafted<Type> = Type extends `${infer One}[]`
  ? readonly DraftItem<One>[]
  : Type extends `${infer One}?`
    ? DraftItem<One> | null
    : DraftItem<Type> | null;

/** A message to encode. Fields may be left out, and an inner message may be encoded already. */
export type Draft<Name extends MessageName> = {
  readonly [Key in keyof (typeof MESSAGES)[Name]]?: Drafted<TypeOf<Name, Key>>;
};
