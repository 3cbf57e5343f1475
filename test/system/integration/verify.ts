/** After a scenario: every node must answer, have all acknowledged writes and the same state. */

import { type Cluster, until } from '../harness/cluster.ts';
import { Connection } from '../harness/connection.ts';
import { demand } from '../harness/verdict.ts';
import type { Ledger } from './ledger.ts';
import type { Recorder } from './recorder.ts';
import { getOf, record, viewOf } from './requests.ts';

const AT_ONCE = 250;
const TRIES_MAX = 5;
const ANSWER_WITHIN_MS = 10_000;
const AGREE_WITHIN_MS = 15_000;
const COMPLAINTS_MAX = 5;

export interface Written {
  readonly recorder: Recorder;
  readonly ledger: Ledger;
  /** Keys in addition to the ledger's. */
  readonly keys: readonly string[];
}

export async function verify(cluster: Cluster, written: Written): Promise<void> {
  await cluster.untilReady();
  const { ledger, keys } = written;
  const wanted = [...ledger.keys, ...keys];
  const complaints: string[] = [];
  for (const id of cluster.ids) {
    const found = await readAll(cluster, id, { ...written, keys: wanted });
    for (const key of ledger.keys) {
      const complaint = ledger.complain(key, found.get(key) ?? null);
      if (complaint !== null) complaints.push(`at node ${id} ${complaint}`);
    }
  }
  demand(complaints.length === 0, complaints.slice(0, COMPLAINTS_MAX).join('; '));
  await untilAgreed(cluster);
}

/** Reads all keys linearizably on one node. Fails if a read stays unanswered. */
export async function readAll(
  cluster: Cluster,
  id: number,
  { recorder, keys }: Omit<Written, 'ledger'>,
): Promise<Map<string, string | null>> {
  const found = new Map<string, string | null>();
  for (let tries = 0; tries < TRIES_MAX && found.size < keys.length; tries++) {
    const connection = await Connection.open(cluster.address(id), ANSWER_WITHIN_MS);
    demand(typeof connection !== 'string', `node ${id} cannot be reached: ${connection}`);
    const read = async (key: string): Promise<void> => {
      const action = getOf(key);
      const asked = recorder.call(`verify-${id}`, key, action.call);
      const answer = record(recorder, asked, await connection.request(viewOf(action)));
      if (answer.fate === 'answered') found.set(key, answer.result);
    };
    const left = keys.filter((key) => !found.has(key));
    for (let at = 0; at < left.length && connection.isOpen; at += AT_ONCE) {
      await Promise.all(left.slice(at, at + AT_ONCE).map(read));
    }
    connection.close();
  }
  demand(found.size === keys.length, `node ${id} does not answer reads`);
  return found;
}

/** Waits until each group's replicas have applied the same index. Equal indices must have equal hashes. */
export async function untilAgreed(cluster: Cluster): Promise<void> {
  const hashes = new Map<string, string>();
  await until('all nodes have applied the same index', AGREE_WITHIN_MS, async () => {
    const healths = await cluster.healthOf(cluster.ids);
    if (healths.some((health) => health?.groups[0] === undefined)) return false;
    const replicas = healths.flatMap((health) => health!.groups);
    const places = new Set<string>();
    for (const { group, appliedIndex, stateHash } of replicas) {
      const place = `index ${appliedIndex} of group ${group}`;
      demand((hashes.get(place) ?? stateHash) === stateHash, `state hashes differ at ${place}`);
      hashes.set(place, stateHash);
      places.add(place);
    }
    return places.size === new Set(replicas.map(({ group }) => group)).size;
  });
}
