/** The methods of etcd's API that a node serves. Any other is answered with `Unimplemented`. */
import type { MessageName } from './messages.ts';

/** The version that a node reports. Clients choose their features by it (`PROGRAMS.trustsWatches`). */
export const ETCD_VERSION = '3.7.0';

/**
 * `unary`: one request and one response. `waiting`: the same, but it may wait for other clients.
 * `responses`: one request and a stream of responses. `streams`: a stream in each direction.
 */
type Shape = 'unary' | 'waiting' | 'responses' | 'streams';

/** The service, the shape, the messages' common name, and the gateway's paths after `/v3/`. */
type Row = readonly [string, Shape, string, ...string[]];

const KV = 'etcdserverpb.KV';
const LEASE = 'etcdserverpb.Lease';
const MAINTENANCE = 'etcdserverpb.Maintenance';
const AUTH = 'etcdserverpb.Auth';
const ELECTION = 'v3electionpb.Election';
const HEALTH = 'grpc.health.v1.Health';

const ROWS = {
  Range: [KV, 'unary', 'Range', 'kv/range'],
  RangeStream: [KV, 'responses', 'Range'],
  Put: [KV, 'unary', 'Put', 'kv/put'],
  DeleteRange: [KV, 'unary', 'DeleteRange', 'kv/deleterange'],
  Txn: [KV, 'unary', 'Txn', 'kv/txn'],
  Compact: [KV, 'unary', 'Compaction', 'kv/compaction'],
  Watch: ['etcdserverpb.Watch', 'streams', 'Watch', 'watch'],
  LeaseGrant: [LEASE, 'unary', 'LeaseGrant', 'lease/grant'],
  LeaseRevoke: [LEASE, 'unary', 'LeaseRevoke', 'lease/revoke', 'kv/lease/revoke'],
  LeaseKeepAlive: [LEASE, 'streams', 'LeaseKeepAlive', 'lease/keepalive'],
  LeaseTimeToLive: [LEASE, 'unary', 'LeaseTimeToLive', 'lease/timetolive', 'kv/lease/timetolive'],
  LeaseLeases: [LEASE, 'unary', 'LeaseLeases', 'lease/leases', 'kv/lease/leases'],
  MemberList: ['etcdserverpb.Cluster', 'unary', 'MemberList', 'cluster/member/list'],
  Alarm: [MAINTENANCE, 'unary', 'Alarm', 'maintenance/alarm'],
  HashKV: [MAINTENANCE, 'unary', 'HashKV', 'maintenance/hashkv'],
  MoveLeader: [MAINTENANCE, 'unary', 'MoveLeader', 'maintenance/transfer-leadership'],
  Snapshot: [MAINTENANCE, 'responses', 'Snapshot', 'maintenance/snapshot'],
  Status: [MAINTENANCE, 'unary', 'Status', 'maintenance/status'],
  Defragment: [MAINTENANCE, 'unary', 'Defragment', 'maintenance/defragment'],
  Authenticate: [AUTH, 'unary', 'Authenticate', 'auth/authenticate'],
  AuthStatus: [AUTH, 'unary', 'AuthStatus', 'auth/status'],
  AuthEnable: [AUTH, 'unary', 'AuthEnable', 'auth/enable'],
  AuthDisable: [AUTH, 'unary', 'AuthDisable', 'auth/disable'],
  UserAdd: [AUTH, 'unary', 'UserAdd', 'auth/user/add'],
  UserGet: [AUTH, 'unary', 'UserGet', 'auth/user/get'],
  UserList: [AUTH, 'unary', 'UserList', 'auth/user/list'],
  UserDelete: [AUTH, 'unary', 'UserDelete', 'auth/user/delete'],
  UserChangePassword: [AUTH, 'unary', 'UserChangePassword', 'auth/user/changepw'],
  UserGrantRole: [AUTH, 'unary', 'UserGrantRole', 'auth/user/grant'],
  UserRevokeRole: [AUTH, 'unary', 'UserRevokeRole', 'auth/user/revoke'],
  RoleAdd: [AUTH, 'unary', 'RoleAdd', 'auth/role/add'],
  RoleGet: [AUTH, 'unary', 'RoleGet', 'auth/role/get'],
  RoleList: [AUTH, 'unary', 'RoleList', 'auth/role/list'],
  RoleDelete: [AUTH, 'unary', 'RoleDelete', 'auth/role/delete'],
  RoleGrantPermission: [AUTH, 'unary', 'RoleGrantPermission', 'auth/role/grant'],
  RoleRevokePermission: [AUTH, 'unary', 'RoleRevokePermission', 'auth/role/revoke'],
  Lock: ['v3lockpb.Lock', 'waiting', 'Lock', 'lock/lock'],
  Unlock: ['v3lockpb.Lock', 'unary', 'Unlock', 'lock/unlock'],
  Campaign: [ELECTION, 'waiting', 'Campaign', 'election/campaign'],
  Proclaim: [ELECTION, 'unary', 'Proclaim', 'election/proclaim'],
  Leader: [ELECTION, 'unary', 'Leader', 'election/leader'],
  Observe: [ELECTION, 'responses', 'Leader', 'election/observe'],
  Resign: [ELECTION, 'unary', 'Resign', 'election/resign'],
  HealthCheck: [HEALTH, 'unary', 'HealthCheck'],
  HealthList: [HEALTH, 'unary', 'HealthList'],
  HealthWatch: [HEALTH, 'responses', 'HealthCheck'],
} as const satisfies Record<string, Row>;

export type MethodName = keyof typeof ROWS;

export interface Method {
  readonly name: MethodName;
  /** Its place in `METHODS`. */
  readonly number: number;
  /** As in gRPC's header `:path`. */
  readonly path: string;
  readonly shape: Shape;
  readonly request: MessageName;
  readonly response: MessageName;
  readonly gatewayPaths: readonly string[];
}

export const METHODS: readonly Method[] = Object.entries<Row>(ROWS).map(
  ([name, [service, shape, stem, ...gatewayPaths]], number) => ({
    name: name as MethodName,
    number,
    path: `/${service}/${service === HEALTH ? name.slice('Health'.length) : name}`,
    shape,
    request: `${stem}Request` as MessageName,
    response: `${name === 'RangeStream' ? name : stem}Response` as MessageName,
    gatewayPaths,
  }),
);

export const METHOD = Object.fromEntries(
  METHODS.map((method) => [method.name, method]),
) as Readonly<Record<MethodName, Method>>;

/** The call behind an HTTP probe. It counts as a HealthCheck. */
export const PROBE: Method = {
  ...METHOD.HealthCheck,
  request: 'ProbeRequest',
  response: 'ProbeResponse',
};
