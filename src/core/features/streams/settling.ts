/** XDELEX, XACKDEL and XNACK, which end the work on a list of entries. */
import { I64_MAX } from '../../../base/text.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { NO_EVENTS } from '../../commands/events.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import { BLIND, commands, FREES, ONE_KEY, type Run, SHALLOW } from '../../commands/row.ts';
import { STREAM } from '../../commands/value-types.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { endOfIds, removeEntry } from './entries.ts';
import { quotedName } from './group-commands.ts';
import { Group } from './groups.ts';
import { INVALID_ID, readId } from './ids.ts';
import { groupOf, PENDING_WORK } from './pending.ts';
import { POLICIES, POLICY_SYNTAX, type Policy, settle } from './references.ts';
import { entryKey } from './stream.ts';

const OUTCOME = { MISSING: -1, DELETED: 1, KEPT: 2 } as const;
/** Options are read in one slice, so they may not repeat without end. */
const OPTIONS_MAX = 1024;

/** The ids are the words [from, to). */
function readDeletion(args: Arguments, first: number) {
  let policy: Policy | null = null;
  let [from, to] = [0, 0];
  for (let word = first, left = OPTIONS_MAX; word < args.count; left--) {
    if (policy === null && args.oneOf(word, POLICIES) !== null)
      policy = args.oneOf(word++, POLICIES);
    else if (left > 0 && args.is(word, 'IDS') && word + 1 < args.count) {
      from = word + 2;
      to = from + (args.integer(word + 1) ?? 0);
      if (to <= from) return 'ERR Number of IDs must be a positive integer';
      if (to > args.count) return 'ERR The `numids` parameter must match the number of arguments';
      word = to;
    } else return SYNTAX_ERROR_TEXT;
  }
  return { policy: policy ?? 'KEEPREF', from, to };
}

const deletion = (acknowledges: boolean): Run =>
  function* (args, keys, out): Job {
    const stream = keys.collection(args, 1, STREAM);
    if (stream === null) return out.error(WRONG_TYPE_TEXT);
    const request = readDeletion(args, acknowledges ? 3 : 2);
    if (typeof request === 'string') return out.error(request);
    const { policy, from, to } = request;
    const group = acknowledges ? Group.find(stream, args.span(2)) : null;
    const exists = acknowledges ? group !== null : stream.exists;
    if (exists && (yield* endOfIds(args, from, keys, to)) < to) return out.error(INVALID_ID);
    const before = stream.cells.count;
    out.array(to - from);
    for (let word = from; word < to; word++) {
      const id = exists ? readId(args, word) : null;
      if (id === null || group?.acknowledge(id) === false) out.integer(OUTCOME.MISSING);
      else if (!(yield* settle(stream, id, policy, keys))) out.integer(OUTCOME.KEPT);
      else out.integer(removeEntry(stream, id) || acknowledges ? OUTCOME.DELETED : OUTCOME.MISSING);
      keys.spend(PENDING_WORK);
      if (keys.isDue) yield;
    }
    if (stream.cells.count < before) stream.notify('xdel');
  };

/** What each mode of XNACK makes of the count of deliveries. */
const MODES = {
  SILENT: (count: bigint) => (count > 0n ? count - 1n : count),
  FAIL: (count: bigint) => count,
  FATAL: (_: bigint) => I64_MAX,
};

function readRelease(args: Arguments) {
  const mode = args.oneOf(3, ['SILENT', 'FAIL', 'FATAL']);
  if (mode === null) return 'ERR mode must be SILENT, FAIL, or FATAL';
  const request = { recount: MODES[mode], isForced: false, from: 0, to: 0 };
  for (let word = 4, left = OPTIONS_MAX; word < args.count; word++, left--) {
    if (left === 0) return SYNTAX_ERROR_TEXT;
    const option = word + 1 < args.count ? args.oneOf(word, ['IDS', 'RETRYCOUNT']) : null;
    if (option === 'IDS') {
      request.from = word + 2;
      request.to = request.from + (args.integer(word + 1) ?? 0);
      if (request.to <= request.from) return 'ERR numids must be a positive integer';
      if (request.to > args.count) return "ERR number of IDs doesn't match numids";
      word = request.to - 1;
    } else if (option === 'RETRYCOUNT') {
      const count = args.bigint(++word);
      if (count === null) return NOT_AN_INTEGER_TEXT;
      if (count < 0n) return 'ERR Invalid RETRYCOUNT value, must be >= 0';
      request.recount = () => count;
    } else if (args.is(word, 'FORCE')) request.isForced = true;
    else return `ERR Unrecognized XNACK option '${quotedName(args, word)}'`;
  }
  return request.from > 0 ? request : `${SYNTAX_ERROR_TEXT}, expected IDS keyword`;
}

function* xnack(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const group = groupOf(args, keys);
  if (typeof group === 'string') return out.error(group);
  const request = readRelease(args);
  if (typeof request === 'string') return out.error(request);
  const { recount, isForced, from, to } = request;
  if ((yield* endOfIds(args, from, keys, to)) < to) return out.error(INVALID_ID);
  let released = 0;
  for (let word = from; word < to; word++) {
    const id = readId(args, word)!;
    const old = group.deliveryOf(id);
    if (old !== null || (isForced && group.stream.cells.find(entryKey(id)))) {
      group.release(id, recount(old?.count ?? 0n));
      released++;
    }
    keys.spend(2 * PENDING_WORK);
    if (keys.isDue) yield;
  }
  out.integer(released);
}

const IDS = 'IDS numids id [id ...]';
const FLAGS = FREES | SHALLOW | BLIND;

// biome-ignore format: a table
export const SETTLING_COMMANDS = commands('stream', SINCE.redis8, [
  [`XDELEX key ${POLICY_SYNTAX} ${IDS}`, -5, FLAGS, ONE_KEY, deletion(false),
    'Removes entries from a stream, with a choice about the consumer groups that still need them', { events: NO_EVENTS }],
  [`XACKDEL key group ${POLICY_SYNTAX} ${IDS}`, -6, FLAGS, ONE_KEY, deletion(true),
    'Acknowledges entries and removes them from the stream', { events: NO_EVENTS }],
  [`XNACK key group <SILENT | FAIL | FATAL> ${IDS} [RETRYCOUNT count] [FORCE]`, -7, FLAGS, ONE_KEY, xnack,
    'Releases pending entries, so that any consumer can claim them at once', { events: NO_EVENTS }],
]);
