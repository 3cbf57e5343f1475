/**
 * FT.AGGREGATE, and its reply in RESP2 and RESP3.
 *
 * The store always returns the whole result, and keeps nothing. With WITHCURSOR it adds the cursor 0,
 * which says that no rows follow. The client's node cuts such a reply into pages (resp/cursors.ts).
 */

import type { Job } from '../../../budget/job.ts';
import { orRefusal } from '../../../budget/refusal.ts';
import { SINCE } from '../../../capabilities.ts';
import { type Arguments, latin1 } from '../../../commands/arguments.ts';
import { spanOf, viewOf } from '../../../commands/collection.ts';
import type { KeySpace } from '../../../commands/key-space.ts';
import { commands, NO_KEY } from '../../../commands/row.ts';
import type { RespWriter } from '../../../commands/writer.ts';
import { BY_INDEX, READS_INDEX } from '../definitions/rows.ts';
import { prepareSearch } from '../query/matches.ts';
import { OptionReader, QueryOptions } from '../query/options.ts';
import { ROW_END, ROW_START, writeEnd, writeStart } from './frame.ts';
import { AggregateMeter, EXPRESSION_BYTES_MAX } from './limits.ts';
import { Origin } from './origin.ts';
import { Pipeline } from './pipeline.ts';
import { AggregateRequest, cursorOf } from './request.ts';
import { type Absence, type Column, type Row, valueIn } from './rows.ts';
import { isList, type Scalar, textOf } from './values.ts';

interface Output {
  readonly out: RespWriter;
  readonly origin: Origin;
  readonly pipeline: Pipeline;
  readonly meter: AggregateMeter;
  readonly level: number;
}

function writeScalar({ out, meter }: Output, value: Scalar): void {
  if (value === null) out.null();
  else out.string(textOf(value, meter)!);
}

const absenceOf = ({ load, absence }: Column, level: number): Absence =>
  load !== null ? 'left-out' : level >= SINCE.fullerSearch ? absence : 'null';

/** These two return the number of fields that they have written. A missing field is left out. */
function* writeColumns(output: Output, row: Row): Job<number> {
  const { out, pipeline, meter } = output;
  let count = 0;
  for (const [name, column] of pipeline.columns.byName) {
    const value = valueIn(row, column);
    const absence = value === null ? absenceOf(column, output.level) : 'null';
    if (absence === 'left-out') continue;
    out.string(name);
    if (isList(value)) out.array(value.length);
    for (const item of isList(value) ? value : [value]) {
      writeScalar(output, absence === 'nan' ? 'nan' : item);
      if (meter.endRow()) yield;
    }
    count++;
  }
  return count;
}

function* writeOtherFields({ out, origin, pipeline, meter }: Output, row: Row): Job<number> {
  const { source } = origin.contentOf(row.match);
  const fields = origin.isJson ? [[JSON_ROOT, spanOf(source.json())] as const] : source.fields();
  let count = 0;
  for (const [name, value] of fields) {
    if (name.bytes > EXPRESSION_BYTES_MAX || !pipeline.columns.byName.has(latin1(viewOf(name)))) {
      out.span(name);
      out.span(value);
      count++;
    }
    if (meter.endRow()) yield;
  }
  return count;
}

const JSON_ROOT = spanOf(Uint8Array.of(0x24));

function* writeResult(output: Output): Job {
  const { out, pipeline } = output;
  const start = out.mark;
  let count = 0;
  for (const row of pipeline.rows) {
    if (row === null) {
      yield;
      continue;
    }
    if (out.isResp3) out.raw(ROW_START);
    const { mark } = out;
    const named = yield* writeColumns(output, row);
    const others = pipeline.showsAllFields ? yield* writeOtherFields(output, row) : 0;
    out.insertHeader(mark, 'map', named + others);
    if (out.isResp3) out.raw(ROW_END);
    count++;
  }
  const end = out.mark;
  writeStart(out, count, pipeline.total);
  out.moveBefore(start, end);
  writeEnd(out, pipeline.total);
}

function* answer(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const query = new QueryOptions(keys.level);
  const { steps, addsScores, cursor } = new AggregateRequest(new OptionReader(args, 3), query);
  const search = yield* prepareSearch(args, keys, query);
  const meter = new AggregateMeter(keys);
  const origin = new Origin(search, yield* search.run(addsScores), addsScores, meter);
  const pipeline = new Pipeline(origin, steps, { parameters: query.parameters, meter });
  if (cursor !== null) out.array(2);
  yield* writeResult({ out, origin, pipeline, meter, level: keys.level });
  if (cursor !== null) out.integer(0);
}

function* aggregate(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const { mark } = out;
  const refusal = yield* orRefusal(answer(args, keys, out));
  if (typeof refusal !== 'string') return;
  out.cut(mark);
  out.error(refusal);
}

const OPTIONS =
  '[LOAD count field [field ...]] ' +
  '[GROUPBY count property [property ...] [REDUCE reducer count [argument ...] [AS name]]] ' +
  '[APPLY expression AS name] [FILTER expression] [SORTBY count property [property ...] [MAX rows]] ' +
  '[LIMIT offset count] [WITHCURSOR [COUNT rows] [MAXIDLE milliseconds]] [ADDSCORES] [SCORER scorer] ' +
  '[VERBATIM] [TIMEOUT milliseconds] [PARAMS count name value [name value ...]] [DIALECT dialect]';

// biome-ignore format: a table
export const AGGREGATE_COMMANDS = commands('search', SINCE.search, [
  [`FT.AGGREGATE index query ${OPTIONS}`, -3, READS_INDEX, NO_KEY, aggregate,
    'Groups, computes, filters and sorts the fields of the documents that match a query', { ...BY_INDEX, isPostponable: true, cursorOf }],
]);
