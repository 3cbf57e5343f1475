/** A driver process, and the clients in it (README.md, "The driver"). */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { ClientOptions } from '../../js/apex_kv.js';

export interface Answer {
  readonly result?: unknown;
  readonly error?: { readonly code: string; readonly outcome: string; readonly message: string };
}

/** Keys and values are text or bytes here, and hex on the line. */
export type Call = { readonly op: string } & Record<string, unknown>;

export interface Event {
  readonly kind: string;
  readonly address?: string;
  readonly code?: string | null;
  readonly attempts?: number;
}

const HEX_FIELDS = [
  'key',
  'keys',
  'value',
  'expected',
  'prefix',
  'pattern',
  'words',
  'from',
  'after',
  'to',
  'before',
];

export const hex = (bytes: string | Uint8Array): string => Buffer.from(bytes).toString('hex');

function withHex(value: unknown, name = ''): unknown {
  if (Array.isArray(value)) return value.map((item) => withHex(item, name));
  if (value === null) return null;
  if (HEX_FIELDS.includes(name)) return hex(value as string);
  if (typeof value !== 'object') return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, withHex(item, key)]));
}

export class Driver {
  readonly name: string;
  readonly #command: readonly string[];
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;
  readonly #waiting = new Map<number, PromiseWithResolvers<Answer>>();
  #id = 0;

  constructor(name: string, command: readonly string[], variables: NodeJS.ProcessEnv = {}) {
    const [program, ...args] = command;
    this.name = name;
    this.#command = command;
    this.#child = spawn(program!, args, {
      env: { ...process.env, ...variables },
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    this.#child.stdin!.on('error', () => {});
    createInterface({ input: this.#child.stdout! }).on('line', (line) => {
      const { id, ...answer } = JSON.parse(line);
      this.#waiting.get(id)?.resolve(answer);
      this.#waiting.delete(id);
    });
    this.#exited = once(this.#child, 'close').then(([status]) => {
      throw new Error(`the driver of ${name} exited with ${status}`);
    });
    this.#exited.catch((error) => {
      for (const { reject } of this.#waiting.values()) reject(error);
    });
  }

  /** Another process of the same program. */
  withEnvironment(variables: NodeJS.ProcessEnv): Driver {
    return new Driver(this.name, this.#command, variables);
  }

  start(call: Call): Promise<Answer> & { id: number } {
    const id = ++this.#id;
    const answer = Promise.withResolvers<Answer>();
    this.#waiting.set(id, answer);
    // A script that has failed no longer awaits its other calls.
    answer.promise.catch(() => {});
    if (this.#child.exitCode !== null || this.#child.signalCode !== null)
      this.#exited.catch(answer.reject);
    this.#child.stdin!.write(`${JSON.stringify(withHex({ id, ...call }))}\n`);
    return Object.assign(answer.promise, { id });
  }

  async open(addresses: readonly string[], options: ClientOptions): Promise<Client> {
    const client = new Client(this, `client ${this.#id}`);
    await client.must({ op: 'open', addresses, options });
    return client;
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#child.kill(signal);
  }

  async stop(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#exited.catch(() => {});
  }
}

export class Client {
  readonly #driver: Driver;
  readonly #name: string;

  constructor(driver: Driver, name: string) {
    this.#driver = driver;
    this.#name = name;
  }

  start(call: Call): Promise<Answer> & { id: number } {
    return this.#driver.start({ ...call, client: this.#name });
  }

  /** The result of a call that must succeed. */
  async must<T = unknown>(call: Call): Promise<T> {
    const { result, error } = await this.start(call);
    assert(error === undefined, `${call.op} failed with ${error?.code}: ${error?.message}`);
    return result as T;
  }

  /** Checks the call's result, or its error as "CODE outcome". */
  async expect(call: Call, expected: unknown): Promise<void> {
    assert.deepEqual({ [call.op]: brief(await this.start(call)) }, { [call.op]: expected });
  }

  async pipeline(calls: readonly Call[]): Promise<unknown[]> {
    return (await this.must<Answer[]>({ op: 'pipeline', calls })).map(brief);
  }

  async events(kind: string): Promise<Event[]> {
    return (await this.must<Event[]>({ op: 'events' })).filter((event) => event.kind === kind);
  }
}

/** For a call that a script awaits later. Its failure must not end the runner meanwhile. */
export function later<T>(call: Promise<T>): Promise<T> {
  call.catch(() => {});
  return call;
}

/** The result, or "CODE outcome". */
export const brief = ({ result, error }: Answer): unknown =>
  error === undefined ? result : `${error.code} ${error.outcome}`;
