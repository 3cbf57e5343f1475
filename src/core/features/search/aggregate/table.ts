/**
 * FT.AGGREGATE, and its reply in RESP2 and RESP3.
 *
 * The store always returns the whole result, and keeps nothing. With WITHCURSOR it adds the cursor 0,
 * which says that no rows follow. The client's node cuts such a reply into pages (resp/cursors.ts).
 */

import type { Job } from '../../../budget/job.ts';
import { SINCE } from '../../../capabilities.ts';
import { type Arguments, latin1 } from '../../../commands/arguments.ts';
import { spanOf, viewOf } from '../../../commands/collection.ts';
import type { KeySpace } from '../../../commands/key-space.ts';
import type { RespWriter } from '../../../commands/writer.ts';
import { prepareSearch } from '../query/matches.ts';
import { OptionReader, type QueryOptions } from '../query/options.ts';
import { ROW_END, ROW_START, writeEnd, writeStart } from './frame.ts';
import { AggregateMeter, EXPRESSION_BYTES_MAX } from './limits.ts';
import { atOnce, Origin } from './origin.ts';
import { Pipeline } from './pipeline.ts';
import { AggregateRequest } from './request.ts';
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

/** Returns the number of rows. In RESP3, those of FT.AGGREGATE are framed like the results of FT.SEARCH. */
export function* writeRows(output: Output, isFramed: boolean): Job<number> {
  const { out, pipeline } = output;
  let count = 0;
  for (const row of pipeline.rows) {
    if (row === null) {
      yield;
      continue;
    }
    if (isFramed) out.raw(ROW_START);
    const { mark } = out;
    const named = yield* writeColumns(output, row);
    const others = pipeline.showsAllFields ? yield* writeOtherFields(output, row) : 0;
    out.insertHeader(mark, 'map', named + others);
    if (isFramed) out.raw(ROW_END);
    count++;
  }
  return count;
}

export function* answerAggregate(
  args: Arguments,
  keys: KeySpace,
  out: RespWriter,
  query: QueryOptions,
): Job {
  const { steps, addsScores, cursor } = new AggregateRequest(new OptionReader(args, 3), query);
  const search = yield* prepareSearch(args, keys, query);
  const meter = new AggregateMeter(keys);
  const hits = yield* search.run(addsScores);
  const documents = search.nearestFirst ?? hits.documents.subarray(0, hits.count);
  const origin = new Origin(search, documents, meter);
  const score = atOnce((match) => hits.scoreAt(hits.rowOf(documents[match]!)));
  if (addsScores) origin.given.set('__score', score);
  const pipeline = new Pipeline(origin, steps, query, meter);
  if (cursor !== null) out.array(2);
  const start = out.mark;
  const count = yield* writeRows({ out, origin, pipeline, meter, level: keys.level }, out.isResp3);
  const end = out.mark;
  writeStart(out, count, pipeline.total);
  out.moveBefore(start, end);
  writeEnd(out, pipeline.total);
  if (cursor !== null) out.integer(0);
}
