/** What an episode acts on, and how it sends commands. */
import type { NodeId } from '../../src/base/units.ts';
import type { Scenario } from '../scenarios/scenario.ts';
import type { ClientConnection } from '../world/net-clients.ts';
import type { Stream } from '../world/streams.ts';
import { pipeline } from './detours.ts';

/** A node takes MEMBER commands only from its own host. */
const OPERATOR = '127.0.0.1:1';

export interface Stage {
  readonly scenario: Scenario;
  readonly stream: Stream;
  readonly leader: NodeId;
  /** Another node than the leader, if the cluster has one. */
  readonly follower: NodeId;
  /** One of the two. */
  readonly victim: NodeId;
}

/** Sends the commands on a new connection, and ignores the replies. */
export function connect(scenario: Scenario, node: NodeId, ...lines: string[]): ClientConnection {
  const connection = scenario.world.net.connect(node, OPERATOR, {
    connected: () => connection.send(pipeline(...lines)),
  });
  return connection;
}

/** The same for one command, after which `ms` pass and the connection is closed. */
export function send(scenario: Scenario, node: NodeId, line: string, ms = 40): void {
  const connection = connect(scenario, node, line);
  scenario.pass(ms);
  connection.close(false);
}

/**
 * Sets the user of the detours, who may read one key. It may send only `reads`.
 * The reference store needs those in alphabetical order.
 */
export function setNarrowUser(scenario: Scenario, node: NodeId, reads: string): void {
  send(scenario, node, `ACL SETUSER narrow reset on >secret ~brief -@all ${reads} +ping`);
}
