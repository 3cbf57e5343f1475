/**
 * When a group has no room, the leader lets a worker record the job that it has taken, and hands out no job that
 * could not be recorded (ADR 0033). A *record* is a write that quotes such a job (core/features/redelivery/marks.ts).
 *
 * Workers have one reserve, which is counted in margins. The quota, the memory and the disks each have a margin of
 * their own, and the limit that they have exceeded by the most margins decides.
 *
 * 1. A record gets the flag RECORDS_JOB, so it may use the whole reserve. Other writes get at most the first margin.
 * 2. Once one and a half margins are used, blocking pops wait. The rest is for the jobs that are still running.
 * 3. Beyond two margins, each job has one more record of about its own size.
 * 4. The entries' ceilings end the reserve after four margins of the memory or the disks (storage/room.ts).
 */

import {
  COMMAND_FLAG,
  FLAGS_AT,
  LABEL_BYTES,
  LABELLED_TICKET_BYTES,
  newCommandView,
  readCommand,
} from '../../core/command.ts';
import { type Arguments, latin1 } from '../../core/commands/arguments.ts';
import { COMMAND, type Command, hasFlag } from '../../core/commands/row.ts';
import { marginOf } from '../../core/engine/quota/margin-size.ts';
import {
  heldPopsOf,
  type MarkedJobs,
  type TakenJob,
} from '../../core/features/redelivery/public.ts';
import { OPERATION } from '../../core/types.ts';
import type { Group } from '../group.ts';
import type { RoutedRequest } from '../group-state/batch.ts';
import { MEMORY, memoryLevelOf } from '../storage/memory-room.ts';
import { roomOf, usedMargins } from '../storage/room.ts';
import type { ProposingView } from './view.ts';

/** A word is searched for an id this far from both ends, because the id follows the job's arguments. */
const ID_SEARCH_BYTES = 32 * 1024;
const TOKEN_SEARCH_BYTES = 2048;
/** The search in one request ends after this many bytes. A word counts WORD_BYTES more. */
const SEARCH_BYTES_MAX = 128 * 1024;
const WORD_BYTES = 512;
/** How much larger than its job a last record may be. A pop that does not block gets less, because nothing holds it back. */
const SLACK_BYTES = { AWAITED: 64 * 1024, OTHER: 512 };

const POPS_WAIT_MARGINS = 1.5;
const LAST_RECORD_MARGINS = 2;

/** How many margins of the reserve are used. */
function usedReserve(node: ProposingView, group: Group): number {
  const { store } = group;
  const excessBytes = heldPopsOf(store).takenJobs.excessBytes(store);
  const ofQuota = excessBytes === 0 ? 0 : 1 + excessBytes / marginOf(store.limitBytes);
  return isOverfull(node, group)
    ? Number.POSITIVE_INFINITY
    : Math.max(ofQuota, usedMargins(node, group));
}

/** Below feature level 9 no ceiling bounds the reserve, so this level of memory ends it. */
const isOverfull = (node: ProposingView, group: Group): boolean =>
  memoryLevelOf(node, group) >= MEMORY.OVERFULL && roomOf(node, group).ceilings === null;

/** Whether the request is a worker's, and may run although the group has no room. It marks a record. */
export function mayUseReserve(node: ProposingView, group: Group, request: RoutedRequest): boolean {
  markIfRecord(node, group, request);
  const flags = request.source[request.at + FLAGS_AT]!;
  if ((flags & COMMAND_FLAG.RECORDS_JOB) !== 0) return true;
  return (flags & COMMAND_FLAG.AFTER_POP) !== 0 && !isOverfull(node, group);
}

/** Whether the request is a blocked client's attempt that must wait (rule 2). */
export function lacksRoom(node: ProposingView, group: Group, request: RoutedRequest): boolean {
  if (request.operation !== OPERATION.COMMANDS || usedReserve(node, group) <= POPS_WAIT_MARGINS)
    return false;
  const head = newCommandView();
  readCommand(request.source, request.at, request.at + request.bytes, head);
  if (head.keyBytes !== LABEL_BYTES && head.keyBytes !== LABELLED_TICKET_BYTES) return false;
  const { command } = node.summary.read(request);
  return command !== null && hasFlag(command, COMMAND.BLOCKS) && command.group !== 'stream';
}

/** Gives the request the flag RECORDS_JOB if it is a record (rules 1 and 3). */
export function markIfRecord(node: ProposingView, group: Group, request: RoutedRequest): void {
  const { store } = group;
  const { takenJobs } = heldPopsOf(store);
  if (takenJobs.generations.length === 0 || request.operation !== OPERATION.COMMANDS) return;
  const job = quotedJob(node, takenJobs.generations, request);
  if (job === null) return;
  if (usedReserve(node, group) > LAST_RECORD_MARGINS) {
    const bytesMax = job.bytes + (job.isAwaited ? SLACK_BYTES.AWAITED : SLACK_BYTES.OTHER);
    if (job.isSpent || request.bytes > bytesMax) return;
    job.isSpent = true;
  }
  request.source[request.at + FLAGS_AT]! |= COMMAND_FLAG.RECORDS_JOB;
}

function quotedJob(
  node: ProposingView,
  generations: readonly MarkedJobs[],
  request: RoutedRequest,
): TakenJob | null {
  let job: TakenJob | null = null;
  let bytesLeft = SEARCH_BYTES_MAX;
  const words = (command: Command, args: Arguments): void => {
    if (!hasFlag(command, COMMAND.WRITES) || hasFlag(command, COMMAND.FREES)) return;
    for (let word = 1; word < args.count && job === null && bytesLeft > 0; word++) {
      const text = edgesOf(args.view(word));
      bytesLeft -= WORD_BYTES + text.length;
      const start = mayBeNewJob(command, word) ? '' : text.slice(0, TOKEN_SEARCH_BYTES);
      for (const jobs of generations) job ??= jobs.findById(text) ?? jobs.findByTokens(start);
    }
  };
  node.summary.visitRequest(request, { plain() {}, step() {}, words });
  return job;
}

/**
 * A producer may send the same text as an earlier job had, so in these words only an id marks a record.
 * The key of a stream is not among them, because a worker may name the stream of a job's results after that job.
 */
const mayBeNewJob = (command: Command, word: number): boolean =>
  hasFlag(command, COMMAND.SCRIPT) ||
  command.group === 'list' ||
  (command.group === 'stream' && word > 1);

const edgesOf = (word: Uint8Array): string =>
  word.length <= 2 * ID_SEARCH_BYTES
    ? latin1(word)
    : latin1(word.subarray(0, ID_SEARCH_BYTES)) + latin1(word.subarray(-ID_SEARCH_BYTES));
