/** The twin follows the rules of the reader port. The test plays the core, with empty tables. */
import { expect, test } from 'vitest';
import { NEVER, nodeId } from '../../src/base/units.ts';
import { latin1, latin1Bytes } from '../../src/core/commands/arguments.ts';
import type { NodeEvent, NodePorts } from '../../src/node/contract.ts';
import type { Permit, Terms } from '../../src/ports/reader.ts';
import { calmWorldConfig } from './config.ts';
import { World } from './world.ts';

const NODE = nodeId(1);
const GET = '*2\r\n$3\r\nGET\r\n$2\r\nk1\r\n';
const MISSING = '$-1\r\n';
const TERMS: Terms = {
  readNames: '',
  protocol: 'resp2',
  database: 0,
  flags: 0,
  nodeId: NODE,
  commands: ['get'],
  grants: [{ name: 'k', isPrefix: true, database: -1 }],
  waitMs: 50,
};

function describeEvent(event: NodeEvent): string {
  if (event.kind === 'received') return latin1(event.bytes);
  if (event.kind === 'reads-waiting') return `${event.reads} wait up to ${event.number}`;
  return event.kind === 'reads-returned' ? event.reason : event.kind;
}

function start() {
  const events: string[] = [];
  const ports: NodePorts[] = [];
  let replies = '';
  const world = new World({
    seed: '1',
    config: calmWorldConfig(),
    nodes: [NODE],
    newDriver: (_, given) => {
      ports.push(given);
      const input = (event: NodeEvent) => events.push(describeEvent(event));
      return { input, turn: () => {}, deadline: () => NEVER };
    },
    onFailure: ({ message }) => events.push(message),
    mayDamage: () => false,
  });
  world.startAll();
  const client = world.net.connect(NODE, 'client', {
    connected: () => {},
    received: (bytes) => {
      replies += latin1(bytes);
    },
    closed: () => {},
  });
  /** Returns what the client and the core get within `ms`. */
  const send = (text: string, ms = 5): [string, string[]] => {
    replies = '';
    client.send(latin1Bytes(text));
    world.scheduler.runUntil(world.scheduler.nowUs() + ms * 1_000);
    return [replies, events.splice(0)];
  };
  const process = world.process(NODE);
  const reader = process.reader!;
  const publish = (changes: Partial<Permit>): void => {
    const now = world.clock(NODE).monotonicMs();
    const times = { end: now + 20, wallOffset: world.clock(NODE).wallMs() - now, horizon: 0 };
    reader.publish({
      ...times,
      ticket: 0,
      appliedIndex: 0,
      term: 1,
      isLeader: true,
      tables: [],
      ...changes,
    });
  };
  send('');
  reader.lend(1, 0, TERMS);
  return { process, reader, net: ports[0]!.net, send, publish };
}

test('it answers until it meets anything else, and the rest is the core’s', () => {
  const { send, publish } = start();
  publish({});
  expect(send(`${GET}${GET}PING\r\n${GET}`)).toEqual([MISSING + MISSING, [`PING\r\n${GET}`]]);
  expect(send(GET)).toEqual(['', [GET]]);
});

test('a loan is void unless the core has consumed all input, and ends with its next reply', () => {
  const { reader, net, send } = start();
  send('PING\r\n');
  reader.lend(1, 0, TERMS);
  expect(reader.isLent(1)).toBe(false);
  reader.lend(1, 6, TERMS);
  expect(reader.isLent(1)).toBe(true);
  net.send(1, latin1Bytes('+PONG\r\n'));
  expect(reader.isLent(1)).toBe(false);
});

test('a read asks for a ticket once the gate is open, and runs under no earlier one', () => {
  const { send, publish } = start();
  expect(send(GET)).toEqual(['', []]);
  publish({ end: 0 });
  expect(send('')).toEqual(['', ['1 wait up to 1']]);
  expect(send(GET + GET)).toEqual(['', ['2 wait up to 3']]);
  publish({ end: 0, ticket: 1 });
  expect(send('')).toEqual([MISSING, []]);
  expect(send('', 50)).toEqual(['', ['late', GET + GET]]);
});

test('a key without a grant returns to the core', () => {
  const { send, publish } = start();
  publish({});
  const other = GET.replace('k1', 'x1');
  expect(send(GET + other)).toEqual([MISSING, ['unusual', other]]);
});

test('it answers for a stalled core until the permit ends', () => {
  const { process, send, publish } = start();
  publish({});
  process.stall(null);
  expect(send(GET, 20)[0]).toBe(MISSING);
  expect(send(GET)[0]).toBe('');
});

test('it answers nothing in a pause, and a suspension voids the permit', () => {
  const { process, send, publish } = start();
  publish({});
  process.suspend(null);
  expect(send(GET, 10)).toEqual(['', []]);
  process.resume();
  expect(send('')).toEqual(['', ['1 wait up to 1']]);
});
