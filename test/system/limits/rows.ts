/** Draws a command from the table, and takes some of its sizes, counts and numbers to a limit. */
import type { Stream } from '../../../sim/world/streams.ts';
import { STORE_COMMANDS, storeCommandNamed } from '../../../src/core/apply/table.ts';
import { COMMAND, type Command, hasFlag } from '../../../src/core/commands/row.ts';
import { DRAFT_KEYS_MAX } from '../../../src/core/features/scripts/host.ts';
import { TX_BYTES_MAX, TX_WORK_BYTES_MAX } from '../../../src/core/transaction.ts';
import { MIB } from '../heavy/data.ts';
import { COUNTS, type Form, formsOf, type Slot } from '../heavy/forms.ts';
import { fieldsOf, SCHEMA } from '../heavy/search-index.ts';
import { correctedFormsOf } from '../heavy/valid-forms.ts';
import { drawCount, drawHugeCount, drawKeySize, drawNumber, drawSize } from './edges.ts';
import { bytesOf, literal, type Piece, type Shape, shapeOf, single, TOKEN } from './shapes.ts';

/** The other rows change the members or close the cluster, which would end a run. */
export const ROWS = STORE_COMMANDS.filter(
  (row) =>
    (row.record ?? 'users') === 'users' &&
    !(hasFlag(row, COMMAND.RESTORES) && hasFlag(row, COMMAND.WRITES)),
);

/** For each group of commands: the command that creates a key for it. */
const CREATING: Readonly<Record<string, string>> = {
  string: 'set',
  bitmap: 'set',
  hyperloglog: 'pfadd',
  hash: 'hset',
  list: 'rpush',
  set: 'sadd',
  'sorted-set': 'zadd',
  geo: 'geoadd',
  stream: 'xadd',
  lease: 'lease|grant',
};

/** The same for later groups. Only their own commands get such keys, so the recorded seeds keep their draws. */
const LATER_CREATING: Readonly<Record<string, string>> = { json: 'json.set', bloom: 'bf.madd' };
const ALL_CREATING = { ...CREATING, ...LATER_CREATING };

/** These placeholders stand for any bytes. Most others stand for a number. */
const BYTES =
  /value|json|^item$|field$|member|element|expected|pivot|group|consumer|channel|message|prefix|pattern|script|argument|word|^[pi]?id$/;
/** Lua's `unpack` gives no more values. */
const UNPACKED_MAX = 7900;
/** A word in a log entry has its length before it. */
const WORD_OVERHEAD_BYTES = 4;
/** More keys would make each later check slow, and more collections would end a script before its command. */
const PREPARED_KEYS_MAX = 20_000;

const ELEMENTS_PER_COMMAND = 1000;
const DOCUMENTS_MAX = 500;
/** Indexing is slow, so large documents are fewer. */
const INDEXED_BYTES = 4 * MIB;
/** Only a huge trial repeats a search more often, and may use up its request's work. */
const SEARCHES_MAX = 50;

export interface Trial {
  readonly row: Command;
  /** These commands create the keys and elements that `shapes` name, in requests of their own. */
  readonly preparation: readonly Shape[];
  /** The row's command. In a script, other commands may prepare or complete it. */
  readonly shapes: readonly Shape[];
}

export interface Circumstances {
  readonly level: number;
  /** A few trials use a command of a higher level, up to this one. */
  readonly levelMax: number;
  /** It keeps all keys in one group. */
  readonly tag: string;
  readonly isInScript: boolean;
  readonly isHuge: boolean;
}

/** What a trial's command and its preparation share, so that they name the same things. */
interface Stretch {
  readonly key: string;
  /** What differs from one repetition or round to the next. */
  readonly numbered: 'nothing' | 'keys' | 'first key' | 'later keys' | 'elements';
  sizeOf(slot: Slot): number | null;
}

