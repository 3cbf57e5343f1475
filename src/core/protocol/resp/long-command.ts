/**
 * Receives a command that is too long to wait in the connection's buffer, word by word (ADR 0132).
 *
 * 1. A word is staged if it is longer than `piece-threshold`, or if the request has already kept one and a half times
 *    that. The command then gets a stand-in, which MONITOR and the slow log show. All other words are kept.
 * 2. Only a write to one group stages words, and none that the node itself reads: no key, channel or source of a script.
 * 3. Limits are checked at the head of each word, and rights before the first piece. After a refusal, the parser skips the rest.
 */
import type { ErrorCode } from '../../../base/errors.ts';
import { asciiBytes } from '../../../base/text.ts';
import { SINCE } from '../../capabilities.ts';
import { Arguments, COMMAND_WORDS_MAX } from '../../commands/arguments.ts';
import { failureText, withDetail } from '../../commands/failures.ts';
import { error, type Reply, refusal } from '../../commands/replies.ts';
import { COMMAND, hasFlag, someKey } from '../../commands/row.ts';
import { stringBytesMaxOf, valueBytesMaxOf } from '../../settings.ts';
import { type Settings, VALUE_BYTES_MAX } from '../../types.ts';
import { appendGather, newGather } from '../gather.ts';
import { Uploads } from '../upload.ts';
import { type AnyCommand, refuse } from './local.ts';
import { COMMAND_BYTES_MAX } from './parser.ts';
import type { ArrivingCommand, Call, LongOut, RespState } from './state.ts';
import { findCommand } from './table.ts';

/** A shorter word would take no less room in the last entry if it were staged. */
const STAGED_BYTES_MIN = 32;
/** Each kept word follows the space of its length, so that `spanBytes` is at least the size of the encoded words. */
const GAP = new Uint8Array(4);
/** So many commands of a transaction are searched for a key that names its group. */
const SEARCHED_COMMANDS_MAX = 64;
const { BLOCKS, CATALOG, RESTORES, AUDITED, SPANS_KEYS, SCRIPT, PUBLISHES, WRITES } = COMMAND;
const NEVER_STAGES = BLOCKS | CATALOG | RESTORES | AUDITED | SPANS_KEYS;

/** What is known about a command that may stage words. */
interface Plan {
  readonly command: AnyCommand;
  /** These have a 1 for each word that is a key, and for each that may be longer than 8 MiB. */
  readonly isKey: Uint8Array;
  readonly isValue: Uint8Array;
  readonly group: number;
}

/** A word is kept in the request, or it is staged as a key's string, as another value, or as anything else. */
type Role = 'kept' | 'string' | 'value' | 'name';

const tooLarge = (code: ErrorCode, detail: string): Reply =>
  error(withDetail(failureText(code), detail));

export const stringLimitName = ({ featureLevel }: Pick<Settings, 'featureLevel'>): string =>
  featureLevel < SINCE.largeValues
    ? `the limit below feature level ${SINCE.largeValues}`
    : 'proto-max-bulk-len';

export class LongCommand implements ArrivingCommand {
  readonly #count: number;
  readonly #settings: Pick<Settings, 'named' | 'featureLevel'>;
  readonly #kept = newGather();
  readonly #args = new Arguments();
  /** 'none': the command stages nothing. Null: too few words have arrived to tell, or none was long. */
  #plan: Plan | 'none' | null = null;
  #isStaging = false;

  constructor(call: Call, count: number) {
    this.#count = count;
    this.#settings = { named: call.named, featureLevel: call.server.offeredLevel() };
  }

  get heldBytes(): number {
    return this.#kept.bytes.length + 2 * this.#args.at.byteLength;
  }

