/** The HTTP addresses of the cluster's nodes, and requests to them. */
import http from 'node:http';
import type { NodeConfig } from '../../node/config.ts';
import { httpPortOf } from '../net/listeners.ts';
import type { NodeAddress } from './types.ts';

const ANSWER_WITHIN_MS = 1500;
const ANSWER_BYTES_MAX = 256 * 1024;

export class Members {
  /** Sorted by id, this node included. */
  readonly all: readonly NodeAddress[];
  readonly #agent = new http.Agent({ keepAlive: true, maxSockets: 4 });

  constructor({ id, addresses }: NodeConfig, ownPort: number) {
    this.all = [...addresses]
      .map(([node, address]) => {
        const web = address.replace(
          /\d+$/,
          (port) => `${node === id ? ownPort : httpPortOf(Number(port))}`,
        );
        return { node, address, url: `http://${web}` };
      })
      .sort((left, right) => left.node - right.node);
  }

  /** The JSON object that a node answers, whatever the status. Null: there was none in time. */
  async get({ url }: NodeAddress, path: string): Promise<object | null> {
    const options = { agent: this.#agent, signal: AbortSignal.timeout(ANSWER_WITHIN_MS) };
    try {
      const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
        http.get(`${url}${path}`, options, resolve).on('error', reject);
      });
      const chunks: Buffer[] = [];
      let bytes = 0;
      for await (const chunk of response as AsyncIterable<Buffer>) {
        bytes += chunk.length;
        if (bytes > ANSWER_BYTES_MAX) return null;
        chunks.push(chunk);
      }
      const value: unknown = JSON.parse(Buffer.concat(chunks).toString());
      return typeof value === 'object' ? value : null;
    } catch {
      return null;
    }
  }

  close(): void {
    this.#agent.destroy();
  }
}
