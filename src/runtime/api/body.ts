/** Reads the body of an HTTP message, up to a limit. */
import type { IncomingMessage } from 'node:http';

/** Null: it is longer. The rest is read and dropped, so that the sender gets our refusal. */
export async function readBody(message: IncomingMessage, bytesMax: number): Promise<Buffer | null> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of message as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes <= bytesMax) chunks.push(chunk);
  }
  return bytes <= bytesMax ? Buffer.concat(chunks) : null;
}
