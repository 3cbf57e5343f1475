/**
 * MGET, EXISTS, TOUCH, DEL and UNLINK with keys of several groups. As steps they are a transaction,
 * which the node refuses. They need not be atomic, so they are sent again in parts.
 */
import { ApexError } from '../../../clients/js/apex_kv.mjs';
import type { Steps } from './commands/command.ts';
import type { Client } from './connect.ts';
import { type Reply, replyOfCall } from './reply.ts';

const OPERATIONS = ['get', 'length', 'delete'];

export const maySpread = ({ steps }: Steps): boolean =>
  steps.length > 1 && OPERATIONS.some((name) => steps.every(({ op }) => op === name));

export async function runSpread(client: Client, action: Steps, db: number): Promise<Reply> {
  const { steps, reply, call, isStale: stale } = action;
  try {
    return reply((await client.transaction([], steps, { db, stale })).results);
  } catch (error) {
    if (!(error instanceof ApexError && error.code === 'CROSSSLOT')) throw error;
  }
  if (steps[0]!.op !== 'delete') {
    const parts = steps.map((step) => client.transaction([], [step], { db, stale }));
    return reply((await Promise.all(parts)).map(({ results }) => results[0]!));
  }
  // Only the node can say that a delete has run in some groups and not in others.
  const removed = await client.call(call!.words, { db, raw: true });
  const answer = replyOfCall(removed);
  const isNone = answer.kind === 'result' && Number(removed) === 0;
  return isNone ? { ...answer, status: 'NOT_FOUND' } : answer;
}
