/** Shapes of network partitions that have broken consensus algorithms. */
import type { NodeId } from '../../src/base/units.ts';
import type { SimulatedNet } from '../world/net.ts';
import type { Stream } from '../world/streams.ts';

type Cut = (net: SimulatedNet, first: NodeId, others: readonly NodeId[]) => void;

const half = (others: readonly NodeId[]): number => others.length >> 1;

const SHAPES: readonly Cut[] = [
  // The node is isolated.
  (net, first) => net.isolate(first),
  // It receives but cannot send.
  (net, first, others) => {
    for (const other of others) net.cut(first, other, true);
  },
  // It sends but cannot receive.
  (net, first, others) => {
    for (const other of others) net.cut(other, first, true);
  },
  // One direction of one link.
  (net, first, others) => net.cut(first, others[0]!, true),
  // One link.
  (net, first, others) => net.cut(first, others[0]!, false),
  // It is the only bridge between two sides.
  (net, first, others) => net.bridge(first, others.slice(0, half(others))),
  // Two sides.
  (net, first, others) =>
    net.partition([[first, ...others.slice(0, half(others))], others.slice(half(others))]),
  // Every node is isolated.
  (net, first, others) => net.partition([first, ...others].map((node) => [node])),
];

export function cutSome(
  net: SimulatedNet,
  first: NodeId,
  others: readonly NodeId[],
  stream: Stream,
): void {
  stream.pick(SHAPES)(net, first, others);
}
