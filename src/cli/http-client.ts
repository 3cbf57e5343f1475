/** Queries a node's HTTP endpoint (client port + 2000) and parses the responses. */
import http from 'node:http';
import type { Address } from '../client/address.ts';
import type { Endpoint } from '../client/endpoints.ts';
import { reasonOf as socketReasonOf } from '../client/socket-error.ts';

const HTTP_PORT_OFFSET = 2000;
const PORT_MAX = 65_535;
const BODY_BYTES_MAX = 4 * 1024 * 1024;

/** What to do when no node answers. */
export const HTTP_HINT = `Start the nodes, or name them with --http HOST:PORT (the client port + ${HTTP_PORT_OFFSET}).`;

export interface HttpResponse {
  readonly status: number;
  readonly body: string;
}

/** Null if the HTTP port would be out of range. */
export function httpAddressOf({ host, port }: Address): Address | null {
  return port + HTTP_PORT_OFFSET > PORT_MAX ? null : { host, port: port + HTTP_PORT_OFFSET };
}

/** Returns the response or an error message. */
export function httpGet(
  address: Address | Endpoint,
  path: string,
  timeoutMs: number,
): Promise<HttpResponse | string> {
  return new Promise((resolve) => {
    const signal = AbortSignal.timeout(timeoutMs);
    const { host, port } = address;
    const headers = 'name' in address ? { host: address.name } : {};
    const request = http.get({ host, port, path, headers, signal, agent: false }, (response) => {
      const chunks: Buffer[] = [];
      let bytes = 0;
      response.on('data', (chunk: Buffer) => {
        chunks.push(chunk);
        bytes += chunk.length;
        if (bytes > BODY_BYTES_MAX) request.destroy(new Error('the response is too long'));
      });
      response.on('error', (error) => resolve(reasonOf(error, timeoutMs)));
      response.on('end', () =>
        resolve({ status: response.statusCode ?? 0, body: Buffer.concat(chunks).toString() }),
      );
    });
    request.on('error', (error) => resolve(reasonOf(error, timeoutMs)));
  });
}

export function reasonOf(error: Error, timeoutMs: number): string {
  if (error.name === 'AbortError' || error.name === 'TimeoutError') {
    return `no answer within ${timeoutMs} ms`;
  }
  return socketReasonOf(error);
}

export interface Readiness {
  readonly isReady: boolean;
  /** Failed checks and warnings. */
  readonly notes: readonly string[];
}

/** Parses `/readyz?verbose`: `[+]` passed, `[-]` failed, `[!]` is a warning. */
export function readReadiness({ status, body }: HttpResponse): Readiness {
  const notes = body.split('\n').flatMap((line) => /^\[[-!]\] (.*)$/.exec(line)?.[1] ?? []);
  // A node reports these two checks under an alias too. Released nodes have only the alias.
  const plain = notes.map((note) => note.replace(/^seat:/, 'vote:').replace(/^room:/, 'space:'));
  const isFirst = (_: string, at: number): boolean => plain.indexOf(plain[at]!) === at;
  return { isReady: status === 200, notes: notes.filter(isFirst) };
}

/** Reads one sample of Prometheus text; NaN if it is missing. `label`: `role="leader"`. */
export function readMetric(text: string, name: string, label: string | null = null): number {
  for (const line of text.split('\n')) {
    const match = /^([a-zA-Z_:][\w:]*)(?:\{(.*)\})? (\S+)/.exec(line);
    if (match === null || match[1] !== name) continue;
    if (label === null || (match[2] ?? '').split(',').includes(label)) return Number(match[3]);
  }
  return Number.NaN;
}

/** Returns an error message if no node answered. */
export async function readinessOf(
  address: Address,
  timeoutMs: number,
): Promise<Readiness | string> {
  const page = await httpGet(address, '/readyz?verbose', timeoutMs);
  if (typeof page === 'string') return page;
  const isOurs = page.status === 200 || page.status === 503;
  return isOurs ? readReadiness(page) : `HTTP status ${page.status}`;
}
