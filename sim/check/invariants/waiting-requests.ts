/** The requests in a group's queues (src/node/requests/queues.ts), for checks and scenarios. */

import type { Route, Waiting } from '../../../src/node/route.ts';

export const waitingIn = ({ routing }: Pick<Route, 'routing'>): Waiting[] =>
  [...routing.queues.values()].flat();

/** The requests that wait for the group's leader. */
export const parkedIn = (route: Pick<Route, 'routing'>): Waiting[] =>
  waitingIn(route).filter(({ parkedAt }) => parkedAt !== null);