export function drawTrial(stream: Stream, circumstances: Circumstances): Trial {
  const { tag, isInScript, isHuge } = circumstances;
  if (isHuge && isInScript && stream.permille(600)) return drawLargestDraft(stream, circumstances);
  const row = drawRow(stream, circumstances);
  if (row.group === 'search') return drawSearchTrial(stream, row, circumstances);
  const group =
    row.group in ALL_CREATING && stream.permille(950)
      ? row.group
      : stream.pick(Object.keys(CREATING));
  const form = stream.pick(formsOf(row));
  const isMany = isHuge || stream.permille(450);
  const several =
    form.filter(({ kind }) => kind === 'key').length > 1
      ? (['first key', 'later keys'] as const)
      : [];
  const stretch: Stretch = {
    key: tag + 'sbphltzgxejf'[Object.keys(ALL_CREATING).indexOf(group)],
    numbered: isMany
      ? stream.pick(['nothing', 'keys', 'keys', 'keys', 'elements', 'elements', ...several])
      : 'nothing',
    sizeOf: drawSizes(stream, isHuge ? 0 : stream.pick(isMany ? [0, 300] : [300, 600, 900])),
  };
  const isAttaching = row.name === 'lease|attach';
  const pieces = piecesOf(form, stretch).map((piece, at) => {
    const { kind, name } = form[at]!;
    if (name === 'token' && isInScript) return TOKEN;
    if (isAttaching && form[at]!.repeats) return { ...piece, text: `${tag}s` };
    const isNumber =
      kind === 'open' && !COUNTS.includes(name) && (name === 'id' || !BYTES.test(name));
    return isNumber && stream.permille(350) ? literal(drawNumber(stream)) : piece;
  });
  const totalMax = isInScript ? TX_WORK_BYTES_MAX : TX_BYTES_MAX;
  const count = isHuge
    ? drawHugeCount(stream)
    : isMany
      ? drawCount(stream, bytesOf(pieces), totalMax)
      : 1;
  const width = form.filter(({ repeats }) => repeats).length;
  const isWide = width > 0 && stream.permille(isInScript ? 300 : 800);
  const times = !isWide
    ? 1
    : Math.min(count, isInScript ? Math.floor(UNPACKED_MAX / width) : count);
  // A longer transaction would be refused just the same.
  const roundsMax = isInScript
    ? count
    : Math.ceil(TX_BYTES_MAX / (bytesOf(pieces) + WORD_OVERHEAD_BYTES * pieces.length));
  const shape = {
    ...withTimes(form, pieces, times),
    rounds: Math.min(roundsMax, Math.floor(count / times)),
  };
  const hasToken = pieces.includes(TOKEN);
  const isPrepared = hasToken || stream.permille(hasFlag(row, COMMAND.GROWS) ? 400 : 850);
  const isJoined = isInScript && (isHuge || hasToken || stream.permille(300));
  const isOnStrings = ['string', 'bitmap', 'hyperloglog'].includes(group);
  const prepared =
    (isJoined && isOnStrings) || stretch.numbered === 'elements'
      ? count
      : Math.min(count, PREPARED_KEYS_MAX);
  const preparation = isPrepared ? prepare(stream, group, stretch, prepared) : [];
  // A lease takes only the keys that the same request writes.
  const writes = { ...single([literal('SET'), pieces.at(-1)!, literal('1')]), rounds: count };
  const shapes = isAttaching && isInScript ? [shape, writes] : [shape];
  return isJoined
    ? { row, preparation: [], shapes: [...preparation, ...shapes] }
    : { row, preparation, shapes };
}

