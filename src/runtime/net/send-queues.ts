/**
 * Finds how many bytes of a TCP socket the other machine has not acknowledged, without a native call.
 * Linux lists that for every socket in /proc.
 *
 * 1. One reading of the list answers all questions that came before it. The list can be long, so a
 *    pause several times as long follows each reading.
 * 2. The list may skip a socket while others open or close, and it lacks one that was reset. The answer
 *    for such a socket is that nothing is acknowledged.
 * 3. On a system without the list, what the kernel has taken counts as acknowledged.
 */
import { readFile } from 'node:fs/promises';
import { isIP, SocketAddress } from 'node:net';
import { endianness } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';

const LISTS = ['/proc/self/net/tcp', '/proc/self/net/tcp6'];
const PAUSE_FACTOR = 4;
/** A line has the local and the remote end, the state, and the length of the queue, all in hex. */
const LINE = /: [\dA-F]+:([\dA-F]{4}) ([\dA-F]+):([\dA-F]{4}) [\dA-F]{2} ([\dA-F]{8}):/g;

export const NOTHING_ACKNOWLEDGED = Number.MAX_SAFE_INTEGER;

/** Both ends of a connection, each as `host:port`. */
export interface SocketEnds {
  readonly address: string;
  readonly localAddress: string;
}

interface Question {
  readonly host: string;
  readonly answer: (bytes: number) => void;
  bytes: number | null;
}

const portOf = (end: string): number => Number(end.slice(end.lastIndexOf(':') + 1));

/** The one spelling of an address. An IPv4 address is the same on a socket of either family. */
function canonical(host: string): string {
  const address = host.replace(/^\[|\]$/g, '').replace(/%.*/, '');
  if (isIP(address) !== 6) return address;
  return new SocketAddress({ address, family: 'ipv6' }).address.replace(/^::ffff:(?=\d+\.)/, '');
}

/** The list prints each 32 bits of an address as a number of this machine. */
function hostIn(hex: string): string {
  const bytes = Buffer.from(hex, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  if (bytes.length === 4) return bytes.join('.');
  return canonical(bytes.toString('hex').replace(/.{4}(?!$)/g, '$&:'));
}

export class SendQueues {
  /** By the local and the remote port. */
  #questions = new Map<number, Question[]>();
  #isReading = false;

  /** `answer` is never called before this returns. */
  ask({ address, localAddress }: SocketEnds, answer: (bytes: number) => void): void {
    const ports = portOf(localAddress) * 0x1_0000 + portOf(address);
    const host = canonical(address.slice(0, address.lastIndexOf(':')));
    const others = this.#questions.get(ports) ?? [];
    this.#questions.set(ports, [...others, { host, answer, bytes: null }]);
    if (!this.#isReading) void this.#readWhileAsked();
  }

  async #readWhileAsked(): Promise<void> {
    this.#isReading = true;
    // The questions of one turn share a reading.
    await sleep(0, null, { ref: false });
    while (this.#questions.size > 0) {
      const [questions, began] = [this.#questions, performance.now()];
      this.#questions = new Map();
      const lists = await Promise.allSettled(LISTS.map((path) => readFile(path, 'latin1')));
      for (const list of lists) if (list.status === 'fulfilled') noteQueues(list.value, questions);
      const isAbsent = lists.every((it) => it.status === 'rejected' && isPermanent(it.reason));
      for (const { answer, bytes } of [...questions.values()].flat()) {
        answer(bytes ?? (isAbsent ? 0 : NOTHING_ACKNOWLEDGED));
      }
      await sleep(PAUSE_FACTOR * (performance.now() - began), null, { ref: false });
    }
    this.#isReading = false;
  }
}

const isPermanent = ({ code }: NodeJS.ErrnoException): boolean =>
  code === 'ENOENT' || code === 'EACCES';

function noteQueues(list: string, questions: ReadonlyMap<number, readonly Question[]>): void {
  for (const [, localPort, host, port, queue] of list.matchAll(LINE)) {
    for (const question of questions.get(Number.parseInt(localPort! + port!, 16)) ?? []) {
      if (question.host !== hostIn(host!)) continue;
      question.bytes = Math.max(question.bytes ?? 0, Number.parseInt(queue!, 16));
    }
  }
}
