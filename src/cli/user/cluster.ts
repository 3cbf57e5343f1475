/** An admin's connections to the nodes: it sends ACL commands to one, and sees all apply them. */
import { setTimeout as sleep } from 'node:timers/promises';
import { isErrorCode } from '../../base/errors.ts';
import { type Access, AccessError } from '../../client/access.ts';
import { type Address, addressText } from '../../client/address.ts';
import { allEndpointsOf } from '../../client/endpoints.ts';
import { ConnectionLost, type RespConnection } from '../../client/resp-connection.ts';
import { accessErrorOf, openResp } from '../../client/resp-login.ts';
import { type RespReply, textOf } from '../../core/protocol/resp/client.ts';

const POLL_MS = 50;
const RETRIED = /^(CLUSTERDOWN|TRYAGAIN|REFUSED) /;

interface Link {
  readonly name: string;
  readonly connection: RespConnection;
}

/** INFO's fields by name. Null: the node no longer admits this connection. */
type Info = ReadonlyMap<string, string> | null;

export class AdminLinks {
  /** The nodes that could not be asked, each with the reason. */
  readonly missing: string[];
  readonly #links: readonly Link[];
  readonly #timeoutMs: number;

  private constructor(links: readonly Link[], missing: string[], timeoutMs: number) {
    this.#links = links;
    this.missing = missing;
    this.#timeoutMs = timeoutMs;
  }

  /** A node that has just started admits nobody for a moment, so it tries until the timeout. */
  static async open(nodes: readonly Address[], access: Access, timeoutMs: number) {
    const giveUpAt = performance.now() + timeoutMs;
    const endpoints = await allEndpointsOf(nodes);
    for (;;) {
      const results = await Promise.all(endpoints.map((node) => link(node, access, timeoutMs)));
      const links = results.filter((result) => 'connection' in result);
      const failures = results.filter((result) => 'error' in result);
      const missing = failures.map(({ name, error }) => `${name} (${error.message})`);
      if (links.length > 0) return new AdminLinks(links, missing, timeoutMs);
      const refusal = failures.find(({ error }) => error instanceof AccessError);
      if (refusal !== undefined) throw refusal.error;
      const mayPass = failures.some(({ error }) => RETRIED.test(error.message));
      if (!mayPass || performance.now() > giveUpAt) {
        throw new AccessError('UNAVAILABLE', `no node answers: ${missing.join(', ')}`);
      }
      await sleep(4 * POLL_MS);
    }
  }

  close(): void {
    for (const { connection } of this.#links) connection.close();
  }

  /** Throws AccessError. A string has one character for each byte. */
  async call(words: readonly string[], isChange = false): Promise<RespReply> {
    const giveUpAt = performance.now() + this.#timeoutMs;
    let cause = 'no node answers';
    do {
      for (const { name, connection } of this.#links) {
        if (connection.lostBecause !== null) continue;
        const reply = await connection.call(...words).catch((error: Error) => error);
        if (reply instanceof Error && isChange) {
          throw new AccessError('UNCERTAIN', `${name}: ${reply.message}; see kv user list`);
        }
        if (!(reply instanceof Error) && reply.kind !== '-') return reply;
        cause = reply instanceof Error ? reply.message : textOf(reply)!;
        if (!(reply instanceof Error || RETRIED.test(cause))) throw errorOf(reply);
      }
      await sleep(4 * POLL_MS);
    } while (performance.now() < giveUpAt);
    throw new AccessError('UNAVAILABLE', cause);
  }

  /** Makes the change. Returns the nodes that have not applied it in time. */
  async change(words: readonly string[]): Promise<string[]> {
    const revisions = await Promise.all(this.#links.map((each) => this.#revisionAt(each)));
    const before = Math.max(0, ...revisions.filter(Number.isFinite));
    await this.call(words, true);
    const giveUpAt = performance.now() + this.#timeoutMs;
    const late = await Promise.all(
      this.#links.map(async (each) => {
        while (!((await this.#revisionAt(each)) > before)) {
          if (performance.now() > giveUpAt || each.connection.lostBecause !== null) return true;
          await sleep(POLL_MS);
        }
        return false;
      }),
    );
    return this.#links.filter((_, at) => late[at]).map(({ name }) => name);
  }

  /** The nodes at which a stranger could speak as a peer. */
  async unprotected(): Promise<string[]> {
    const infos = await Promise.all(this.#links.map(infoOf));
    const isOpen = (at: number): boolean => infos[at]?.get('apex_peers_protected') === '0';
    return this.#links.filter((_, at) => isOpen(at)).map(({ name }) => name);
  }

  /** A node that has logged this connection out has applied the change. NaN: no answer. */
  async #revisionAt(link: Link): Promise<number> {
    const info = await infoOf(link);
    return info === null ? Number.POSITIVE_INFINITY : Number(info.get('apex_users_revision'));
  }
}

type Failed = { readonly name: string; readonly error: Error };

async function link(node: Address, access: Access, timeoutMs: number): Promise<Link | Failed> {
  const name = addressText(node);
  try {
    return { name, connection: await openResp(node, access, timeoutMs) };
  } catch (error) {
    if (error instanceof AccessError || error instanceof ConnectionLost) return { name, error };
    throw error;
  }
}

async function infoOf({ connection }: Link): Promise<Info> {
  const reply = await connection.call('INFO', 'server').catch(() => null);
  if (reply !== null && accessErrorOf(reply) !== null) return null;
  const lines = (reply === null ? '' : textOf(reply)!).split('\r\n');
  return new Map(lines.map((line) => line.split(':', 2) as [string, string]));
}

function errorOf(reply: RespReply): AccessError {
  const text = Buffer.from(reply.value!).toString().replace(/^ERR /, '');
  const [word = '', ...rest] = text.split(' ');
  if (text.startsWith('unknown ')) {
    return new AccessError('FEATURE_LEVEL_TOO_LOW', 'this node runs a version without users');
  }
  if (isErrorCode(word)) return new AccessError(word, rest.join(' '));
  return accessErrorOf(reply) ?? new AccessError('BAD_FLAG', text);
}
