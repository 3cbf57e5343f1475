/**
 * Sends one HTTP request, with or without TLS. Tools and nodes send all of theirs through this file.
 * The caller decides whom to trust, how long to wait, and how to word a failure.
 */
import http from 'node:http';
import https from 'node:https';
import { urlToHttpOptions } from 'node:url';

const BODY_BYTES_MAX = 4 * 1024 * 1024;

export interface HttpResponse {
  readonly status: number;
  readonly body: string;
}

/** Node's options. The request uses TLS if its `protocol` or its `url` says `https:`. */
export interface Outgoing extends https.RequestOptions {
  /** It stands for the protocol, the host, the port and the path. */
  readonly url?: string;
  readonly body?: string | undefined;
}

/**
 * Resolves when the response's head has come. `begun` gets the request before it is sent, to watch
 * its socket or to destroy it later. The option `timeout` ends a request whose socket is idle that long.
 */
export function sendRequest(
  { url, body, ...given }: Outgoing,
  begun: (request: http.ClientRequest) => void = () => {},
): Promise<http.IncomingMessage> {
  const options = url === undefined ? given : { ...urlToHttpOptions(new URL(url)), ...given };
  const request = (options.protocol === 'https:' ? https : http).request(options);
  if (options.timeout !== undefined) {
    request.on('timeout', () => request.destroy(new Error('the request timed out')));
  }
  begun(request);
  return new Promise((resolve, reject) => {
    request.on('response', resolve).on('error', reject).end(body);
  });
}

/** Sends a request and reads all of its response. It throws the cause of a failure at any stage. */
export async function fetchWhole(outgoing: Outgoing, bytesMax?: number): Promise<HttpResponse> {
  let response: http.IncomingMessage | null = null;
  response = await sendRequest(outgoing, (request) => {
    // Otherwise a body that breaks off would fail with the word "aborted" alone.
    request.on('error', (error) => response?.destroy(error));
  });
  return await readWhole(response, bytesMax);
}

export async function readWhole(
  response: http.IncomingMessage,
  bytesMax = BODY_BYTES_MAX,
): Promise<HttpResponse> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > bytesMax) throw new Error('the response is too long');
  }
  return { status: response.statusCode ?? 0, body: Buffer.concat(chunks).toString() };
}
