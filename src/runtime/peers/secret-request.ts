/** Asks a peer for the secret, on a connection of its own that greets as an inquiry does. */
import type { Failure } from '../../base/errors.ts';
import type { NodeId } from '../../base/units.ts';
import type { NodeTls } from '../tls/node-tls.ts';
import { Attempt } from './attempt.ts';
import type { PeerEndpoint } from './endpoints.ts';
import { inquiryOptions } from './inquiry.ts';
import { requestFrame } from './proof-frame.ts';
import { type SecretRequest, secretNeeded } from './secret.ts';

/** The peer's check of a password may wait behind those of its clients. */
const ANSWER_WITHIN_MS = 20_000;

export type AskForSecret = (
  endpoint: PeerEndpoint,
  isTls: boolean,
  request: SecretRequest,
) => Promise<Uint8Array | Failure>;

export function secretRequestsOf(self: NodeId, tls: NodeTls | null): AskForSecret {
  const options = inquiryOptions(self, tls);
  return (endpoint, isTls, request) =>
    new Promise((resolve) => {
      const attempt = new Attempt({ ...options, endpoint }, isTls ? 'tls' : 'answered-plain', {
        ready: ({ socket }) => socket.write(requestFrame(request)),
        answered: (_, { secret: offer }) => {
          if (offer?.verdict !== 'given') return;
          resolve(offer.token);
          attempt.abandon();
        },
        closed: ({ refusal }) => {
          clearTimeout(timer);
          resolve(refusal ?? secretNeeded('the member has not answered its request'));
        },
      });
      const timer = setTimeout(() => attempt.abandon(), ANSWER_WITHIN_MS).unref();
    });
}
