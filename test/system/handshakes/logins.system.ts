/**
 * Many clients log in at the leader of a closed cluster at the same moment, in both protocols.
 * The users are made at a follower, so the leader has seen no password.
 *
 * 1. All have the right password. All succeed.
 * 2. Each has another wrong password. The user logs in meanwhile: from another address in the midst
 *    of them, or from their address after them. The node must not hash the guesses first.
 */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import net from 'node:net';
import tls, { type TLSSocket } from 'node:tls';
import { newRequestView, writeRequest } from '../../../src/core/protocol/client.ts';
import { FrameWriter } from '../../../src/core/protocol/frame-writer.ts';
import { encodeCommands } from '../../../src/core/protocol/resp/client.ts';
import { REPLY, REQUEST } from '../../../src/core/protocol/wire.ts';
import { deriveHash, newSalt } from '../../../src/runtime/access/hashes.ts';
import { setUser } from '../harness/closed-cluster.ts';
import type { Cluster } from '../harness/cluster.ts';
import type { Login } from '../harness/site.ts';
import { sized } from '../harness/size.ts';
import { demand } from '../harness/verdict.ts';
import { ask, atSteadyLeader, onEachNet, secondsSince } from './crowd.ts';

const CROWD = '127.0.0.1';
const ELSEWHERE = '127.0.0.2';
const FRAME_TYPE_AT = 4;
const CLOCK_TICK_MS = 10;

class Target {
  readonly #cluster: Cluster;
  readonly #id: number;
  readonly #secureContext: tls.SecureContext;
  readonly #sockets: TLSSocket[] = [];

  constructor(cluster: Cluster, id: number) {
    this.#cluster = cluster;
    this.#id = id;
    this.#secureContext = tls.createSecureContext({ ca: readFileSync(cluster.authority.ca) });
  }

  get cpuMs(): number {
    const { pid } = this.#cluster.member(this.#id).process!;
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)!.split(' ');
    return (Number(fields[11]) + Number(fields[12])) * CLOCK_TICK_MS;
  }

  async newUser(): Promise<Login> {
    const [user, password] = [randomUUID(), randomUUID()];
    await setUser(this.#cluster, this.#cluster.others(this.#id)[0]!, user, 'on', `>${password}`);
    return { user, password };
  }

  connect(localAddress: string): TLSSocket {
    const address = this.#cluster.address(this.#id);
    const socket = net.connect({ ...address, localAddress });
    this.#sockets.push(tls.connect({ ...address, socket, secureContext: this.#secureContext }));
    return this.#sockets.at(-1)!;
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}

/** Returns `in`, `refused`, or what else has happened. Odd numbers use our own protocol. */
async function logIn(socket: TLSSocket, { user, password }: Login, number = 0): Promise<string> {
  const writer = new FrameWriter(0);
  const [key, value] = [Buffer.from(user), Buffer.from(password)];
  writeRequest(writer, { ...newRequestView(), command: REQUEST.AUTH, key, value });
  const request = number % 2 === 1 ? writer.take() : encodeCommands([['AUTH', key, value]]);
  const answer = await ask(socket, request);
  if (answer === '+OK' || answer.charCodeAt(FRAME_TYPE_AT) === REPLY.RESULT) return 'in';
  return /WRONGPASS|AUTH_FAILED/.test(answer) ? 'refused' : JSON.stringify(answer);
}

function demandAll(answers: readonly string[], wanted: string): void {
  const others = answers.filter((answer) => answer !== wanted);
  demand(
    others.length === 0,
    `${others.length} clients are not ${wanted}; the first: ${others[0]}`,
  );
}

async function rightPasswords(target: Target, count: number): Promise<string> {
  const login = await target.newUser();
  const since = performance.now();
  const logins = Array.from({ length: count }, (_, n) => logIn(target.connect(CROWD), login, n));
  demandAll(await Promise.all(logins), 'in');
  return `${count} logins in ${secondsSince(since)} s`;
}

async function guesses(target: Target, count: number, hashMs: number): Promise<string> {
  const [far, near] = [await target.newUser(), await target.newUser()];
  const addresses = [...Array.from({ length: count }, () => CROWD), ELSEWHERE, CROWD];
  const sockets = addresses.map((address) => target.connect(address));
  await Promise.all(sockets.map((socket) => once(socket, 'secureConnect')));
  const [nearSocket, farSocket] = [sockets.pop()!, sockets.pop()!];
  const [since, cpuMs] = [performance.now(), target.cpuMs];
  const guess = (socket: TLSSocket, n: number): Promise<string> =>
    logIn(socket, { user: (n % 4 < 2 ? far : near).user, password: `guess ${n}` }, n);
  const half = Math.floor(count / 2);
  const wrong = sockets.slice(0, half).map(guess);
  const farLogin = logIn(farSocket, far);
  wrong.push(...sockets.slice(half).map((socket, n) => guess(socket, half + n)));
  demandAll([await farLogin], 'in');
  demandAll([await logIn(nearSocket, near, 1)], 'in');
  const seconds = secondsSince(since);
  demandAll(await Promise.all(wrong), 'refused');
  const hashes = Math.round((target.cpuMs - cpuMs) / hashMs);
  demand(hashes < 20 + count / 10, `${count} guesses took the CPU time of ${hashes} hashes`);
  return `among ${count} guesses both users are in after ${seconds} s and ${hashes} hashes of CPU`;
}

/** The CPU time of one hash on this machine. */
async function measureHash(): Promise<number> {
  const before = process.cpuUsage();
  await deriveHash(Buffer.alloc(32), newSalt());
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

const PLAN = { count: sized(200, 1000), isClosed: true };

onEachNet('a crowd logs in, and its guesses lock no user out', PLAN, async (cluster, count) => {
  const hashMs = await measureHash();
  const run = (crowd: typeof guesses): Promise<string> =>
    atSteadyLeader(cluster, (leader) => {
      const target = new Target(cluster, leader);
      return crowd(target, count, hashMs).finally(() => target.close());
    });
  return `${await run(rightPasswords)}\n${await run(guesses)}`;
});
