/**
 * Asks which node answers at an address, and to which cluster it belongs.
 *
 * An inquiry greets as an express link does, reads one answer and hangs up. Such a connection brings
 * no gossip key and counts as no sign of life, so it disturbs no link that the other node has.
 */
import { NOBODY, type NodeId } from '../../base/units.ts';
import type { Address } from '../../client/address.ts';
import type { NodeTls } from '../tls/node-tls.ts';
import { TlsSockets } from '../tls/sockets.ts';
import { Attempt, type AttemptOptions } from './attempt.ts';
import { plainDial } from './dial.ts';
import { peerGreeting } from './greeting.ts';
import type { GreetingAnswer } from './greeting-answer.ts';
import { NameLookup } from './name-lookup.ts';

/** `address` has the peer port. Returns null if no node answers in time, or one side refuses the other. */
export type Inquire = (address: Address) => Promise<GreetingAnswer | null>;

export function inquiryOptions(
  self: NodeId,
  tls: NodeTls | null,
): Omit<AttemptOptions, 'endpoint'> {
  const dial = plainDial(new NameLookup().lookup, tls && new TlsSockets(tls));
  return { greeting: peerGreeting(self, true), dial, tls, proving: null, stretch: (ms) => ms };
}

export function inquiriesOf(self: NodeId, tls: NodeTls | null): Inquire {
  const options = inquiryOptions(self, tls);
  const inquire = (address: Address, isTls: boolean): ReturnType<Inquire> =>
    new Promise((resolve) => {
      const endpoint = { ...address, id: NOBODY, gossipPort: 0 };
      new Attempt({ ...options, endpoint }, isTls ? 'tls' : 'answered-plain', {
        ready: () => {},
        answered: (attempt, answer) => {
          resolve(answer);
          attempt.abandon();
        },
        closed: ({ refusal }) => {
          const mayUpgrade = refusal?.code === 'TLS_REQUIRED' && tls !== null && !isTls;
          resolve(mayUpgrade ? inquire(address, true) : null);
        },
      });
    });
  return (address) => inquire(address, tls?.isRequiredOfPeers ?? false);
}
