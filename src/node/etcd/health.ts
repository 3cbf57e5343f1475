/**
 * gRPC's service Health, and the facts for the HTTP probes (core/protocol/http/probes.ts).
 *
 * 1. These calls need no login, and do not wait for a node that starts.
 * 2. As in etcd, the only service has the empty name, and it stays SERVING when the quorum is lost.
 * 3. A probe's read is a real one, also with users. It shows the caller nothing of the keys.
 */

import { ETCD_ERROR, type EtcdError, GRPC } from '../../core/etcd/errors.ts';
import { KIND, parseRequest, type Range } from '../../core/etcd/requests.ts';
import { etcdSpace } from '../../core/features/etcd/public.ts';
import { type Call, OK } from '../../core/protocol/grpc/call.ts';
import { ENUMERATIONS } from '../../core/protocol/grpc/messages.ts';
import { PROBE } from '../../core/protocol/grpc/methods.ts';
import { decodeMessage, encodeMessage } from '../../core/protocol/grpc/objects.ts';
import { isTied } from '../group.ts';
import { leaderOf } from '../route.ts';
import { hasSpaceAlarm, isLearner } from './cluster.ts';
import { MEMORY_SHARE, refuseAtLimit, streamBytesOf } from './limits.ts';
import { dismissal, obstacleOf } from './readiness.ts';
import { type Done, type EtcdNode, storeOf } from './state.ts';

type Status = (typeof ENUMERATIONS.ServingStatus)[number];

const UNKNOWN_SERVICE = { code: GRPC.NOT_FOUND, text: 'unknown service' };

const statusOf = (node: EtcdNode): Status =>
  !node.connections.outage.isStarting && node.stopping === null && dismissal(node) === null
    ? 'SERVING'
    : 'NOT_SERVING';

const responseOf = (status: Status): Uint8Array =>
  encodeMessage('HealthCheckResponse', { status: ENUMERATIONS.ServingStatus.indexOf(status) });

function respond(call: Call, message: Uint8Array): void {
  call.send(message);
  call.end(OK);
}

export class Health {
  /** The open calls of Watch, and whether each has named the service that exists. */
  readonly watches = new Map<Call, boolean>();
  #bytes = 0;
  /** The status that the calls of Watch were told last. */
  #status: Status = 'UNKNOWN';

  start(node: EtcdNode, call: Call, message: Uint8Array): void {
    this.review(node);
    if (call.method === PROBE) probe(node, call, message);
    else if (call.method.name === 'HealthList') {
      const statuses = [{ key: '', value: responseOf(this.#status) }];
      respond(call, encodeMessage('HealthListResponse', { statuses }));
    } else {
      const service = decodeMessage('HealthCheckRequest', message)?.service;
      if (service === undefined) node.etcd.replies.fail(call, ETCD_ERROR.MALFORMED);
      else if (call.method.name === 'HealthWatch') this.#watch(node, call, service === '');
      else if (service === '') respond(call, responseOf(this.#status));
      else node.etcd.replies.fail(call, UNKNOWN_SERVICE);
    }
  }

  #watch(node: EtcdNode, call: Call, isKnown: boolean): void {
    if (this.#bytes >= MEMORY_SHARE.HEALTH_WATCHES * node.config.watcherBytesMax) {
      node.etcd.replies.fail(call, refuseAtLimit(node, call, 'etcd-streams'));
      return;
    }
    this.watches.set(call, isKnown);
    this.#bytes += streamBytesOf(call);
    call.send(responseOf(isKnown ? this.#status : 'SERVICE_UNKNOWN'));
  }

  forget(call: Call): void {
    if (this.watches.delete(call)) this.#bytes -= streamBytesOf(call);
  }

  /** Tells the watches of a new status. They end when the node stops or leaves. */
  review(node: EtcdNode): void {
    const status = statusOf(node);
    const isNew = status !== this.#status;
    const error = node.stopping === null ? dismissal(node) : ETCD_ERROR.STOPPED;
    this.#status = status;
    if (!isNew && error === null) return;
    for (const [call, isKnown] of this.watches) {
      if (isNew && isKnown) call.send(responseOf(status));
      if (error === null) continue;
      node.etcd.replies.fail(call, error);
      this.forget(call);
    }
  }
}

function probe(node: EtcdNode, call: Call, message: Uint8Array): void {
  const { wantsRead, needsLeader } = decodeMessage('ProbeRequest', message)!;
  const [route] = node.routes;
  const group = route?.replica ?? null;
  const local = obstacleOf(node, false);
  const facts = {
    isFull: local === null && etcdSpace(storeOf(node)).isFull,
    hasSpaceAlarm: local === null && hasSpaceAlarm(node),
    isCorrupt: group !== null && (isTied(group) || group.rebuild?.code === 'STATE_DIVERGED'),
    isLearner: isLearner(node, node.config.id),
    lacksLeader: route === undefined || leaderOf(node, route) === null,
    localError: local?.text ?? '',
  };
  const finish = (error: EtcdError | null): void =>
    respond(call, encodeMessage('ProbeResponse', { ...facts, readError: error?.text ?? '' }));
  const obstacle = needsLeader && facts.lacksLeader ? ETCD_ERROR.NO_LEADER : obstacleOf(node, true);
  if (!wantsRead || obstacle !== null) {
    finish(obstacle);
    return;
  }
  const range = encodeMessage('RangeRequest', { key: Uint8Array.of(0), countOnly: true });
  const request = parseRequest(KIND.RANGE, range) as Range;
  const done: Done = (outcome) => finish('code' in outcome ? outcome : null);
  node.etcd.reads.add({ call, request, done, sendPart: null, job: null }, false);
}
