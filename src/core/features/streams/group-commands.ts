/** XGROUP, which creates and removes groups and consumers. */

import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { ALL_CELLS_COSTLY } from '../../commands/cells/words.ts';
import type { Collection } from '../../commands/collection.ts';
import { emits, NO_EVENTS } from '../../commands/events.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { LARGE_CONSUMER, refusesPair } from '../../commands/pairs.ts';
import { badSubcommand, NOT_AN_INTEGER_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import {
  BLIND,
  CHANGES,
  commands,
  FREES,
  GROWS,
  type KeyWords,
  type Run,
  SHALLOW,
} from '../../commands/row.ts';
import { STREAM } from '../../commands/value-types.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { Group, UNKNOWN } from './groups.ts';
import { INVALID_ID, idText, readAnyId, readId } from './ids.ts';
import { lastIdOf } from './stream.ts';

export const AFTER_SUBCOMMAND: KeyWords = [2, 2, 1];

/** An error repeats at most this many bytes of a name. */
const NAME_BYTES_MAX = 1024;
const NO_STREAM =
  'ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use ' +
  'the MKSTREAM option to create an empty stream automatically.';

export const quotedName = (args: Arguments, word: number): string =>
  args.quoted(word, NAME_BYTES_MAX);

export const noGroup = (args: Arguments, key: number, group: number): string =>
  `NOGROUP No such key '${quotedName(args, key)}' or consumer group '${quotedName(args, group)}'`;

/** The error of a subcommand whose key exists, but whose group does not. */
export const noSuchGroup = (args: Arguments): string =>
  `NOGROUP No such consumer group '${quotedName(args, 3)}' for key name '${quotedName(args, 2)}'`;

function readOptions(args: Arguments, isCreating: boolean) {
  const options = { mayCreate: false, entriesRead: UNKNOWN };
  for (let word = 5; word < args.count; word++) {
    if (isCreating && args.is(word, 'MKSTREAM')) options.mayCreate = true;
    else if (args.is(word, 'ENTRIESREAD') && word + 1 < args.count) {
      const count = args.bigint(++word);
      if (count === null) return NOT_AN_INTEGER_TEXT;
      if (count < UNKNOWN) return 'ERR value for ENTRIESREAD must be positive or -1';
      options.entriesRead = count;
    } else return badSubcommand(args, 'XGROUP');
  }
  return options;
}

function streamOf(args: Arguments, keys: KeySpace, mayCreate = false): Collection | string {
  const stream = keys.collection(args, 2, STREAM);
  if (stream === null) return WRONG_TYPE_TEXT;
  return stream.exists || mayCreate ? stream : NO_STREAM;
}

function groupOf(args: Arguments, keys: KeySpace): Group | string {
  const stream = streamOf(args, keys);
  if (typeof stream === 'string') return stream;
  return Group.find(stream, args.span(3)) ?? noSuchGroup(args);
}

const create: Run = (args, keys, out) => {
  const options = readOptions(args, true);
  if (typeof options === 'string') return out.error(options);
  const stream = streamOf(args, keys, options.mayCreate);
  if (typeof stream === 'string') return out.error(stream);
  if (args.count > 8) return out.error(badSubcommand(args, 'XGROUP'));
  const id = idText(args, 4) === '$' ? lastIdOf(stream) : readId(args, 4);
  if (id === null) return out.error(INVALID_ID);
  if (Group.find(stream, args.span(3)) !== null) {
    return out.error('BUSYGROUP Consumer Group name already exists');
  }
  const group = Group.create(stream, args.span(3));
  group.lastId = id;
  group.entriesRead = options.entriesRead;
  group.save();
  out.raw('+OK\r\n');
};

const setId: Run = (args, keys, out) => {
  const options = readOptions(args, false);
  if (typeof options === 'string') return out.error(options);
  const group = groupOf(args, keys);
  if (typeof group === 'string') return out.error(group);
  if (args.count > 7) return out.error(badSubcommand(args, 'XGROUP'));
  const id = idText(args, 4) === '$' ? lastIdOf(group.stream) : readAnyId(args, 4, 0n);
  if (id === null) return out.error(INVALID_ID);
  group.lastId = id;
  group.entriesRead = options.entriesRead;
  group.save();
  out.raw('+OK\r\n');
};

const destroy: Run = (args, keys, out) => {
  const stream = streamOf(args, keys);
  if (typeof stream === 'string') return out.error(stream);
  const group = Group.find(stream, args.span(3));
  group?.destroy();
  out.integer(Number(group !== null));
};

const createConsumer: Run = (args, keys, out) => {
  const group = groupOf(args, keys);
  if (typeof group === 'string') return out.error(group);
  if (refusesPair(args, keys, 3)) return out.error(LARGE_CONSUMER);
  const isNew = group.findConsumer(args.span(4)) === null;
  if (isNew) group.saveConsumer(group.meet(args.span(4), keys.clockMs));
  out.integer(Number(isNew));
};

function* removeConsumer(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const group = groupOf(args, keys);
  if (typeof group === 'string') return out.error(group);
  const consumer = group.findConsumer(args.span(4));
  out.integer(consumer === null ? 0 : yield* group.removeConsumer(consumer, keys));
}

const POSITION = 'key group <id | $>';
const READ = '[ENTRIESREAD entries-read]';

// biome-ignore format: a table
export const GROUP_COMMANDS = commands('stream', SINCE.collections, [
  [`XGROUP|CREATE ${POSITION} [MKSTREAM] ${READ}`, -5, GROWS | SHALLOW | BLIND, AFTER_SUBCOMMAND, create,
    'Creates a consumer group that reads after an id', { events: emits('t', 'xgroup-create') }],
  [`XGROUP|SETID ${POSITION} ${READ}`, -5, CHANGES | SHALLOW | BLIND, AFTER_SUBCOMMAND, setId,
    'Sets the id after which a consumer group reads', { events: emits('t', 'xgroup-setid') }],
  ['XGROUP|DESTROY key group', 4, FREES | SHALLOW | BLIND, AFTER_SUBCOMMAND, destroy,
    'Removes a consumer group with its consumers and pending entries', { events: emits('t', 'xgroup-destroy') }],
  ['XGROUP|CREATECONSUMER key group consumer', 5, GROWS | SHALLOW | BLIND, AFTER_SUBCOMMAND, createConsumer,
    'Adds a consumer to a consumer group', { events: NO_EVENTS }],
  ['XGROUP|DELCONSUMER key group consumer', 5, FREES | BLIND, AFTER_SUBCOMMAND, removeConsumer,
    'Removes a consumer with its pending entries, and returns how many it had',
    { events: emits('t', 'xgroup-delconsumer'), portion: ALL_CELLS_COSTLY }],
]);
