/** The test's own calls of the API server. A `kubectl` for each would take most of a core. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { ControlPlane } from '../deploy/control-plane.ts';
import { eventually } from '../harness/repeat.ts';
import type { Manifest } from './chart.ts';

export const NAMESPACE = 'storage';

/** The path is relative to the namespace. The result is null if the object is gone. */
export type Api = (path: string, method?: string, body?: object) => Promise<Manifest>;

export async function openApi(kube: ControlPlane, folder: string): Promise<Api> {
  const socketPath = join(folder, 'api.socket');
  kube.start('kubectl', 'proxy', `--unix-socket=${socketPath}`);
  const api: Api = async (relative, method = 'GET', body = undefined) => {
    const sent = JSON.stringify(body) ?? '';
    const type = method === 'PATCH' ? 'application/strategic-merge-patch+json' : 'application/json';
    const headers = { 'content-type': type, 'content-length': Buffer.byteLength(sent) };
    const path = `/api/v1/namespaces/${NAMESPACE}/${relative}`;
    const [response] = await once(
      request({ socketPath, method, path, headers }).end(sent),
      'response',
    );
    const answer = await text(response);
    if ([404, 409].includes(response.statusCode)) return null;
    assert.ok(response.statusCode < 300, `${method} ${path}: ${answer}`);
    return JSON.parse(answer);
  };
  await eventually(() => api('pods'));
  return api;
}

export async function readSecret(api: Api, name: string): Promise<Record<string, string> | null> {
  const secret = await api(`secrets/${name}`);
  if (secret === null) return null;
  return Object.fromEntries(
    Object.entries<string>(secret.data).map(([key, it]) => [key, atob(it)]),
  );
}
