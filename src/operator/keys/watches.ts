/**
 * /api/v1/watch: the changes of a key or a prefix, as server-sent events.
 *
 * 1. Each stream is a watch on a connection to this node, as the caller's user.
 * 2. An event's id is its cursor, so an EventSource resumes by itself.
 * 3. An EventSource gives up at any status but 200. So it gets a passing fault as an event.
 * 4. Making JSON happens on the node's thread, outside its budgets. So all streams share one rate,
 *    and take small slices.
 */
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { Duplex, Readable } from 'node:stream';
import type { ReadableWritablePair } from 'node:stream/web';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ErrorCode, Failure } from '../../base/errors.ts';
import { jsonField } from '../../client/json-field.ts';
import { RespConnection } from '../../client/resp-connection.ts';
import { isResumable, type WatchStep, watchOn } from '../../client/watch.ts';
import type { Change } from '../../core/protocol/resp/watch-pushes.ts';
import { readCursor } from '../../core/protocol/resp/watching.ts';
import { errorBody, malformed, refusal, STREAM_HEADERS } from '../http/answer.ts';
import { bytesParameter, encodeKey } from '../http/key-text.ts';
import type { Exchange } from '../http/route.ts';
import { databaseIn } from './keys.ts';
import type { WatchChange } from './types.ts';

const WATCHES_MAX = 128;
const BYTES_PER_MS = 1024;
const SLICE_BYTES = 16 * 1024;
const RETRY_MS = 500;
const EVENT_STREAM = 'text/event-stream';
const LOGIN_ENDED: Failure = { code: 'AUTH_REQUIRED', detail: 'the login has ended' };

const STATUS_OF_CODE: Partial<Record<ErrorCode, number>> = {
  COMPACTED: 410,
  BAD_CURSOR: 410,
  AUTH_REQUIRED: 401,
  FORBIDDEN: 403,
};

function optionsOf({ search, query, request }: Exchange) {
  const [key, prefix] = [bytesParameter(search, 'key'), bytesParameter(search, 'prefix')];
  if ((key === null) === (prefix === null)) {
    return malformed('name either a key or a prefix');
  }
  const database = databaseIn(query);
  if (typeof database !== 'number') return database;
  const after = `${request.headers['last-event-id'] ?? ''}` || query.get('after');
  if (after !== null && readCursor(after) === null) {
    return refusal(400, 'BAD_CURSOR', 'this is not a cursor');
  }
  const hasValues = !query.has('novalues');
  return { name: key ?? prefix!, isPrefix: key === null, database, after, hasValues };
}

export class Watches {
  readonly #connections = new Set<RespConnection>();

  #nextSliceAt = 0;

  async open(exchange: Exchange, connect: () => Duplex, isAllowed: () => boolean) {
    const { request, response } = exchange;
    const options = optionsOf(exchange);
    if ('status' in options) return options;
    const local = connect();
    const readable = Readable.from(this.#slices(local), { objectMode: false, highWaterMark: 0 });
    // Node documents this pair of streams, but its types know only a pair of web streams.
    const paced = Duplex.from({ readable, writable: local } as unknown as ReadableWritablePair);
    const connection = new RespConnection(paced, { timeoutMs: 0 });
    const gone = new AbortController();
    let end: Failure = {
      code: 'OVERLOADED',
      detail: `this node has ${WATCHES_MAX} watch streams`,
    };
    response.once('close', () => {
      gone.abort();
      connection.close();
    });
    if (this.#connections.size < WATCHES_MAX) {
      this.#connections.add(connection);
      end = await watchOn(connection, options, async (steps) => {
        if (!isAllowed()) return connection.close();
        if (write(response, steps.map(eventOf).join(''))) return;
        await once(response, 'drain', { signal: gone.signal }).catch(() => {});
      }).finally(() => this.#connections.delete(connection));
    }
    connection.close();
    if (!isAllowed()) end = LOGIN_ENDED;
    const isRetried = isResumable(end) && request.headers.accept?.includes(EVENT_STREAM) === true;
    if (!response.headersSent && !isRetried && !gone.signal.aborted) {
      return refusal(
        STATUS_OF_CODE[end.code] ?? (isResumable(end) ? 503 : 400),
        end.code,
        end.detail,
      );
    }
    write(response, `event: end\ndata: ${JSON.stringify(errorBody(end.code, end.detail))}\n\n`);
    response.end();
    return null;
  }

  close(): void {
    for (const connection of this.#connections) connection.close();
  }

  async *#slices(local: Duplex): AsyncGenerator<Buffer> {
    for await (const bytes of local as AsyncIterable<Buffer>) {
      for (let at = 0; at < bytes.length; at += SLICE_BYTES) {
        const slice = bytes.subarray(at, at + SLICE_BYTES);
        const now = performance.now();
        const waitMs = Math.max(0, this.#nextSliceAt - now);
        this.#nextSliceAt = now + waitMs + slice.length / BYTES_PER_MS;
        if (waitMs >= 1) await sleep(waitMs);
        yield slice;
      }
    }
  }
}

/** False: wait for `drain`. */
function write(response: ServerResponse, text: string): boolean {
  if (response.destroyed) return true;
  if (response.headersSent) return response.write(text);
  response.writeHead(200, { ...STREAM_HEADERS, 'content-type': EVENT_STREAM });
  return response.write(`retry: ${RETRY_MS}\n\n${text}`);
}

function eventOf(step: WatchStep): string {
  const { kind, ...fields } = step;
  const data = step.kind === 'change' ? changeOf(step) : fields;
  return `event: ${kind}\nid: ${step.cursor}\ndata: ${JSON.stringify(data)}\n\n`;
}

const changeOf = ({ cursor, group, revision, events }: Change): WatchChange => ({
  cursor,
  group,
  revision,
  events: events.map(({ kind, key, type, value }) => ({
    kind,
    key: encodeKey(key),
    ...(type === null ? {} : { type }),
    ...jsonField('value', value),
  })),
});
