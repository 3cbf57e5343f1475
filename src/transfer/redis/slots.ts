/**
 * Reads CLUSTER NODES of a Redis Cluster.
 *
 * CLUSTER SLOTS, which names the masters to follow, hides two things: a slot whose keys are spread
 * over two masters, and a master that has keys but no slot yet.
 */
import { isIP } from 'node:net';
import { EXIT } from '../../base/exit.ts';
import type { Address } from '../../client/address.ts';
import { type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import { TransferFailure } from '../failure.ts';

export const CLUSTER_NODES = ['CLUSTER', 'NODES'];
export const OPEN_SLOTS_UNCHECKED =
  "warning: the source's user may not run CLUSTER NODES, so keys in a slot that is moving can be " +
  'missed. Give the user +cluster|nodes, or run `redis-cli --cluster check` before the cut-over.';
const WORDS_BEFORE_SLOTS = 8;
const UNREACHABLE_FLAGS = ['fail', 'noaddr', 'handshake'];

export class SlotsMoving extends TransferFailure {
  constructor(cause: string) {
    const remedy = 'Finish the resharding, or run `redis-cli --cluster fix`. Then start again.';
    super(EXIT.ERROR, `slots are moving in the Redis Cluster: ${cause}. ${remedy}`);
  }
}

/** A node lists only its own open slots, so every master must be asked. */
export function demandNoOpenSlot(server: string, nodes: RespReply): void {
  const [, slot, arrow] = /\[(\d+)-([<>])-/.exec(textOf(nodes) ?? '') ?? [];
  if (slot === undefined) return;
  throw new SlotsMoving(`${server} is ${arrow === '<' ? 'importing' : 'migrating'} slot ${slot}`);
}

export interface ListedMaster {
  readonly id: string;
  readonly address: Address;
  /** Whether this master is the node that was asked. */
  readonly isSelf: boolean;
  readonly hasSlots: boolean;
}

/** The masters that the node at `asked` knows, apart from those that the cluster has given up. */
export function mastersIn(nodes: RespReply, asked: Address): ListedMaster[] {
  return (textOf(nodes) ?? '').split('\n').flatMap((line) => {
    const words = line.trim().split(' ');
    const [id, endpoint = '', flagList = ''] = words;
    const flags = flagList.split(',');
    if (!flags.includes('master') || UNREACHABLE_FLAGS.some((it) => flags.includes(it))) return [];
    const [, ip, port, name] = /^([^@]*):(\d+)@\d+(?:,([^,]*))?/.exec(endpoint) ?? [];
    // Where clients use host names, the certificates have those names.
    const host = (isIP(asked.host) === 0 && name) || ip || asked.host;
    const [isSelf, hasSlots] = [flags.includes('myself'), words.length > WORDS_BEFORE_SLOTS];
    return [{ id: id!, address: { host, port: Number(port) }, isSelf, hasSlots }];
  });
}
