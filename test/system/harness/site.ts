/** A cluster as its users see it: through `kv` and the JavaScript client, with its TLS and login. */
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { ADMIN } from './closed-cluster.ts';
import type { Cluster } from './cluster.ts';
import type { Fixture } from './fixture.ts';
import { CURRENT, type Program } from './node-process.ts';
import { type Ran, type RunOptions, run, type Started, succeed } from './programs.ts';
import { PATIENCE_MS } from './redis-server.ts';

/** Every `kv` of a site has these, and no other variable of AWS, so it asks no real service. */
export const KEYS_OF_S3 = {
  AWS_ACCESS_KEY_ID: 'made-up',
  AWS_SECRET_ACCESS_KEY: 'made-up-secret',
  AWS_EC2_METADATA_DISABLED: 'true',
};

export interface Login {
  readonly user: string;
  readonly password: string;
}

export interface KvOptions extends RunOptions {
  /** The default is the admin at a closed site. */
  readonly login?: Login;
  /** The default is this version. */
  readonly program?: Program;
}

export interface ClientOptions {
  readonly login?: Login;
  readonly ids?: readonly number[];
  readonly timeoutMs?: number;
}

export class Site {
  readonly fixture: Fixture;
  readonly cluster: Cluster;
  /** The nodes that commands and new clients are told about. */
  ids: number[];
  readonly #isClosed: boolean;
  #client: ApexClient | null = null;

  constructor(fixture: Fixture, cluster: Cluster, isClosed: boolean) {
    this.fixture = fixture;
    this.cluster = cluster;
    this.ids = cluster.ids;
    this.#isClosed = isClosed;
  }

  /** The value of `--nodes`. */
  get nodes(): string {
    return this.cluster.nodes(this.ids);
  }

  /** One client that everybody may use. */
  get client(): ApexClient {
    this.#client ??= this.connect();
    return this.#client;
  }

  /** A new client, which is closed when the test ends. */
  connect({ login, ids = this.ids, timeoutMs = PATIENCE_MS }: ClientOptions = {}): ApexClient {
    const closed = this.#isClosed ? { ...ADMIN, tls: { caFile: this.cluster.authority.ca } } : {};
    const options = { ...closed, ...login, timeoutMs, environment: false };
    const client = new ApexClient(this.cluster.nodes(ids), options);
    this.fixture.defer(() => client.close().catch(() => {}));
    return client;
  }

  /** The variables that lead `kv`, or a program with one of our libraries, to this site. */
  environment(login: Login | null = this.#isClosed ? ADMIN : null): NodeJS.ProcessEnv {
    const inherited = Object.keys(process.env).filter((name) => name.startsWith('AWS_'));
    return {
      ...Object.fromEntries(inherited.map((name) => [name, undefined])),
      ...KEYS_OF_S3,
      APEX_NODES: this.nodes,
      APEX_TLS_CA: this.#isClosed ? this.cluster.authority.ca : undefined,
      APEX_USER: login?.user,
      APEX_PASSWORD: login?.password,
    };
  }

  /** Runs `kv` to its end, whatever its status. */
  attempt(words: readonly string[], options: KvOptions = {}): Promise<Ran> {
    return run(...this.#invocation(words, options));
  }

  /** Runs `kv`, which must succeed. */
  kv(words: readonly string[], options: KvOptions = {}): Promise<Ran> {
    return succeed(...this.#invocation(words, options));
  }

  /** Starts `kv` beside the test. */
  start(words: readonly string[], options: KvOptions = {}): Started {
    return this.fixture.start(...this.#invocation(words, options));
  }

  #invocation(words: readonly string[], { login, program = CURRENT, ...options }: KvOptions) {
    const env = { ...this.environment(login), ...options.env };
    return [[...program, ...words], { ...options, env }] as const;
  }
}
