/**
 * The lone node of a run, inside the child process that has the limited heap.
 *
 * It is the daemon of `kv serve`. No flag forms a cluster below feature level 8 or seeds its
 * tables, so it is started from here. If it fails, the process ends with the reason.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { hashToHex } from '../../../src/base/hash.ts';
import { newPrng, nextWord } from '../../../src/base/prng.ts';
import { checkWholeStore } from '../../../src/core/apply/check.ts';
import { NAMED_BEFORE, USUAL_NAMED } from '../../../src/core/named-settings.ts';
import { lastIndex } from '../../../src/core/raft/log.ts';
import { DEFAULT_SETTINGS } from '../../../src/core/settings.ts';
import type { Settings } from '../../../src/core/types.ts';
import type { Recorder } from '../../../src/daemon/daemon.ts';
import { NODE_DEFAULTS } from '../../../src/node/config.ts';
import { bestImplementation } from '../../../src/runtime/native/choice.ts';
import { bootCluster, closeCluster, type Member } from '../../../src/runtime/testing/cluster.ts';

export interface Formation
  extends Pick<Settings, 'featureLevel' | 'groupCount' | 'quotaBytes' | 'scriptBudget'> {
  /** Whether the node uses the native helper, if there is one. */
  readonly isNative: boolean;
  /** It seeds the node's random numbers. */
  readonly entropy: number;
}

export type Order =
  | { readonly kind: 'start'; readonly directory: string; readonly formation: Formation }
  | { readonly kind: 'settle' | 'check' | 'stop' };

export interface Answer {
  readonly port: number;
  readonly httpPort: number;
  /** For each group: the applied index, and the state hash there. */
  readonly states: readonly { readonly index: number; readonly hash: string }[];
}

let members: Member[] = [];

async function start(directory: string, { isNative, entropy, ...given }: Formation): Promise<void> {
  await closeCluster(members.splice(0));
  const prng = newPrng([entropy]);
  const journal: Recorder = {
    record(config, ports, newNode) {
      const node = newNode(config, { ...ports, entropy: { word: () => nextWord(prng) } });
      return { node, driver: node };
    },
  };
  const named = given.featureLevel < 5 ? NAMED_BEFORE : USUAL_NAMED;
  const { segmentBytes, regionBytes } = NODE_DEFAULTS;
  members = await bootCluster(directory, 1, {
    knobs: {
      segmentBytes,
      regionBytes,
      settings: { ...DEFAULT_SETTINGS, ...given, named, durability: 'unsafe' },
    },
    disk: isNative ? bestImplementation() : { implementation: 'node', addon: null, reason: null },
    daemon: () => ({ journal }),
  });
  void members[0]!.daemon.ended.then((end) => {
    if (end.kind === 'violated') throw end.error;
    if (end.kind === 'failed') throw new Error(`${end.failure.code}: ${end.failure.detail}`);
  });
  const serving = () =>
    groups().filter(({ store, raft }) => store.settings !== null && raft.role === 'leader');
  while (serving().length < given.groupCount) await sleep(5);
}

const groups = () => members[0]!.daemon.node.state.groups.filter(Boolean);

/** It answers when the node has applied its whole log. */
export async function obey(order: Order): Promise<Answer> {
  if (order.kind === 'stop') await closeCluster(members.splice(0));
  if (order.kind === 'start') await start(order.directory, order.formation);
  if (members.length === 0) return { port: 0, httpPort: 0, states: [] };
  while (
    groups().some(
      ({ store, raft }) => store.paused !== null || store.appliedIndex < lastIndex(raft.log),
    )
  )
    await sleep(2);
  if (order.kind === 'check') for (const { store } of groups()) checkWholeStore(store);
  const states = groups().map(({ store }) => ({
    index: store.appliedIndex,
    hash: hashToHex(store.chainHigh, store.chainLow),
  }));
  return { ...members[0]!.listeners.ports, states };
}
