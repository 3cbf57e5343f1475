/**
 * /api/v1/events: the cluster's view once a second, as server-sent events.
 *
 * 1. All streams share one view, and nothing runs while there is no stream.
 * 2. Each event replaces the last. So a stream that is not read skips events instead of queueing.
 */
import type { ServerResponse } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Headers, STREAM_HEADERS } from '../http/answer.ts';
import type { ClusterView } from '../status/types.ts';

export const UPDATE_BYTES_MAX = 64_000;
export const STREAMS_MAX = 64;
const PAUSE_MS = 1000;

export class Events {
  readonly #view: () => Promise<ClusterView>;
  /** The open streams, each with the test of whether its login still holds. */
  readonly #streams = new Map<ServerResponse, () => boolean>();
  /** The latest event, for a new stream. Null while none is being gathered. */
  #latest: string | null = null;

  constructor(view: () => Promise<ClusterView>) {
    this.#view = view;
  }

  /** False: there are too many streams. */
  open(response: ServerResponse, headers: Headers, isAllowed: () => boolean): boolean {
    if (this.#streams.size >= STREAMS_MAX) return false;
    response.writeHead(200, { ...STREAM_HEADERS, 'content-type': 'text/event-stream', ...headers });
    response.write(`retry: ${PAUSE_MS}\n\n${this.#latest ?? ''}`);
    response.on('close', () => this.#streams.delete(response));
    this.#streams.set(response, isAllowed);
    if (this.#latest === null) void this.#run();
    return true;
  }

  async #run(): Promise<void> {
    this.#latest = '';
    while (this.#streams.size > 0) {
      // A peer of another version may answer in a shape that fails here. The node must survive it.
      this.#latest = await this.#view().then(eventOf, () => '');
      for (const [stream, isAllowed] of this.#streams) {
        if (!isAllowed()) stream.destroy();
        else if (!stream.writableNeedDrain) stream.write(this.#latest);
      }
      await sleep(PAUSE_MS, null, { ref: false });
    }
    this.#latest = null;
  }
}

/** In a very large cluster, the last nodes lose their details until the event fits. */
export function eventOf(view: ClusterView): string {
  const nodes = [...view.nodes];
  for (let at = nodes.length - 1; ; at--) {
    const event = `event: cluster\ndata: ${JSON.stringify({ ...view, nodes })}\n\n`;
    const node = nodes[at];
    if (node === undefined || Buffer.byteLength(event) <= UPDATE_BYTES_MAX) return event;
    const figures = node.figures && {
      ...node.figures,
      latency: null,
      memory: null,
      capacity: null,
    };
    nodes[at] = { ...node, figures };
  }
}
