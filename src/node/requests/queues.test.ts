import { expect, test } from 'vitest';
import { NEVER } from '../../base/units.ts';
import type { Requester } from '../clients/requester.ts';
import { type CommonView, Counters } from '../common.ts';
import { execute } from '../forwarding/to-leader.ts';
import type { ExecuteView } from '../forwarding/view.ts';
import { type RoutedRequest, requestOf } from '../group-state/batch.ts';
import type { Route } from '../route.ts';
import { enqueue, park, parkFirst, refuseWaiting, resumeQueues } from './queues.ts';

/** A request is named by its connection and its slot, such as "1.0". */
function setup() {
  const config = { parkedMax: 3, waitingBytesMax: 1000 };
  const node = { now: 10, config, counters: new Counters() } as CommonView;
  const routing = { queues: new Map(), parkedCount: 0, parkedBytes: 0, lostQuorum: null };
  const route = { id: 1, replica: null, heard: null, routing } as Route;
  const [sent, refused]: [string[], string[]] = [[], []];
  const send = ({ requester, slot }: RoutedRequest): void =>
    void sent.push(`${requester.id}.${slot}`);
  const request = (id: number, slot: number): RoutedRequest => {
    const refuse = (_: number, code: string) => void refused.push(`${id}.${slot} ${code}`);
    const requester = { kind: 'client', id, isOpen: () => true, refuse } as unknown as Requester;
    return requestOf(requester, slot, new Uint8Array(8));
  };
  /** Returns the function that ends the wait. */
  const wait = (waiting: RoutedRequest, side: string | null = null, resume = send) => {
    let endsAt: number = NEVER;
    const reasons = [{ name: 'test', letsOthersPass: false, endsAt: () => endsAt }];
    enqueue(node, route, waiting, { reasons, resume, side });
    return () => {
      endsAt = 0;
    };
  };
  const resume = (isLed = true): string[] => {
    resumeQueues(node, route, isLed, send);
    return sent.splice(0);
  };
  return { node, route, refused, request, wait, resume };
}

test('a request leaves after the earlier ones of its connection, and holds up no other connection', () => {
  const { request, wait, resume } = setup();
  const endFirst = wait(request(1, 0));
  wait(request(1, 1))();
  wait(request(2, 0))();
  expect(resume()).toEqual(['2.0']);
  endFirst();
  expect(resume()).toEqual(['1.0', '1.1']);
});

test('a side queue does not wait for the leader', () => {
  const { node, route, request, wait, resume } = setup();
  park(node, route, request(1, 0));
  wait(request(1, 1), 'stale')();
  expect(resume(false)).toEqual(['1.1']);
  expect(resume(true)).toEqual(['1.0']);
  expect(route.routing).toMatchObject({ queues: new Map(), parkedCount: 0, parkedBytes: 0 });
});

test('when the head finds no leader, all behind it are parked, within the limit', () => {
  const { node, route, refused, request, wait, resume } = setup();
  wait(request(1, 0), null, (head) => park(node, route, head))();
  for (const slot of [1, 2, 3]) wait(request(1, slot))();
  expect(resume(false)).toEqual([]);
  expect(refused.splice(0)).toEqual(['1.3 OVERLOADED']);
  refuseWaiting(node, route, { code: 'NO_LEADER', detail: null }, (it) => it.parkedAt !== null);
  expect(refused).toEqual(['1.0 NO_LEADER', '1.1 NO_LEADER', '1.2 NO_LEADER']);
});

test('a request that is sent again goes ahead of a later one that waits', () => {
  const { node, route, request, wait, resume } = setup();
  wait(request(1, 1))();
  parkFirst(node, route, [{ request: request(1, 0), since: node.now }]);
  expect(resume()).toEqual(['1.0', '1.1']);
});

test('a part of a split request that is only behind another wait neither times out nor overflows', () => {
  const { node, route, refused, request, wait, resume } = setup();
  const end = wait(request(1, 0));
  for (const slot of [1, 2, 3, 4]) execute(node as ExecuteView, route, request(1, slot));
  refuseWaiting(node, route, { code: 'NO_LEADER', detail: null }, (it) => it.parkedAt !== null);
  expect(refused).toEqual([]);
  end();
  expect(resume()).toEqual(['1.0', '1.1', '1.2', '1.3', '1.4']);
});
