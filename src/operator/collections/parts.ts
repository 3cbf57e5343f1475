/**
 * Changes a part of a key, such as a field or a member of a document, while clients change the others.
 *
 * The key's revision guards the moment between reading the part and changing it. A busy key never keeps
 * a revision for that long, so a script then checks the part and changes it in one step.
 *
 * A transaction goes on after a command that fails, so a refused rename would still remove the old name.
 * A script stops there. For a user who may not run one, the removal is a second change.
 */
import { isDeepStrictEqual } from 'node:util';
import { Script, type Word } from '../../../clients/js/apex_kv.mjs';
import { mayRun } from '../../core/protocol/resp/table.ts';
import { type Answer, DONE, refusal } from '../http/answer.ts';
import type { Caller } from '../http/callers.ts';
import type { StoredKey } from './stored-key.ts';
import type { KeyFacts } from './types.ts';

const ATTEMPTS_MAX = 16;

export const CHANGED = refusal(
  412,
  'CONDITION_FAILED',
  'the element was changed, moved or removed since it was listed',
);

/** How a check writes the reply null. */
export const NIL = 'false';

export interface Plan {
  /** Reads, each followed by the reply that it must still have. Without any, `commands` are always safe. */
  readonly checks: readonly (readonly Word[])[];
  readonly commands: readonly (readonly Word[])[];
  /** These run only if `commands` have succeeded. */
  readonly afterwards?: readonly (readonly Word[])[];
}

/** ARGV has the number of checks, and then each check and each command after its number of words. */
const CHECK_AND_CHANGE = new Script(`local checks, at = tonumber(ARGV[1]), 2
while at <= #ARGV do
  local last = at + tonumber(ARGV[at])
  local reply = redis.call(unpack(ARGV, at + 1, checks > 0 and last - 1 or last))
  if checks > 0 and tostring(reply) ~= ARGV[last] or checks <= 0 and not reply then return 0 end
  checks, at = checks - 1, last + 1
end
return 1`);

/** `planOf` reads the part, and returns its change or a refusal. */
export async function changePart(
  key: StoredKey,
  caller: Caller,
  planOf: (facts: KeyFacts) => Promise<Plan | Answer>,
): Promise<Answer> {
  const mayScript = ['eval', 'evalsha'].every((command) => mayRun(caller.user.rights, command));
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const facts = await key.facts();
    if (facts === null) return CHANGED;
    const plan = await planOf(facts);
    if ('status' in plan) return plan;
    const { checks, commands, afterwards = [] } = plan;
    if (mayScript && afterwards.length > 0) return await runAsScript(key, plan);
    const reads = afterwards.length === 0 ? [] : checks.map((check) => check.slice(0, -1));
    const revision = checks.length === 0 ? null : facts.revision;
    const replies = await key.change([...commands, ...reads], revision);
    if (replies === null && mayScript) return await runAsScript(key, plan);
    if (replies === null) continue;
    const written = replies.splice(commands.length);
    if (replies.includes(null)) return CHANGED;
    if (afterwards.length === 0) return DONE;
    return await changePart(key, caller, async () => {
      const stored = await Promise.all(reads.map((read) => key.call(read)));
      return isDeepStrictEqual(stored, written) ? { checks, commands: afterwards } : CHANGED;
    });
  }
  const detail = 'the key changes too often for a user who may not run scripts; use the console';
  return refusal(503, 'OVERLOADED', detail);
}

async function runAsScript(key: StoredKey, { checks, commands, afterwards = [] }: Plan) {
  const words = [...checks, ...commands, ...afterwards].flatMap((each) => [each.length, ...each]);
  return (await key.run(CHECK_AND_CHANGE, [checks.length, ...words])) === 1n ? DONE : CHANGED;
}