/** The row works on a filled index. One field of its documents, or one word of the command, may be at a limit. */
function drawSearchTrial(stream: Stream, row: Command, { tag, isHuge }: Circumstances): Trial {
  const [index, prefix] = [`${tag}1`, `${tag}document`];
  const fields = fieldsOf(1).map(literal);
  const varied = 1 + 2 * stream.below(2);
  const bytes = stream.permille(300) ? drawSize(stream) : null;
  const document = [
    literal('HSET'),
    { text: prefix, bytes: stream.permille(100) ? drawKeySize(stream) : null, isNumbered: true },
    ...fields.with(varied, { ...fields[varied]!, bytes, isNumbered: true }),
  ];
  const documents = Math.min(
    stream.between(2, DOCUMENTS_MAX),
    Math.ceil(INDEXED_BYTES / bytesOf(document)),
  );
  const preparation = [
    shapeOf('FT.CREATE', index, 'PREFIX', '1', prefix, ...SCHEMA),
    { ...single(document), rounds: documents },
  ];
  const form = stream.pick(correctedFormsOf(row));
  const stretched = stream.permille(500) ? stream.below(form.length) : -1;
  const pieces = form.map(({ kind, name, word }, at) => {
    if (name === 'index') return literal(row.name === 'ft.create' ? `${index}new` : index);
    if (at !== stretched || kind !== 'open') return literal(name === 'prefix' ? prefix : word);
    if (stream.permille(500)) return literal(drawNumber(stream));
    return { text: word, bytes: drawSize(stream), isNumbered: false };
  });
  const roundsMax = Math.ceil(
    Math.min(
      TX_BYTES_MAX / (bytesOf(pieces) + WORD_OVERHEAD_BYTES * pieces.length),
      isHuge ? Infinity : SEARCHES_MAX,
    ),
  );
  const wanted = isHuge ? drawHugeCount(stream) : stream.pick([1, roundsMax]);
  return { row, preparation, shapes: [{ ...single(pieces), rounds: Math.min(wanted, roundsMax) }] };
}

/** A request's memory grows with the keys that it creates. This script creates as many as it may, with any command. */
function drawLargestDraft(stream: Stream, circumstances: Circumstances): Trial {
  const { level, tag } = circumstances;
  const group = stream.pick(Object.keys(CREATING));
  const rows = ROWS.filter(
    (it) => it.group === group && it.level <= level && hasFlag(it, COMMAND.GROWS),
  );
  // An earlier level lacks some types.
  if (rows.length === 0) return drawLargestDraft(stream, circumstances);
  const row = stream.pick(rows);
  const pieces = piecesOf(stream.pick(formsOf(row)), {
    key: `${tag}k`,
    numbered: 'keys',
    sizeOf: () => null,
  });
  return {
    row,
    preparation: [],
    shapes: [{ ...single(pieces), rounds: DRAFT_KEYS_MAX + stream.between(-8, 1) }],
  };
}

function drawRow(stream: Stream, { level, levelMax, isInScript, isHuge }: Circumstances): Command {
  const isCallable = (row: Command): boolean =>
    row.group !== 'scripting' && !hasFlag(row, COMMAND.ADMIN);
  const usable = ROWS.filter((row) => row.level <= level && (!isInScript || isCallable(row)));
  const rows =
    isHuge || stream.permille(970) ? usable : ROWS.filter((row) => row.level <= levelMax);
  const weightOf = (row: Command): number =>
    hasFlag(row, COMMAND.GROWS) ? 4 : hasFlag(row, COMMAND.WRITES) ? 2 : 1;
  return rows[stream.weighted(rows.map(weightOf))]!;
}

/** Slots of the same name get the same size. Often all get one size, so that their sum is at a limit too. */
function drawSizes(stream: Stream, permille: number): Stretch['sizeOf'] {
  const sizes = new Map<string, number | null>();
  const common = stream.permille(400) ? drawSize(stream) : null;
  const draw = ({ kind, name }: Slot): number | null => {
    if (kind === 'key') return stream.permille(permille / 2) ? drawKeySize(stream) : null;
    if (!stream.permille(BYTES.test(name) ? permille : permille / 10)) return null;
    return common === null
      ? drawSize(stream)
      : Math.max(0, common - stream.pick([0, stream.below(128)]));
  };
  return (slot) => {
    const name = slot.name === 'source' ? 'key' : slot.name;
    if (!sizes.has(name)) sizes.set(name, draw(slot));
    return sizes.get(name)!;
  };
}

