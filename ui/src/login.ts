/** The token of the page's login. All tabs share it. The password is never stored. */

import { TOKEN_HEADER } from '../../src/operator/status/types.ts';
import type { Me } from '../../src/operator/users/types.ts';
import { SharedValue } from './shared-value.ts';

/** Behind a proxy, several clusters may share an origin. */
const KEY = `apex-kv-login ${location.pathname}`;

/** Who the node takes the page for. `nobody`: it wants a login. Null: not known yet. */
export const me = new SharedValue<Me | 'nobody' | null>(null);

/** A browser may refuse storage. The login then lasts until the next reload. */
function stored(): string | null {
  try {
    return localStorage.getItem(KEY);
  } catch {
    return null;
  }
}

let token = stored();

export const loginHeaders = (): Record<string, string> =>
  token === null ? {} : { [TOKEN_HEADER]: token };

/** It reloads the page, so that nothing of the last user stays on the screen or in memory. */
export function setToken(next: string | null): void {
  token = next;
  try {
    if (next === null) localStorage.removeItem(KEY);
    else localStorage.setItem(KEY, next);
  } catch {
    // A reload would lose the token.
    if (next !== null) return void me.set(null);
  }
  location.reload();
}

/** The node has answered 401 to a request with these headers. */
export function noteRefusal(sent: Record<string, string>): void {
  if ((sent[TOKEN_HEADER] ?? null) !== token) return;
  if (token === null) me.set('nobody');
  else setToken(null);
}

addEventListener('storage', ({ key }) => key === KEY && location.reload());
