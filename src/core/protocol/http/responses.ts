/** The gateway's short responses, and the head of any. All text is ASCII. */
import type { CallStatus } from '../grpc/call.ts';
import { jsonString } from '../grpc/json-writer.ts';

export const CONTENT_TYPES = { json: 'application/json', text: 'text/plain' } as const;

export interface ResponseHead {
  readonly status: number;
  readonly type: keyof typeof CONTENT_TYPES;
}

export interface Response extends ResponseHead {
  readonly body: string;
}

/** Both ports have `/readyz`. This tells a tool that it was given the client port. */
export const GATEWAY_SERVER = 'apex-kv-gateway';

/** By gRPC's code, as in etcd's gateway. */
const STATUSES = [
  200, 499, 500, 400, 504, 404, 409, 403, 429, 400, 409, 400, 501, 500, 503, 500, 401,
];

const REASONS: Readonly<Record<number, string>> = {
  200: 'OK',
  400: 'Bad Request',
  401: 'Unauthorized',
  403: 'Forbidden',
  404: 'Not Found',
  405: 'Method Not Allowed',
  409: 'Conflict',
  413: 'Content Too Large',
  429: 'Too Many Requests',
  431: 'Request Header Fields Too Large',
  499: 'Client Closed Request',
  500: 'Internal Server Error',
  501: 'Not Implemented',
  503: 'Service Unavailable',
  504: 'Gateway Timeout',
};

/** `length`: a header about the body's length, or nothing. */
export function headText({ status, type }: ResponseHead, length: string, isLast: boolean): string {
  const lines = [
    `HTTP/1.1 ${status} ${REASONS[status]}`,
    `Server: ${GATEWAY_SERVER}`,
    `Content-Type: ${CONTENT_TYPES[type]}`,
    length,
    isLast ? 'Connection: close' : '',
  ];
  return `${lines.filter((line) => line !== '').join('\r\n')}\r\n\r\n`;
}

export const responseText = (response: Response, isLast: boolean): string =>
  headText(response, `Content-Length: ${response.body.length}`, isLast) + response.body;

/** Older clients read `error`, and newer ones `message`. */
export function errorResponse({ code, text }: CallStatus): Response {
  const body = `{"error":${jsonString(text)},"code":${code},"message":${jsonString(text)}}`;
  return { status: STATUSES[code] ?? 500, type: 'json', body };
}

/** The last line of a stream that fails. It too has the older and the newer names. */
export function streamError(status: CallStatus): Response {
  const response = errorResponse(status);
  const http = `"http_code":${response.status},"http_status":"${REASONS[response.status]}"`;
  const older = `"grpc_code":${status.code},${http}`;
  const body = `{"error":{"code":${status.code},${older},"message":${jsonString(status.text)}}}\n`;
  return { ...response, body };
}
