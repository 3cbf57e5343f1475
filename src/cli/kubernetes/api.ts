import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { fieldsIn } from '../../base/json.ts';
import { CommandError } from '../../client/access.ts';
import { fetchWhole, type HttpResponse } from '../../client/http-request.ts';

const ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';
const TIMEOUT_MS = 15_000;
const ATTEMPTS_MAX = 15;
const RETRY_MS = 2000;
const NOT_FOUND = 404;
const CONFLICT = 409;
const TOO_MANY_REQUESTS = 429;

type Method = 'GET' | 'POST' | 'PUT' | 'DELETE';

export interface Metadata {
  readonly name: string;
  readonly uid: string;
  readonly resourceVersion: string;
  readonly generation?: number;
  readonly deletionTimestamp?: string;
  readonly labels?: Readonly<Record<string, string>>;
}

/** A path is relative to the namespace, such as `secrets/NAME`. */
export class KubernetesApi {
  readonly #namespace: string;
  readonly #server: { readonly host: string; readonly port: string };

  constructor(namespace: string) {
    const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env;
    if (!host || !port) {
      throw new CommandError('KUBERNETES_FAILED', 'this command runs only in a pod');
    }
    this.#namespace = namespace;
    this.#server = { host, port };
  }

  /** Returns null if there is no such object. */
  async get<Body>(path: string): Promise<Body | null> {
    const { status, body } = await this.#call('GET', path, null, [NOT_FOUND]);
    return status === NOT_FOUND ? null : JSON.parse(body);
  }

  /**
   * Returns false if someone else has created, changed or deleted the object, or if a disruption
   * budget forbids an eviction. The request is repeated after a failure, so it needs a precondition.
   */
  async change(method: Exclude<Method, 'GET'>, path: string, body: object): Promise<boolean> {
    const refusals = [NOT_FOUND, CONFLICT];
    if (path.endsWith('/eviction')) refusals.push(TOO_MANY_REQUESTS);
    return !refusals.includes((await this.#call(method, path, body, refusals)).status);
  }

  async #call(method: Method, path: string, body: object | null, expected: readonly number[]) {
    for (let attempt = 1; ; attempt++) {
      const response = await this.#send(method, path, body).catch(
        (error: Error): HttpResponse => ({ status: 503, body: error.message }),
      );
      const { status } = response;
      if (status < 300 || expected.includes(status)) return response;
      if (attempt === ATTEMPTS_MAX || (status < 500 && status !== TOO_MANY_REQUESTS)) {
        const { message = response.body } = fieldsIn(response.body) ?? {};
        throw new CommandError('KUBERNETES_FAILED', `${method} ${path}: ${message}`);
      }
      await sleep(RETRY_MS);
    }
  }

  async #send(method: Method, path: string, body: object | null): Promise<HttpResponse> {
    const group = path.startsWith('statefulsets/') ? 'apis/apps' : 'api';
    const text = body === null ? '' : JSON.stringify(body);
    return await fetchWhole({
      ...this.#server,
      protocol: 'https:',
      body: text,
      method,
      path: `/${group}/v1/namespaces/${this.#namespace}/${path}`,
      ca: readFileSync(`${ACCOUNT}/ca.crt`),
      signal: AbortSignal.timeout(TIMEOUT_MS),
      headers: {
        // The kubelet renews the token, so each request reads it again.
        authorization: `Bearer ${readFileSync(`${ACCOUNT}/token`, 'utf8').trim()}`,
        'content-type': 'application/json',
        'content-length': Buffer.byteLength(text),
      },
    });
  }
}
