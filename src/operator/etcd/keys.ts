import type { Duplex } from 'node:stream';
import { fetchWhole } from '../../client/http-request.ts';
import { ETCD_ERROR, GRPC } from '../../core/etcd/errors.ts';
import { boundsOf } from '../../core/features/ranges/public.ts';
import { type Answer, json, MISSING, malformed, refusal, unavailable } from '../http/answer.ts';
import { bytesParameter, encodeKey } from '../http/key-text.ts';
import type { Exchange } from '../http/route.ts';
import type { EtcdHistory, EtcdKeys, EtcdVersion } from './types.ts';

const PAGE_KEYS = 100;
const PAGE_VERSIONS = 20;
const PAGE_BYTES = 2 * 1024 * 1024;
const ZERO = Uint8Array.of(0);

/** Opens a connection to this node. */
type Open = () => Duplex;

/** A RangeResponse or an error, as the gateway writes them. */
interface Reply {
  readonly code?: number;
  readonly message?: string;
  readonly header?: { readonly revision: string };
  readonly count?: string;
  readonly kvs?: readonly {
    readonly key: string;
    readonly value?: string;
    readonly mod_revision: string;
    readonly version: string;
    readonly lease?: string;
  }[];
}

async function range(open: Open, body: object): Promise<Reply> {
  const stream = open();
  try {
    const options = { method: 'POST', path: '/v3/kv/range', createConnection: () => stream };
    const outgoing = { ...options, body: JSON.stringify(body) };
    return JSON.parse((await fetchWhole(outgoing, Number.POSITIVE_INFINITY)).body);
  } catch {
    return { code: GRPC.UNAVAILABLE, message: 'the node has closed the connection' };
  } finally {
    stream.destroy();
  }
}

function refusalOf({ code, message = '' }: Reply): Answer {
  if (code === GRPC.PERMISSION_DENIED || message === ETCD_ERROR.USER_EMPTY.text) {
    return refusal(403, 'FORBIDDEN', "the user may not read these keys of etcd's API");
  }
  const isMalformed = code === GRPC.INVALID_ARGUMENT || code === GRPC.OUT_OF_RANGE;
  return isMalformed ? malformed(message) : unavailable(message);
}

export async function etcdKeys({ search }: Exchange, open: Open): Promise<Answer> {
  const prefix = bytesParameter(search, 'prefix') ?? new Uint8Array(0);
  const after = bytesParameter(search, 'after');
  const isAfter = after !== null && Buffer.compare(after, prefix) >= 0;
  const first = isAfter ? Buffer.concat([after, ZERO]) : prefix;
  const reply = await range(open, {
    key: (first.length === 0 ? ZERO : first).toBase64(),
    range_end: (boundsOf(prefix).high ?? ZERO).toBase64(),
    limit: PAGE_KEYS,
    keys_only: true,
  });
  if (reply.code !== undefined) return refusalOf(reply);
  const keys = (reply.kvs ?? []).map((kv) => ({
    key: encodeKey(Buffer.from(kv.key, 'base64')),
    revision: Number(kv.mod_revision),
    version: Number(kv.version),
  }));
  const [count, revision] = [Number(reply.count ?? 0), Number(reply.header!.revision)];
  return json(200, { keys, count, revision } satisfies EtcdKeys);
}

/** Each version is read at the revision before the next. */
export async function etcdHistory({ search, query }: Exchange, open: Open): Promise<Answer> {
  const key = bytesParameter(search, 'key');
  const from = query.get('revision') ?? '0';
  if (key === null || !/^\d{1,16}$/.test(from)) {
    return malformed('name a key; a revision is a number');
  }
  const versions: EtcdVersion[] = [];
  let older: number | null = Number(from);
  for (let bytes = 0; older !== null && versions.length < PAGE_VERSIONS && bytes < PAGE_BYTES;) {
    const reply = await range(open, { key: key.toBase64(), revision: older });
    if (reply.message === ETCD_ERROR.COMPACTED.text) {
      return json(200, { versions, older: null, isCompacted: true } satisfies EtcdHistory);
    }
    if (reply.code !== undefined) return refusalOf(reply);
    if (reply.kvs === undefined) return MISSING;
    const { mod_revision, version, lease, value = '' } = reply.kvs[0]!;
    const revision = Number(mod_revision);
    const id = lease === undefined ? null : BigInt(lease).toString(16);
    versions.push({ revision, version: Number(version), lease: id, value });
    bytes += value.length;
    older = version === '1' ? null : revision - 1;
  }
  return json(200, { versions, older, isCompacted: false } satisfies EtcdHistory);
}
