/**
 * Reads what the nodes of a Redis Cluster tell of moving slots.
 *
 * CLUSTER SLOTS, which names the masters to follow, hides two things: a slot whose keys are spread
 * over two masters, and a master that has keys but no slot yet.
 */
import { isIP } from 'node:net';
import { EXIT } from '../../base/exit.ts';
import type { Address } from '../../client/address.ts';
import { type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import { TransferFailure } from '../failure.ts';
import { fieldOf } from './survey.ts';

export const CLUSTER_NODES = ['CLUSTER', 'NODES'];
export const OPEN_SLOTS_UNCHECKED =
  "the source's user may not run CLUSTER NODES, so keys in a slot that is moving can be " +
  'missed. Give the user +cluster|nodes';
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

/** How to ask a node whether it takes part in an atomic migration, which CLUSTER NODES does not show. */
export interface MigrationQuestion {
  readonly words: readonly string[];
  readonly isMigrating: (reply: RespReply) => boolean;
}

/** The first question is for Redis from 8.4 on, and the second for Valkey from 9.0 on. */
export const MIGRATION_QUESTIONS: readonly MigrationQuestion[] = [
  {
    words: ['CLUSTER', 'INFO'],
    isMigrating: (reply) =>
      /^cluster_slot_migration_active_(tasks|trim_running):[1-9]/m.test(textOf(reply) ?? ''),
  },
  {
    words: ['CLUSTER', 'GETSLOTMIGRATIONS'],
    isMigrating: ({ items }) =>
      items.some(
        (job) => !['success', 'failed', 'cancelled'].includes(fieldOf(job, 'state') ?? ''),
      ),
  },
];

/** An atomic migration ends by itself, so an importer waits for it as for an outage. */
export const migrationAt = (server: string): TransferFailure =>
  new TransferFailure(
    EXIT.UNAVAILABLE,
    `slots are moving in the Redis Cluster: ${server} has not finished an atomic migration.`,
  );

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
