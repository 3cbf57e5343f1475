/** An admin's connections to the nodes: it sends commands to one, and sees all apply them. */
import { setTimeout as sleep } from 'node:timers/promises';
import { isErrorCode } from '../../base/errors.ts';
import { type Access, AccessError, asFailure } from '../../client/access.ts';
import { type Address, addressText } from '../../client/address.ts';
import { readRefusal } from '../../client/refusals.ts';
import { type ConnectedNode, callOver, RespCaller } from '../../client/resp-caller.ts';
import { accessErrorOf } from '../../client/resp-login.ts';
import { type RespReply, textOf } from '../../core/protocol/resp/client.ts';

const POLL_MS = 50;

/** INFO's fields by name. Null: the node no longer admits this connection. */
type Info = ReadonlyMap<string, string> | null;

/** What the commands change. */
export interface Subject {
  /** The field of INFO that has the revision of its last change. */
  readonly field: string;
  /** The command that shows whether a change was made. */
  readonly listing: string;
}

const USERS: Subject = { field: 'apex_users_revision', listing: 'kv user list' };

export class AdminConnections {
  /** The nodes that could not be asked, each with the reason. */
  readonly missing: string[];
  readonly #connected: readonly ConnectedNode[];
  readonly #timeoutMs: number;
  readonly #subject: Subject;

  private constructor(
    connected: readonly ConnectedNode[],
    missing: string[],
    timeoutMs: number,
    subject: Subject,
  ) {
    this.#subject = subject;
    this.#connected = connected;
    this.missing = missing;
    this.#timeoutMs = timeoutMs;
  }

  static async open(nodes: readonly Address[], access: Access, timeoutMs: number, subject = USERS) {
    const { connected, faults } = await new RespCaller(nodes, access, timeoutMs).connectAll();
    const missing = faults.map(({ detail }) => detail);
    return new AdminConnections(connected, missing, timeoutMs, subject);
  }

  [Symbol.dispose](): void {
    for (const { connection } of this.#connected) connection.close();
  }

  /** Throws AccessError. A string has one character for each byte. */
  async call(
    words: readonly string[],
    { isRepeatable }: { isRepeatable: boolean },
  ): Promise<RespReply> {
    const rules = { isRepeatable, retryForMs: this.#timeoutMs };
    const [reply] = await callOver(this.#connected, [words], rules).catch((error) => {
      const { code, detail } = asFailure(error);
      throw new AccessError(
        code,
        code === 'UNCERTAIN' ? `${detail}; see ${this.#subject.listing}` : detail,
      );
    });
    if (reply!.kind === '-') throw errorOf(reply!);
    return reply!;
  }

  /** Makes the change. Returns the nodes that have not applied it in time. */
  async change(words: readonly string[]): Promise<string[]> {
    const revisions = await Promise.all(this.#connected.map((each) => this.#revisionAt(each)));
    const before = Math.max(0, ...revisions.filter(Number.isFinite));
    await this.call(words, { isRepeatable: false });
    const giveUpAt = performance.now() + this.#timeoutMs;
    const late = await Promise.all(
      this.#connected.map(async (each) => {
        while (!((await this.#revisionAt(each)) > before)) {
          if (performance.now() > giveUpAt || each.connection.lostBecause !== null) return true;
          await sleep(POLL_MS);
        }
        return false;
      }),
    );
    return this.#connected.filter((_, at) => late[at]).map(addressText);
  }

  /** The nodes that admit a peer without a certificate. */
  async unprotected(): Promise<string[]> {
    const infos = await Promise.all(this.#connected.map(infoOf));
    const isOpen = (at: number): boolean => infos[at]?.get('apex_peers_protected') === '0';
    return this.#connected.filter((_, at) => isOpen(at)).map(addressText);
  }

  /** A node that has logged this connection out has applied the change. NaN: no answer. */
  async #revisionAt(node: ConnectedNode): Promise<number> {
    const info = await infoOf(node);
    return info === null ? Number.POSITIVE_INFINITY : Number(info.get(this.#subject.field));
  }
}

async function infoOf({ connection }: ConnectedNode): Promise<Info> {
  const reply = await connection.call('INFO', 'server').catch(() => null);
  if (reply !== null && accessErrorOf(reply) !== null) return null;
  const lines = (reply === null ? '' : textOf(reply)!).split('\r\n');
  return new Map(lines.map((line) => line.split(':', 2) as [string, string]));
}

function errorOf(reply: RespReply): AccessError {
  const { code, detail } = readRefusal(Buffer.from(reply.value!).toString());
  return new AccessError(isErrorCode(code) ? code : 'BAD_FLAG', detail);
}
