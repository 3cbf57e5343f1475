/** /api/v1/audit reads the audit trail, and /api/v1/delete-matching deletes by pattern. */
import { readTrail } from '../../client/trail.ts';
import { RECORDS_MAX } from '../../core/access/audit-record.ts';
import { isKind, KINDS } from '../../core/commands/audit.ts';
import { clientAddressOf } from '../../core/roster/record.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { NodeFacts } from '../../runtime/node-facts.ts';
import { json, malformed } from '../http/answer.ts';
import type { Caller } from '../http/callers.ts';
import type { LocalConnectors } from '../http/connectors.ts';
import type { Exchange, Route } from '../http/route.ts';
import type { Keys } from '../keys/keys.ts';
import { Deletions } from './deletion.ts';
import type { TrailWriter } from './trail.ts';

const COUNT_DEFAULT = 100;
const COUNT_MAX = KINDS.length * RECORDS_MAX;
/** An undo command names this many nodes at most. */
const NODES_MAX = 3;

interface Parts {
  readonly node: NodeFacts<'roster' | 'groups'>;
  readonly clock: Clock;
  readonly keys: Keys;
  readonly connectors: LocalConnectors;
  readonly trail: TrailWriter;
}

export function auditRoutes(parts: Parts): Route[] {
  const { node, keys, trail, clock } = parts;
  const deletions = new Deletions(node, trail, clock);
  const remove = keys.inDatabase((exchange, db) => deletions.step(exchange, db));
  const read: Route['answer'] = (exchange, caller) =>
    keys.guarded(() => listTrail(parts, exchange, caller!));
  return [
    { path: '/api/v1/audit', methods: ['GET', 'HEAD'], needs: 'keys', answer: read },
    { path: '/api/v1/delete-matching', methods: ['POST'], needs: 'keys', answer: remove },
  ];
}

async function listTrail({ node, connectors }: Parts, { query }: Exchange, caller: Caller) {
  const kind = query.get('kind') || null;
  const count = Number(query.get('count') ?? COUNT_DEFAULT);
  if (kind !== null && !isKind(kind)) return malformed(`kind is one of ${KINDS.join(', ')}`);
  if (!Number.isInteger(count) || count < 1 || count > COUNT_MAX) {
    return malformed(`count is a number from 1 to ${COUNT_MAX}`);
  }
  const nodes = [...node.roster.addresses.values()].slice(0, NODES_MAX).map(clientAddressOf);
  const login = caller.proof === 'none' ? [] : ['--user', caller.user.name];
  const flags = ['--nodes', nodes.join(','), ...login];
  return json(200, await readTrail(connectors.of(caller).client, { count, kind, flags }));
}
