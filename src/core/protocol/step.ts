/**
 * The server side of the wire protocol: turns a connection's bytes into request rows.
 *
 * Each connection has its own state, and all share the turn's outbox. The machine sends no replies.
 * The node writes them with writer.ts.
 */
import { NEVER } from '../../base/units.ts';
import type { Core } from '../core.ts';
import { checkProtocol } from './check.ts';
import type { ProtocolOut } from './requests.ts';
import {
  initProtocol,
  type ProtocolConfig,
  type ProtocolEvent,
  type ProtocolState,
} from './state.ts';
import { receive, refusePartialFrame } from './stream.ts';

export const protocol: Core<ProtocolConfig, ProtocolState, ProtocolEvent, ProtocolOut> = {
  init: initProtocol,
  step(state, event, _now, out) {
    if (event.kind === 'received') receive(state, event.bytes, out);
    else refusePartialFrame(state, out);
  },
  deadline: () => NEVER,
  check: checkProtocol,
};
