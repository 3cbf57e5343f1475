/** /ui/: the files of the dashboard, compressed once and kept in memory. */
import { readFile } from 'node:fs/promises';
import type { IncomingHttpHeaders } from 'node:http';
import { extname } from 'node:path';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { type Answer, text } from '../http/answer.ts';
import type { NodeAddress } from '../status/types.ts';

/** `node ui/build.ts` writes the files to this flat folder. */
const FOLDER = new URL('../../../ui/dist/', import.meta.url);
const INDEX = 'index.html';
const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
};
const NOT_BUILT = 'The dashboard is not built. Run `node ui/build.ts` in the repository.\n';

interface PageFile {
  readonly plain: Uint8Array;
  readonly zipped: Uint8Array;
}

function policyOf(members: readonly NodeAddress[]): string {
  // A policy cannot name IPv6 addresses, or hosts with an underscore.
  const origins = members
    .map(({ url }) => URL.parse(url)?.origin ?? '')
    .filter((origin) => /^https?:\/\/[a-z\d.-]+(:\d+)?$/.test(origin));
  return [
    "default-src 'none'",
    // The simulator runs Lua as WebAssembly.
    "script-src 'self' 'wasm-unsafe-eval'",
    ...['style', 'img', 'worker'].map((kind) => `${kind}-src 'self'`),
    `connect-src 'self' ${origins.join(' ')}`,
    ...['base-uri', 'form-action', 'frame-ancestors'].map((name) => `${name} 'none'`),
  ].join('; ');
}

export class Page {
  /** Files with a hash in their name. The index is read each time, so a new build shows at once. */
  readonly #files = new Map<string, PageFile>();

  /** `path` is what follows /ui/. */
  async answer(
    path: string,
    request: IncomingHttpHeaders,
    members: readonly NodeAddress[],
  ): Promise<Answer> {
    const name = path === '' ? INDEX : path;
    const type = /^\w[\w.-]*$/.test(name) ? TYPES[extname(name)] : undefined;
    const file = type === undefined ? null : await this.#file(name);
    if (type === undefined || file === null) {
      return text(404, name === INDEX ? NOT_BUILT : 'not found; try /ui/\n');
    }
    const isZipped = /\bgzip\b/.test(request['accept-encoding'] ?? '');
    const headers = {
      'content-security-policy': policyOf(members),
      'referrer-policy': 'same-origin',
      'cache-control': name === INDEX ? 'no-cache' : 'max-age=31536000, immutable',
      vary: 'accept-encoding',
      ...(isZipped ? { 'content-encoding': 'gzip' } : {}),
    };
    return { status: 200, type, body: isZipped ? file.zipped : file.plain, headers };
  }

  async #file(name: string): Promise<PageFile | null> {
    const known = this.#files.get(name);
    if (known !== undefined) return known;
    const plain = await readFile(new URL(name, FOLDER)).catch(() => null);
    if (plain === null) return null;
    const file = { plain, zipped: await promisify(gzip)(plain) };
    if (name !== INDEX) this.#files.set(name, file);
    return file;
  }
}
