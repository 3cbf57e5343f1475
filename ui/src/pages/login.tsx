/** The login form, and the sidebar's line about the user. */
import { useEffect, useRef, useState } from 'preact/hooks';
import type { ErrorBody } from '../../../src/operator/status/types.ts';
import type { LoginReply, Me } from '../../../src/operator/users/types.ts';
import { call, callJson, errorBodyOf } from '../api.ts';
import { live } from '../live.ts';
import { loginHeaders, me, setToken } from '../login.ts';
import { Card, Failure, Notice } from '../parts/basics.tsx';
import { linkTo, route } from '../route.ts';

/** Asks the node who the page is. */
export async function refreshMe(): Promise<void> {
  const sent = JSON.stringify(loginHeaders());
  const found = await callJson<Me>('login', { url: live.get().url }).catch(() => null);
  if (found !== null && sent === JSON.stringify(loginHeaders())) me.set(found);
}

async function logIn(form: HTMLFormElement): Promise<void> {
  const body = JSON.stringify(Object.fromEntries(new FormData(form)));
  const request = { method: 'POST', body, url: live.get().url, isLogin: true } as const;
  const { token } = await callJson<LoginReply>('login', request);
  if (route.get().page === 'login') location.replace(linkTo('overview'));
  setToken(token);
}

async function logOut(): Promise<void> {
  await call('login', { method: 'DELETE', url: live.get().url }).catch(() => null);
  setToken(null);
}

export function LoginForm() {
  const [error, setError] = useState<ErrorBody | null>(null);
  const [isBusy, setBusy] = useState(false);
  const first = useRef<HTMLInputElement>(null);
  useEffect(() => first.current?.focus(), []);
  const submit = (event: Event): void => {
    event.preventDefault();
    setBusy(true);
    setError(null);
    logIn(event.currentTarget as HTMLFormElement)
      .catch((failure) => setError(errorBodyOf(failure)))
      .finally(() => setBusy(false));
  };
  return (
    <Card title="Your account" class="login">
      <form class="stack" onSubmit={submit}>
        <label>
          User
          <input
            ref={first}
            name="user"
            autocomplete="username"
            autocapitalize="off"
            spellcheck={false}
            required
          />
        </label>
        <label>
          Password
          <input name="password" type="password" autocomplete="current-password" required />
        </label>
        {!isSecureContext && (
          <Notice tone="warn" title="This connection is not encrypted">
            Others on the network can read the password.
          </Notice>
        )}
        {error !== null && <Failure error={error} />}
        <button type="submit" class="primary" disabled={isBusy}>
          {isBusy ? 'Checking…' : 'Log in'}
        </button>
      </form>
    </Card>
  );
}

/** Nothing in a cluster without users. */
export function Account({ who }: { who: Me }) {
  if (!who.hasUsers) return null;
  return (
    <div class="account">
      <span title={who.user}>{who.proof === 'none' ? 'Anonymous' : who.user}</span>
      {who.proof === 'token' ? (
        <button type="button" onClick={logOut}>
          Log out
        </button>
      ) : (
        <a class="button" href={linkTo('login')}>
          Log in
        </a>
      )}
    </div>
  );
}
