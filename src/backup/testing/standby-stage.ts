/** Two real clusters of one node, of which one follows the other. Both are closed after the test. */

import { expect, onTestFinished } from 'vitest';
import { ANONYMOUS } from '../../client/access.ts';
import { until } from '../../runtime/testing/cluster.ts';
import { HOST } from '../../runtime/testing/ports.ts';
import { ClusterConnection } from '../../transfer/connection.ts';
import { Comparison } from '../../transfer/follow/compare.ts';
import { catchUp } from '../../transfer/follow/cut-over.ts';
import { Fence } from '../../transfer/follow/fence.ts';
import { CopyGuard } from '../../transfer/safety/open-copy.ts';
import { randomName } from '../../transfer/switch-over/drive.ts';
import { ClusterImporter } from '../standby/importer.ts';
import { lookoutFor } from '../standby/lookout.ts';
import { ClusterOrigin } from '../standby/origin.ts';
import { LoneNode, Transcript } from './backup-stage.ts';

export const TIMEOUT_MS = 30_000;

/** The numbers are those of the clusters' groups. Each side may also be a node that runs already. */
export async function start(from: number | LoneNode, to: number | LoneNode) {
  const source = from instanceof LoneNode ? from : await LoneNode.boot({ groupCount: from });
  const target = to instanceof LoneNode ? to : await LoneNode.boot({ groupCount: to });
  const progress = new Transcript();
  const [nodes, http] = [[source.address()], [source.address(1, 'httpPort')]];
  const cluster = { nodes, http, access: ANONYMOUS, timeoutMs: TIMEOUT_MS };
  const origin = await ClusterOrigin.open(cluster, progress);
  const old = await origin.fence();
  const fence = await Fence.open([target.address()], TIMEOUT_MS, ANONYMOUS);
  const connection = new ClusterConnection([target.address()], TIMEOUT_MS, ANONYMOUS);
  const reached = { nodes: [target.address()], access: ANONYMOUS, timeoutMs: TIMEOUT_MS };
  const guard = new CopyGuard(reached, false, progress);
  onTestFinished(async () => {
    guard.close();
    connection.close();
    await Promise.all([old.close(), fence.close()]);
  });
  // A promotion with these sides finds the source gone, while the test can still read it.
  const lookout = lookoutFor({ ...cluster, nodes: [], http: [] }, fence);
  const sides = { origin, old, fence, connection, lookout, guard };
  let running: Promise<void> = new Promise(() => {});
  const caughtUp = () => Promise.race([running, catchUp(sides, TIMEOUT_MS, 'behind')]);
  const follow = async (): Promise<void> => {
    const said = progress.lines.length;
    running.catch(() => {});
    running = new ClusterImporter(sides, progress.account).run();
    const hasBegun = () => progress.lines.slice(said).some((it) => /^(copied|going on)/.test(it));
    await Promise.race([running, until(hasBegun)]);
  };
  const differences = async (): Promise<string[]> => {
    await caughtUp();
    const printed = new Transcript();
    await new Comparison(sides, printed.account, TIMEOUT_MS).run();
    return printed.lines.filter((line) => line.includes('\t'));
  };
  /** Locks the importer out, and lets the source drop the entries of `write`. */
  const miss = async (write: () => Promise<unknown>): Promise<void> => {
    await caughtUp();
    await fence.begin(randomName());
    await expect(running).rejects.toThrow(/taken over/);
    await write();
    for (const { source: group, offset: index } of await origin.tips()) {
      const from = { group: Number(group), index };
      for await (const _ of await origin.source.snapshot(from, () => {}));
    }
  };
  const ended = () => running;
  return { source, target, progress, sides, follow, caughtUp, differences, miss, ended };
}

/** Runs `step` when `fence` is about to send its first FOLLOW command of that name. */
export function beforeChange(fence: Fence, name: string, step: () => Promise<unknown>): void {
  const { change } = Fence.prototype;
  fence.change = async (words, isRepeatable) => {
    if (words[1] === name) {
      fence.change = change;
      await step();
    }
    return await change.call(fence, words, isRepeatable);
  };
}

interface EtcdAnswer {
  readonly header: { readonly revision: string };
  readonly kvs?: { readonly key: string }[];
  readonly TTL?: string;
}

/** A call through etcd's gateway. */
export async function etcd({ members }: LoneNode, path: string, body: object): Promise<EtcdAnswer> {
  const url = `http://${HOST}:${members[0]!.listeners.ports.port}/v3/${path}`;
  const response = await fetch(url, { method: 'POST', body: JSON.stringify(body) });
  const text = await response.text();
  expect(response.status, text).toBe(200);
  return JSON.parse(text);
}

export const putEtcd = (node: LoneNode, key: string, value = '', lease = 0) =>
  etcd(node, 'kv/put', { key: btoa(key), value: btoa(value), lease });

export const allOfEtcd = (node: LoneNode) =>
  etcd(node, 'kv/range', { key: btoa('\0'), range_end: btoa('\0') });

export const numbers = (count: number): number[] => Array.from({ length: count }, (_, n) => n);
