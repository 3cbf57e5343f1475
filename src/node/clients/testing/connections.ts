/** A table of connections without a node: its net does nothing, and its server has no state. */
import { NO_SERVER } from '../../../core/protocol/resp/server.ts';
import type { NetPort } from '../../../ports/net.ts';
import { Connections } from '../connection-table.ts';
import { NO_ACCESS } from '../logins.ts';

type Options = ConstructorParameters<typeof Connections>[0];

export const SILENT_NET: NetPort = {
  keepsBytes: true,
  sendPeer() {},
  sendGossip() {},
  send() {},
  unsentBytes: () => 0,
  askUnacknowledged() {},
  pause() {},
  resume() {},
  close() {},
};

export const LOCAL: Options['local'] = {
  ...NO_SERVER,
  server: 'test',
  metrics: () => ({ opsGet: 0, opsPut: 0, p99GetMicros: 0, p99PutMicros: 0 }),
  addressOf: () => null,
  ring: () => ({}),
};

export function newConnections(limits: Options['limits'], net: Partial<NetPort>): Connections {
  const local = { ...LOCAL, offeredLevel: () => 4 };
  const ports = { net: { ...SILENT_NET, ...net }, access: NO_ACCESS, local };
  return new Connections({ nodeId: 1, ...ports, limits, turnWorkMax: 1_000, estimate: () => 1 });
}
