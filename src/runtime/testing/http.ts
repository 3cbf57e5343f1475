/** Requests that are sent exactly as given. `fetch` rewrites paths and refuses some headers. */
import http from 'node:http';
import type { Member } from './cluster.ts';
import { HOST } from './ports.ts';

/** `line` is a method and a path. The caller ends the request. */
export function beginHttp(member: Member, line: string, headers: http.OutgoingHttpHeaders = {}) {
  const [method, path] = line.split(' ');
  const port = member.listeners.ports.httpPort;
  const request = http.request({ host: HOST, port, method, path, headers, agent: false });
  const response = new Promise<http.IncomingMessage>((resolve, reject) =>
    request.on('response', resolve).on('error', reject),
  );
  return { request, response };
}

export async function askHttp(
  member: Member,
  line: string,
  headers: http.OutgoingHttpHeaders = {},
  body: string | Buffer = '',
) {
  const { request, response } = beginHttp(member, line, headers);
  request.end(body);
  const answer = await response;
  const text = Buffer.concat(await answer.toArray()).toString();
  return { status: answer.statusCode, headers: answer.headers, text };
}
