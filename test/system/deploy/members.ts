/** Follows the sections of docs/operate/members.md that change the members. */
import assert from 'node:assert/strict';
import { eventually } from '../harness/repeat.ts';
import { instructions, type Reader } from './reader.ts';

export const ADDED = ['kv4', 'kv5'];

/** Runs what a section says for one machine on another. */
async function followAs(
  { execute }: Reader,
  section: string,
  block: number,
  as: string,
  name: string,
): Promise<void> {
  for (const one of instructions) {
    if (one.section === section && one.block === block && one.machine === as) {
      await execute(one, name);
    }
  }
}

/** The folder of the test machines may be in memory, which is an error for the doctor. */
export async function consult(attempt: () => Promise<string>): Promise<void> {
  await eventually(async () => {
    const said = await attempt().catch((error: Error) => error.message);
    assert.match(said, /^\d+ errors?, \d+ warnings?$/m);
    assert.doesNotMatch(said, /^error +\w+ +(?!FILE_SYSTEM_UNSAFE)\w/m);
  });
}

async function expectVoters({ monitor }: Reader, ids: readonly number[]): Promise<void> {
  await eventually(async () => {
    const { members } = JSON.parse(await monitor('kv member list -o json'));
    assert.deepEqual(
      members.map(({ id, role, state }: Record<string, unknown>) => [id, role, state]),
      ids.map((id) => [id, 'voter', 'active']),
    );
  });
  const last = `kv client kv${ids.at(-1)}:7001 GET k1 STALE`;
  await eventually(async () => assert.equal(await monitor(last), '1\n'));
}

export async function grow(reader: Reader): Promise<void> {
  const { copy, follow } = reader;
  for (const name of ADDED) {
    for (const section of ['Install', 'Firewall']) await followAs(reader, section, 0, 'kv1', name);
  }
  await follow('Add nodes', 0);
  for (const [at, name] of ADDED.entries()) {
    const own = `node-${at + 4}`;
    for (const file of ['ca.crt', `${own}.crt`, `${own}.key`]) copy('monitor', `tls/${file}`, name);
    await followAs(reader, 'Certificates', 1, 'kv1', name);
    await consult(() => follow('Add nodes', 1, name));
  }
  await follow('Add nodes', 2);
  await expectVoters(reader, [1, 2, 3, 4, 5]);
  await consult(() => follow('Check the cluster'));
}

export async function shrink(reader: Reader): Promise<void> {
  const { follow, write } = reader;
  await write();
  await follow('Remove nodes');
  await expectVoters(reader, [1, 2, 3]);
}

export async function replaceMachine(reader: Reader): Promise<void> {
  const { follow, nodes, on, write } = reader;
  await follow('Replace a machine');
  await on('kv3').powerOff();
  nodes[nodes.indexOf('kv3')] = 'kv4';
  await write();
  await expectVoters(reader, [1, 2, 4]);
}
