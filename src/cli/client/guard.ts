/**
 * Protects collections from GETDEL and the other commands that read a string and then change its
 * key. As steps, the change would run although the read has failed.
 */
import type { TransactionResult } from '../../../clients/js/apex_kv.mjs';
import type { Steps } from './commands/command.ts';
import type { Client, KeyCondition, Step } from './connect.ts';

const ATTEMPTS_MAX = 4;

type Key = KeyCondition['key'];

/** The keys that must not hold a collection when these commands begin. */
export function guardedKeysOf(commands: readonly Steps[]): Key[] {
  const keys = commands.flatMap(({ steps: [read, next] }) =>
    read?.op === 'get' && next !== undefined && next.op !== 'get' ? [read.key] : [],
  );
  if (keys.length === 0) return keys;
  const steps = commands.flatMap((command) => command.steps);
  return [...keys, ...steps.flatMap((step) => ('to' in step ? [step.key] : []))];
}

export interface Guarded {
  readonly conditions: readonly KeyCondition[];
  readonly steps: readonly Step[];
  readonly keys: readonly Key[];
}

/** A word says why nothing ran: a key holds a collection, or the keys kept changing. */
export async function runGuarded(
  client: Client,
  { conditions, steps, keys }: Guarded,
  options: { readonly db: number; readonly stale?: boolean },
): Promise<TransactionResult | 'collection' | 'busy'> {
  // As in Redis, a command that fails stops no other.
  const partly = { ...options, partial: true };
  if (keys.length === 0) return await client.transaction(conditions, steps, partly);
  const reads = keys.map((key) => ({ op: 'length', key }) as const);
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const { results } = await client.transaction([], reads, options);
    if (results.some(({ status }) => status === 'WRONG_TYPE')) return 'collection';
    const pins = results.map(
      ({ revision }, at): KeyCondition => ({ key: keys[at]!, is: 'revision', revision }),
    );
    const result = await client.transaction([...conditions, ...pins], steps, partly);
    if (result.succeeded || result.failedCondition! < conditions.length) return result;
  }
  return 'busy';
}
