/** A cluster of daemons in a temporary directory, removed after its test or test file. */
import { afterAll, afterEach, beforeAll, beforeEach, onTestFinished } from 'vitest';
import type { Address } from '../../client/address.ts';
import { RespConnection } from '../../client/resp-connection.ts';
import type { Listeners } from '../net/listeners.ts';
import {
  type BootOptions,
  bootCluster,
  closeCluster,
  isSettled,
  type Member,
  removeDirectory,
  temporaryDirectory,
  until,
} from './cluster.ts';
import { HOST } from './ports.ts';

export class Stage {
  directory = '';
  members: Member[] = [];

  /** The ports of the first node. */
  get ports(): Listeners['ports'] {
    return this.members[0]!.listeners.ports;
  }

  address(node = 1, port: 'port' | 'httpPort' = 'port'): Address {
    return { host: HOST, port: this.members[node - 1]!.listeners.ports[port] };
  }

  /** The first node's address for clients, as `HOST:PORT`. */
  get hostPort(): string {
    return `${HOST}:${this.ports.port}`;
  }

  /** The same for HTTP. */
  get httpHostPort(): string {
    return `${HOST}:${this.ports.httpPort}`;
  }

  url(path: string): string {
    return `http://${this.httpHostPort}${path}`;
  }

  /** A Redis connection to the first node. It is closed after the test. */
  connect(): RespConnection {
    const connection = new RespConnection(this.address(), { timeoutMs: 60_000 });
    onTestFinished(() => connection.close());
    return connection;
  }

  async open(): Promise<void> {
    this.directory = await temporaryDirectory();
  }

  async boot(count: number, options: BootOptions = {}): Promise<void> {
    this.members = await bootCluster(this.directory, count, options);
  }

  settle(): Promise<void> {
    return until(() => isSettled(this.members));
  }

  async stop(): Promise<void> {
    await closeCluster(this.members.splice(0));
  }

  async close(): Promise<void> {
    await this.stop();
    await removeDirectory(this.directory);
  }
}

/** An empty stage for each test. */
export function stageOfTest(): Stage {
  const stage = new Stage();
  beforeEach(() => stage.open());
  afterEach(() => stage.close());
  return stage;
}

/** One cluster that has settled, for all tests of a file or a group. */
export function stageOfAll(count: number, options: BootOptions = {}): Stage {
  const stage = new Stage();
  beforeAll(async () => {
    await stage.open();
    await stage.boot(count, options);
    await stage.settle();
  });
  afterAll(() => stage.close());
  return stage;
}
