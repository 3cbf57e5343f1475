/** What a user's rules come to: for each group of commands, those that it may run. */
import { useState } from 'preact/hooks';
import type { UserCommands } from '../../../src/operator/users/types.ts';
import { Card, Empty, Failure, Head, Scroll } from '../parts/basics.tsx';
import { useAnswer } from '../use-answer.ts';

const EVERY_MS = 3000;
const NAMED_MAX = 8;

type Group = UserCommands['groups'][number];

const shown = (name: string): string => name.toUpperCase().replace('|', ' ');

export function Commands({ name }: { name: string }) {
  const path = `users/commands?user=${encodeURIComponent(name)}`;
  const { body, error } = useAnswer<UserCommands>(path, EVERY_MS);
  const [filter, setFilter] = useState('');
  const wanted = shown(filter.trim());
  const matches = (command: string): boolean => shown(command).includes(wanted);
  const groups = (body?.groups ?? [])
    .map((it) => ({
      ...it,
      allowed: it.allowed.filter(matches),
      denied: it.denied.filter(matches),
    }))
    .filter(({ allowed, denied }) => allowed.length + denied.length > 0);
  const search = (
    <input
      type="search"
      aria-label="Find a command"
      placeholder="Find a command"
      value={filter}
      onInput={({ currentTarget }) => setFilter(currentTarget.value)}
    />
  );
  return (
    <Card title={`Commands of ${name}`} aside={search} class="user-commands">
      {error !== null && <Failure error={error} />}
      {body !== null && groups.length === 0 && <Empty title="No such command" />}
      {groups.length > 0 && (
        <Scroll title="Commands">
          <table class="figures rights">
            <Head columns={['Group', 'Allowed', 'Denied']} />
            <tbody>
              {groups.map((group) => (
                <Row key={group.name} group={group} namesAll={wanted !== ''} />
              ))}
            </tbody>
          </table>
        </Scroll>
      )}
      <p class="hint">
        An allowed command also needs the rights to its keys and channels. In the console,{' '}
        <code>ACL DRYRUN</code> checks both.
      </p>
    </Card>
  );
}

/** Without `namesAll`, only a short list of exceptions is unfolded. */
function Row({ group: { name, allowed, denied }, namesAll }: { group: Group; namesAll: boolean }) {
  const textOf = (own: readonly string[], others: readonly string[]) => {
    if (own.length === 0) return <small>none</small>;
    const names = <code>{own.map(shown).join(', ')}</code>;
    if (namesAll || own.length <= Math.min(others.length, NAMED_MAX)) return names;
    return (
      <details>
        <summary>{others.length === 0 ? `all ${own.length}` : own.length}</summary>
        {names}
      </details>
    );
  };
  return (
    <tr>
      <th scope="row">{name}</th>
      <td>{textOf(allowed, denied)}</td>
      <td class={denied.length > 0 ? 'denied' : ''}>{textOf(denied, allowed)}</td>
    </tr>
  );
}
