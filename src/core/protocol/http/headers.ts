/** The request headers that matter, in both versions of HTTP. */
import { NEVER } from '../../../base/units.ts';

export const HEADER = {
  OTHER: 0,
  VERB: 1,
  PATH: 2,
  CONTENT_TYPE: 3,
  TOKEN: 4,
  AUTHORIZATION: 5,
  HAS_LEADER: 6,
  TIMEOUT: 7,
  ORIGIN: 8,
  EXPECT: 9,
} as const;

const MEANINGS: ReadonlyMap<string, number> = new Map([
  [':method', HEADER.VERB],
  [':path', HEADER.PATH],
  ['content-type', HEADER.CONTENT_TYPE],
  ['token', HEADER.TOKEN],
  ['authorization', HEADER.AUTHORIZATION],
  ['hasleader', HEADER.HAS_LEADER],
  ['grpc-timeout', HEADER.TIMEOUT],
  ['origin', HEADER.ORIGIN],
  ['expect', HEADER.EXPECT],
]);

/** etcd's gateway passes headers with this prefix on to gRPC. */
const METADATA = /^grpc-metadata-(?=token|authorization|hasleader|grpc-timeout)/;

/** `name` is in lower case. */
export const meaningOf = (name: string): number =>
  MEANINGS.get(name.replace(METADATA, '')) ?? HEADER.OTHER;

const UNIT_MS: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1000,
  m: 1,
  u: 1e-3,
  n: 1e-6,
};

export class RequestHead {
  verb = '';
  /** It includes the query. */
  path = '';
  contentType = '';
  token = '';
  needsLeader = false;
  timeoutMs: number = NEVER;
  /** A browser sends `Origin` with every POST. */
  isFromPage = false;
  /** The client waits for the status 100 before it sends the body. */
  expects = false;

  clear(): void {
    this.verb = this.path = this.contentType = this.token = '';
    this.needsLeader = this.isFromPage = this.expects = false;
    this.timeoutMs = NEVER;
  }

  note(meaning: number, value: string): void {
    switch (meaning) {
      case HEADER.VERB:
        this.verb = value;
        break;
      case HEADER.PATH:
        this.path = value;
        break;
      case HEADER.CONTENT_TYPE:
        this.contentType = value;
        break;
      case HEADER.TOKEN:
        this.token = value;
        break;
      case HEADER.AUTHORIZATION:
        this.token ||= value.startsWith('Bearer ') ? value.slice('Bearer '.length) : value;
        break;
      case HEADER.HAS_LEADER:
        this.needsLeader = value === 'true';
        break;
      case HEADER.TIMEOUT:
        this.timeoutMs = timeoutOf(value);
        break;
      case HEADER.EXPECT:
        this.expects = true;
        break;
      case HEADER.ORIGIN:
        this.isFromPage = true;
        break;
    }
  }
}

/** At most eight digits and a unit. Anything else means no timeout. */
function timeoutOf(text: string): number {
  const last = text.length - 1;
  const unit = last < 1 || last > 8 ? undefined : UNIT_MS[text[last]!];
  if (unit === undefined) return NEVER;
  let count = 0;
  for (let at = 0; at < last; at++) {
    const digit = text.charCodeAt(at) - 0x30;
    if (digit < 0 || digit > 9) return NEVER;
    count = 10 * count + digit;
  }
  return Math.ceil(count * unit);
}