function piecesOf(form: Form, { key, numbered, sizeOf }: Stretch): Piece[] {
  const firstKey = form.findIndex(({ kind }) => kind === 'key');
  return form.map((slot, at) => {
    const { kind, name, word } = slot;
    if (kind === 'fixed' || COUNTS.includes(name)) return literal(word);
    const bytes = sizeOf(slot);
    if (name === 'json')
      return { text: '[{"a":"', bytes: bytes ?? 12, isNumbered: false, ending: '"}]' };
    if (kind === 'open') {
      // Only the command that creates a group can name a new one.
      const mayDiffer = name === 'group' ? form[1]!.word === 'CREATE' : BYTES.test(name);
      return {
        text: name === 'script' ? `${word} --` : word,
        bytes,
        isNumbered: numbered === 'elements' && mayDiffer,
      };
    }
    const isNumbered =
      numbered === 'keys' || numbered === (at === firstKey ? 'first key' : 'later keys');
    return { text: /^dest|^new/.test(name) ? `${key}d` : key, bytes, isNumbered };
  });
}

function withTimes(form: Form, pieces: readonly Piece[], times: number): Shape {
  if (times === 1) return single(pieces);
  const from = form.findIndex(({ repeats }) => repeats);
  let to = from;
  while (form[to]?.repeats) to++;
  const head = pieces
    .slice(0, from)
    .map((it, at) => (COUNTS.includes(form[at]!.name) ? literal(`${times}`) : it));
  return { head, repeated: pieces.slice(from, to), times, tail: pieces.slice(to), rounds: 1 };
}

/** Limits how often a preparation repeats these words, because the search holds them all in memory. */
const affordable = (wanted: number, pieces: readonly Piece[]): number =>
  Math.min(wanted, Math.ceil((2 * TX_BYTES_MAX) / bytesOf(pieces)));

/** If the command is repeated on one key, that key gets a number of elements of its own. */
function prepare(stream: Stream, group: string, stretch: Stretch, count: number): Shape[] {
  const isMatched = stretch.numbered === 'keys' || stretch.numbered === 'elements';
  const own: Stretch = isMatched
    ? stretch
    : { ...stretch, numbered: stream.pick(['nothing', 'elements']) };
  const forms = formsOf(storeCommandNamed(ALL_CREATING[group]!));
  const form = forms.at(group === 'hyperloglog' || group === 'stream' ? -1 : 0)!;
  const pieces = piecesOf(form, own);
  const wanted = isMatched
    ? count
    : own.numbered === 'nothing'
      ? 1
      : drawCount(stream, bytesOf(pieces), TX_BYTES_MAX);
  const total = affordable(wanted, pieces);
  const hasElements = form.some(({ repeats }) => repeats);
  if (own.numbered === 'elements' && group !== 'stream') {
    if (!hasElements) return [single(pieces)];
    const times = Math.min(total, ELEMENTS_PER_COMMAND, Math.ceil(MIB / bytesOf(pieces)));
    return [{ ...withTimes(form, pieces, times), rounds: Math.ceil(total / times) }];
  }
  const creation = { ...single(pieces), rounds: total };
  if (group !== 'stream') return [creation];
  const named = (name: string): Piece =>
    piecesOf([{ kind: 'open', name, word: '1', repeats: false }, form[0]!], own)[0]!;
  const words: Record<string, Piece> = {
    key: pieces[1]!,
    group: named('group'),
    consumer: named('consumer'),
  };
  const reading = [
    'XGROUP CREATE key group 0',
    'XREADGROUP GROUP group consumer STREAMS key >',
  ].map((line) => {
    const head = line.split(' ').map((word) => words[word] ?? literal(word));
    return { ...single(head), rounds: own.numbered === 'keys' ? affordable(total, head) : 1 };
  });
  return [creation, ...reading];
}
