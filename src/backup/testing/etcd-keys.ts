/** Reads and writes etcd's keys at a lone node, through its JSON gateway. */
import type { LoneNode } from './backup-stage.ts';

interface Reply {
  readonly header: { readonly revision: string };
  readonly kvs?: readonly {
    readonly key: string;
    readonly value?: string;
    readonly lease?: string;
  }[];
  readonly message?: string;
}

export const ALL = { key: btoa('\0'), range_end: btoa('\0') };

export async function ask(node: LoneNode, path: string, body: object): Promise<Reply> {
  const url = `http://${node.hostPort}/v3/${path}`;
  const response = await fetch(url, { method: 'POST', body: JSON.stringify(body) });
  return (await response.json()) as Reply;
}

export const list = (node: LoneNode, more = {}) => ask(node, 'kv/range', { ...ALL, ...more });

export const put = (node: LoneNode, key: string, value = 'v', more = {}) =>
  ask(node, 'kv/put', { key: btoa(key), value: btoa(value), ...more });

/** Returns every key as `key=value`, in order. */
export const pairsIn = async (node: LoneNode, more = {}): Promise<string[]> =>
  ((await list(node, more)).kvs ?? []).map(({ key, value = '' }) => `${atob(key)}=${atob(value)}`);
