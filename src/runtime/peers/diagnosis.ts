/** Names mistakes in `--id`, `--port`, `--listen` and `--peers` from what the links have learned. */

import type { NodeId } from '../../base/units.ts';
import { type Address, addressText, isLoopback } from '../../client/address.ts';
import type { GreetingAnswer, Instance } from './greeting-answer.ts';
import type { PeerLink } from './link.ts';

export interface PeerView {
  readonly self: Instance;
  /** Where this node accepts peers. */
  readonly listening: Address;
  /** This node's entry in its own `--peers`; null: it has none. */
  readonly listed: Address | null;
  /** No peer has connected since the start, though they have had the time. */
  readonly isNeverCalled: boolean;
  readonly awaited: readonly NodeId[];
  readonly links: readonly Link[];
  /** The members come from their record. A peer that does not list this node is about to get it. */
  readonly isRecorded?: boolean;
  /** The links to `--join`, while this node is not a member. */
  readonly seeds?: readonly Link[];
}

type Link = Pick<PeerLink, 'endpoint' | 'answer' | 'isUnreachable' | 'remoteAddress' | 'refusal'>;

export interface PeerDiagnosis {
  /** Each gives a cause and what to do. */
  readonly problems: readonly string[];
  /** The peers that answer, if none of them lists this node; otherwise empty. */
  readonly unknownTo: readonly NodeId[];
  /** The peers that may run, but were never connected in both directions (first-contact.ts). */
  readonly awaited: readonly NodeId[];
}

export const NO_PROBLEMS: PeerDiagnosis = { problems: [], unknownTo: [], awaited: [] };

const LISTEN_REMEDY = 'start it with --listen and an address that its peers reach, or 0.0.0.0';

export function diagnosePeers(view: PeerView): PeerDiagnosis {
  const answers = view.links.flatMap(({ answer, endpoint }) =>
    answer?.from.node === endpoint.id ? [answer] : [],
  );
  const complaints = answers.filter(({ address }) => address !== null || !view.isRecorded);
  const found = [
    ...view.links.map((link) => outgoingProblem(view, link)),
    ...complaints.map((answer) => incomingProblem(view, answer)),
    answers.length === 0 && view.isNeverCalled ? localProblem(view) : null,
    ...(view.seeds ?? []).map((seed) => seedProblem(view, seed)),
  ];
  const isUnknown = answers.every(({ address }) => address === null);
  return {
    problems: [...new Set(found.filter((problem) => problem !== null))],
    unknownTo: isUnknown ? answers.map(({ from }) => from.node) : [],
    awaited: view.awaited,
  };
}

function seedProblem(view: PeerView, { endpoint, refusal, answer, remoteAddress }: Link) {
  const seed = `--join ${addressText(endpoint)}`;
  if (refusal?.code === 'PEER_SECRET_NEEDED') return `${refusal.code}: ${refusal.detail}`;
  if (refusal !== null) return `${refusal.code}: ${seed}: ${refusal.detail}`;
  if (answer !== null) return answer.address === null ? null : incomingProblem(view, answer);
  const isAbsent = remoteAddress === null && view.isNeverCalled;
  return isAbsent ? `no node answers at ${seed}; name the port where a member takes peers` : null;
}

/** What is wrong with the address that this node has for a peer. */
function outgoingProblem({ self, links }: PeerView, link: Link): string | null {
  const { id } = link.endpoint;
  const address = addressText(link.endpoint);
  // Its text names the peer if that matters. Otherwise all links report the same problem.
  if (link.refusal?.code === 'PEER_SECRET_NEEDED')
    return `${link.refusal.code}: ${link.refusal.detail}`;
  if (link.refusal !== null) {
    return `${link.refusal.code}: the link to node ${id} at ${address}: ${link.refusal.detail}`;
  }
  if (link.isUnreachable) {
    return (
      `node ${id} is running but cannot be reached at ${address}; ` +
      'check its --port and --listen, --peers here, and firewalls'
    );
  }
  if (link.answer === null || link.answer.from.node === id) return null;
  const { node, nonce } = link.answer.from;
  const listed = `--peers has node ${id} at ${address}`;
  if (nonce === self.nonce) {
    return `${listed}, but that is this node, with id ${node}; correct --id, --port or --peers`;
  }
  const known = [self, ...links.map(({ answer }) => answer?.from)];
  const isTwice = known.some((other) => other?.node === node && other.nonce !== nonce);
  const problem = `${listed}, but node ${node} answers there; correct its --id, or --peers here`;
  return isTwice ? `two nodes have id ${node}: ${problem}` : problem;
}

/** What is wrong with the address that a peer has for this node. */
function incomingProblem({ self, listening }: PeerView, answer: GreetingAnswer): string | null {
  const { from, address, reached, isUnreachable } = answer;
  if (address === null) {
    return `node ${from.node} has no node ${self.node} in its --peers; correct that list, or --id here`;
  }
  const isAnother = reached !== null && reached.nonce !== self.nonce;
  if (isAnother && reached.node === self.node) {
    return `two nodes have id ${self.node}: this one and the one at ${address}; correct --id on one`;
  }
  if (!isAnother && !isUnreachable) return null;
  const here = `it listens on ${addressText(listening)}`;
  return `peers cannot reach this node at ${address}: ${here}; ${remedyFor(listening, address)}`;
}

function remedyFor({ host, port }: Address, address: string): string {
  if (!address.endsWith(`:${port}`)) return 'correct --port (or --peer-port), or their --peers';
  const isHidden = isLoopback(host) && address !== addressText({ host, port });
  return isHidden ? LISTEN_REMEDY : 'check --listen, their --peers, and firewalls';
}

/** What this node's own flags suggest when no peer answers: all are cut off, or are older. */
function localProblem({ listening, listed, links }: PeerView): string | null {
  if (links.length === 0 || links.some(({ refusal }) => refusal !== null)) return null;
  const alone = `no peer has connected to this node, which listens on ${addressText(listening)}`;
  if (listed !== null && listed.port !== listening.port) {
    return `${alone} while --peers has it at ${addressText(listed)}; correct --port or --peers`;
  }
  const isRemote = (link: Link): boolean => !isLoopback(link.remoteAddress ?? link.endpoint.host);
  return isLoopback(listening.host) && links.some(isRemote) ? `${alone}; ${LISTEN_REMEDY}` : null;
}
