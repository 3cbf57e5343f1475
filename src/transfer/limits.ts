/** The longest values that a cluster takes, and which setting limits them. */
import { exactSizeText } from '../base/quantities.ts';
import { FEATURE_LEVEL_MAX, SINCE } from '../core/capabilities.ts';
import { type RespReply, textOf } from '../core/protocol/resp/client.ts';
import { DEFAULT_SETTINGS, stringBytesMaxOf, valueBytesMaxOf } from '../core/settings.ts';
import type { Commands } from './connection.ts';

export interface Limit {
  readonly bytes: number;
  /** The size and its cause, such as `32 MiB (a quarter of request-memory)`. */
  readonly text: string;
}

/** `value` is the limit of any value that is not a string. */
export type Limits = Readonly<Record<'string' | 'value', Limit>>;

function limitsOf(featureLevel: number, named = DEFAULT_SETTINGS.named): Limits {
  const settings = { featureLevel, named };
  const limit = (bytes: number): Limit => {
    let cause =
      bytes < named.protoMaxBulkLen ? 'a quarter of request-memory' : 'proto-max-bulk-len';
    if (featureLevel < SINCE.largeValues) cause = `below feature level ${SINCE.largeValues}`;
    return { bytes, text: `${exactSizeText(bytes)} (${cause})` };
  };
  return { string: limit(stringBytesMaxOf(settings)), value: limit(valueBytesMaxOf(settings)) };
}

/** No cluster takes more. */
export const WIDEST: Limits = limitsOf(FEATURE_LEVEL_MAX);

/** What the user may not read counts as widest. The cluster then refuses such a value itself. */
export async function limitsAt(cluster: { send(commands: Commands): Promise<RespReply[]> }) {
  const [info, ...replies] = await cluster.send([
    ['INFO', 'server'],
    ['CONFIG', 'GET', 'proto-max-bulk-len'],
    ['CONFIG', 'GET', 'request-memory'],
  ]);
  const level = Number(/^apex_feature_level:(\d+)/m.exec(textOf(info!) ?? '')?.[1]);
  const [bulk, memory] = replies.map(({ items }) => items[1] && Number(textOf(items[1])));
  const { named } = DEFAULT_SETTINGS;
  return limitsOf(level || FEATURE_LEVEL_MAX, {
    ...named,
    protoMaxBulkLen: bulk || named.protoMaxBulkLen,
    requestMemoryBytes: memory || named.requestMemoryBytes,
  });
}
