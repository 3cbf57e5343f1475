/**
 * Status 200 is no proof. S3 may report a late failure in the body, and a proxy may send a page of its own.
 *
 * The library knows such an error only if the body's last bytes are `</Error>`, and takes any other body for a success.
 */
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type { S3Client } from '@aws-sdk/client-s3';

interface Response {
  statusCode: number;
  readonly headers: Readonly<Record<string, string | undefined>>;
  body: Readable;
}

/** The first element's name, after any declaration and comments. */
const ROOT = /^\s*(?:<[?!][^>]*>\s*)*<(?:[\w.-]+:)?([\w.-]+)/;

/** An answer with a status of success that S3 does not give. It has the fields of the library's errors. */
export class ForeignAnswer extends Error {
  readonly $metadata: { readonly httpStatusCode: number };
  readonly $responseBodyText: string;

  constructor(httpStatusCode: number, body: string) {
    super('the answer is not one of S3');
    this.$metadata = { httpStatusCode };
    this.$responseBodyText = body;
  }
}

async function check(command: string, response: Response): Promise<void> {
  const { statusCode, headers } = response;
  const isPage = /^text\/html/i.test(headers['content-type'] ?? '');
  if (statusCode >= 300 || (command === 'GetObjectCommand' && !isPage)) return;
  const bytes = await buffer(response.body);
  response.body = Readable.from([bytes]);
  const text = bytes.toString();
  const root = ROOT.exec(text)?.[1] ?? '';
  // With this status the library reads the error's code, and tries again.
  if (root === 'Error') response.statusCode = 503;
  else if (!fits(command, root, text)) throw new ForeignAnswer(statusCode, text);
}

function fits(command: string, root: string, text: string): boolean {
  // Some stores guess an object's type.
  if (command === 'GetObjectCommand') return root.toLowerCase() !== 'html';
  if (command.startsWith('ListObjects')) {
    return root.startsWith('List') && new RegExp(`[/:]${root}\\s*>|<${root}[^>]*/>`).test(text);
  }
  return text.trim() === '' || (root !== '' && root.toLowerCase() !== 'html');
}

export function checkingAnswers(client: S3Client): S3Client {
  const middleware =
    <Args, Result extends { response: unknown }>(
      next: (args: Args) => Promise<Result>,
      { commandName = '' }: { commandName?: string },
    ) =>
    async (args: Args): Promise<Result> => {
      const result = await next(args);
      await check(commandName, result.response as Response);
      return result;
    };
  // It is the last before the network, so it sees each answer before the library's parser does.
  client.middlewareStack.add(middleware, { step: 'deserialize', priority: 'low' });
  return client;
}