  /** Returns the refusal of the command, or null. */
  beginWord(state: RespState, out: LongOut, bytes: number): Reply | null {
    if (this.#count > COMMAND_WORDS_MAX)
      return tooLarge('TRANSACTION_TOO_LARGE', `a command may have ${COMMAND_WORDS_MAX} words`);
    const { pieceThreshold, protoMaxBulkLen } = this.#settings.named;
    const keptBytes = this.#kept.used + (state.queue?.bytes ?? 0) + bytes;
    const isSurplus = bytes >= STAGED_BYTES_MIN && keptBytes > 1.5 * pieceThreshold;
    const isWanted = isSurplus || bytes > Math.min(pieceThreshold, protoMaxBulkLen);
    const plan = isWanted ? (this.#plan ?? this.#makePlan(state, out.call)) : null;
    if (typeof plan === 'function') return plan;
    this.#plan ??= plan;
    const word = this.#args.count;
    const staging = plan === null || plan === 'none' || plan.isKey[word] === 1 ? null : plan;
    const mayBeString = bytes > pieceThreshold && state.upload?.takesString !== false;
    const isString = staging !== null && mayBeString && storesString(staging, word);
    const shared = staging?.isValue[word] === 1 ? 'value' : 'name';
    const fault =
      this.#sizeFault(state, bytes, isString ? 'string' : staging ? shared : 'kept') ??
      (staging && this.#roomFault(state, out.call, staging, bytes));
    if (fault !== null) return fault;
    this.#isStaging = staging !== null;
    const standIn = this.#isStaging ? asciiBytes(`(${bytes} bytes)`) : null;
    appendGather(this.#kept, GAP);
    this.#args.push(this.#kept.used, standIn?.length ?? bytes);
    if (this.#kept.used + (standIn?.length ?? bytes) > COMMAND_BYTES_MAX)
      return refusal('TRANSACTION_TOO_LARGE');
    if (staging === null) return null;
    appendGather(this.#kept, standIn!);
    state.uploads ??= new Uploads(out.call.server.stager!, state.connection);
    const queued = state.queue?.list;
    state.upload ??= state.uploads.begin(staging.group, ((queued?.flags ?? 0) & RESTORES) !== 0);
    if (state.queue?.isAborted === true) state.upload.failure ??= 'UNAVAILABLE';
    const command = queued?.commands ?? 0;
    const isOfRemoval = hasFlag(staging.command, COMMAND.FREES);
    state.upload.beginWord(out, { command, word, bytes, isString, isOfRemoval }, pieceThreshold);
    return null;
  }

  /** How many bytes of the current word fill the next piece. Null: the word is not staged. */
  roomIn({ upload }: RespState): number | null {
    return this.#isStaging ? upload!.room : null;
  }

  add(state: RespState, out: LongOut, bytes: Uint8Array): void {
    if (this.#isStaging) state.upload!.add(out, bytes);
    else appendGather(this.#kept, bytes);
  }

  /** Sends the last piece, and puts the words into `out.call.args`. */
  end(state: RespState, out: LongOut): void {
    state.upload?.flush(out);
    this.#copyWords(out.call.args);
  }

  #copyWords(target: Arguments): void {
    const { at, bytes, count } = this.#args;
    target.begin(this.#kept.bytes, this.#count);
    for (let word = 0; word < count; word++) target.push(at[word]!, bytes[word]!);
  }

  #sizeFault({ upload }: RespState, bytes: number, role: Role): Reply | null {
    const settings = this.#settings;
    const stringBytesMax = stringBytesMaxOf(settings);
    let bytesMax = role === 'string' ? stringBytesMax : Math.min(stringBytesMax, VALUE_BYTES_MAX);
    if (role === 'value') bytesMax = valueBytesMaxOf(settings);
    if (bytes > bytesMax) {
      let limit = role === 'value' ? 'a quarter of request-memory' : 'the limit of this word';
      if (bytesMax === stringBytesMax) limit = stringLimitName(settings);
      return tooLarge(
        'VALUE_TOO_LARGE',
        `${limit} is ${bytesMax} bytes, and the word has ${bytes}`,
      );
    }
    const sharedMax = Math.floor(settings.named.requestMemoryBytes / 2);
    const isShared = role === 'value' || role === 'name';
    if (!isShared || (upload?.sharedBytes ?? 0) + bytes <= sharedMax) return null;
    return tooLarge('TRANSACTION_TOO_LARGE', `half of request-memory is ${sharedMax} bytes`);
  }

  /** Removals may exceed the quota, and nothing is evicted during a restore. */
  #roomFault(state: RespState, { server }: Call, plan: Plan, bytes: number): Reply | null {
    const isRestoring = ((state.queue?.list.flags ?? 0) & RESTORES) !== 0;
    if (isRestoring || hasFlag(plan.command, COMMAND.FREES)) return null;
    const word = this.#args.count;
    const { database } = state.queue?.after ?? state;
    this.#args.use(this.#kept.bytes);
    const string = storesString(plan, word)
      ? { database, key: this.#args.view(plan.isKey.lastIndexOf(1, word)) }
      : null;
    const limit = server.stager!.exceededLimit(plan.group, bytes, string);
    return limit === null ? null : tooLarge('QUOTA_EXCEEDED', limit);
  }

  /** Judges the command by the words so far (rule 2). Keys that are still to come count as the first one. */
  #makePlan(state: RespState, call: Call): Plan | 'none' | Reply | null {
    const word = this.#args.count;
    const { featureLevel } = this.#settings;
    if (featureLevel < SINCE.largeValues || call.server.stager === undefined) return 'none';
    if (word < 2) return null;
    const { args, accessControl } = call;
    this.#copyWords(args);
    while (args.count < this.#count) args.push(0, 0);
    const command = findCommand(args, featureLevel);
    if (typeof command === 'function' || !mayStage(command)) return 'none';
    if (word <= ((command.keys[3] as number | undefined) ?? 0)) return null;
    const isKey = new Uint8Array(args.count);
    someKey(command, args, (_, key) => isKey[key]!++ < 0);
    const first = isKey.indexOf(1);
    if (first >= word) return null;
    for (let later = word; later < args.count; later++) {
      if (isKey[later] === 1)
        [args.at[later], args.bytes[later]] = [args.at[first]!, args.bytes[first]!];
    }
    if (accessControl.restricts(state.login)) {
      const { database } = state.queue?.after ?? state;
      const refused = accessControl.check(state.login, command, args, database);
      if (refused !== null) return refuse(call, refused);
    }
    const isValue = isKey.map((_, at) => Number(command.mayBeLong?.(args, at) ?? false));
    const group = state.upload?.group ?? groupOf(state, call, command);
    return group === null ? 'none' : { command, isKey, isValue, group };
  }
}

function mayStage(command: AnyCommand): boolean {
  const { flags, keys, split } = command;
  if ((flags & (WRITES | NEVER_STAGES)) !== WRITES || split !== null) return false;
  // A keyword that keys follow may still be to come.
  if (typeof keys[3] === 'object') return false;
  return (
    keys[0] > 0 ||
    keys.length > 3 ||
    command.mayBeLong !== null ||
    hasFlag(command, SCRIPT | PUBLISHES)
  );
}

const storesString = ({ command: { group, replaces }, isKey }: Plan, word: number): boolean =>
  group === 'string' && isKey[word - (replaces === 'values' ? 1 : 2)] === 1 && replaces !== null;

/** The group of the request whose latest command has the words in `call.args`. Null: it is not known yet. */
function groupOf({ queue }: RespState, call: Call, command: AnyCommand): number | null {
  const { listReader: reader, server } = call;
  let group = server.stager!.groupOf(command, call.args, queue === null);
  if (group !== null || queue === null) return group;
  queue.list.finish();
  reader.begin(queue.list.bytes, 0, queue.list.used);
  for (let left = Math.min(reader.commands, SEARCHED_COMMANDS_MAX); left > 0; left--)
    group ??= server.stager!.groupOf(reader.next(), reader.args, false);
  reader.end();
  return group;
}
