/**
 * /api/v1/rename and /api/v1/copy, for keys of any type. Neither replaces a key.
 *
 * Within a group each is one command. Between groups the value is copied first, and a rename then
 * deletes the old key if that has not changed. So a failure may leave two keys, but never none.
 */
import { type ApexClient, ApexError } from '../../../clients/js/apex_kv.mjs';
import { type Answer, DONE, MISSING, malformed, refusal } from '../http/answer.ts';
import { bytesParameter } from '../http/key-text.ts';
import type { InDatabase } from '../keys/keys.ts';

interface Change {
  readonly op: 'rename' | 'copy';
  readonly db: number;
  readonly key: Uint8Array;
  readonly to: Uint8Array;
}

const TAKEN = refusal(412, 'CONDITION_FAILED', 'a key with the new name exists already');

export const copying =
  (op: Change['op']): InDatabase =>
  async ({ search, connector: { client } }, db) => {
    const [key, to] = [bytesParameter(search, 'key'), bytesParameter(search, 'to')];
    if (key === null || to === null) return malformed('name ?key= and ?to=');
    try {
      return await withinGroup(client, { op, db, key, to });
    } catch (error) {
      if (!(error instanceof ApexError && error.code === 'CROSSSLOT')) throw error;
      return await betweenGroups(client, { op, db, key, to });
    }
  };

async function withinGroup(client: ApexClient, { op, db, key, to }: Change): Promise<Answer> {
  const conditions = [
    { key, is: 'present' },
    { key: to, is: 'absent' },
  ] as const;
  const done = await client.transaction(conditions, [{ op, key, to }], { db });
  if (!done.succeeded) return done.failedCondition === 0 ? MISSING : TAKEN;
  const isRefused = done.results[0]!.status === 'WRONG_TYPE';
  return isRefused ? refusal(409, 'WRONG_TYPE', 'a lease keeps its name') : DONE;
}

async function betweenGroups(client: ApexClient, { op, db, key, to }: Change): Promise<Answer> {
  const [ttl] = (await client.transaction([], [{ op: 'ttl', key }], { db })).results;
  const payload = await client.call(['DUMP', key], { db, raw: true });
  if (ttl!.status === 'NOT_FOUND' || payload === null) return MISSING;
  const ttlMs = Math.max(0, Number(ttl!.value));
  try {
    await client.call(['RESTORE', to, ttlMs, payload as Buffer], { db });
  } catch (error) {
    if (error instanceof ApexError && error.detail.startsWith('BUSYKEY')) return TAKEN;
    throw error;
  }
  if (op === 'copy') return DONE;
  const isUnchanged = { key, is: 'revision', revision: ttl!.revision } as const;
  const { succeeded } = await client.transaction([isUnchanged], [{ op: 'delete', key }], { db });
  const detail = 'the key changed while it was copied to another group, so both keys exist now';
  return succeeded ? DONE : refusal(412, 'CONDITION_FAILED', detail);
}
