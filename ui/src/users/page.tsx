/** Who may do what: the users, the commands of the chosen one, and what the nodes have refused. It only reads. */
import type { GrantView, UserList, UserView } from '../../../src/operator/users/types.ts';
import { plural } from '../format.ts';
import { shownKey } from '../keys/names.ts';
import type { PageProps } from '../page-props.ts';
import { Card, Failure, Head, Notice, Pager, Prose, Scroll } from '../parts/basics.tsx';
import { linkWith, replaceQuery } from '../route.ts';
import { useAnswer } from '../use-answer.ts';
import { Commands } from './commands.tsx';
import { RefusalList } from './refusals.tsx';

const EVERY_MS = 3000;
const PAGE_USERS = 20;
const COLUMNS = ['User', 'Login', 'Keys', 'Channels', 'Commands'];
const ACCESS_TEXTS = { read: 'read', write: 'write', 'read-write': 'read and write' };

export function UsersPage({ query }: PageProps) {
  const { body, error } = useAnswer<UserList>('users', EVERY_MS);
  const users = body?.users ?? [];
  const chosen = users.find(({ name }) => name === query.get('user')) ?? users[0];
  const isOpen = users.some((it) => it.name === 'default' && it.isEnabled && it.passwords === null);
  return (
    <>
      {error !== null && <Failure error={error} />}
      {isOpen && (
        <Notice tone="warn" title="Anyone can connect as default">
          <Prose text="Add an admin with `kv user add NAME --admin`, then run `kv user disable default`." />
        </Notice>
      )}
      {body !== null && <Users list={body} chosen={chosen} query={query} />}
      {chosen !== undefined && <Commands name={chosen.name} />}
      {body?.showsRefusals === true && <RefusalList />}
    </>
  );
}

function Users(props: { list: UserList; chosen: UserView | undefined; query: URLSearchParams }) {
  const { list, chosen, query } = props;
  const filter = query.get('name') ?? '';
  const users = list.users.filter(({ name }) => name.toLowerCase().includes(filter.toLowerCase()));
  const lastPage = Math.max(0, Math.ceil(users.length / PAGE_USERS) - 1);
  const first = PAGE_USERS * Math.max(0, Math.min(Number(query.get('page')) || 0, lastPage));
  const turn = (page: number) => replaceQuery({ page: `${page}` });
  const aside = <Pager first={first} size={PAGE_USERS} total={users.length} onPage={turn} />;
  return (
    <Card title="Users and their rights" aside={aside}>
      {(list.users.length > PAGE_USERS || filter !== '') && (
        <input
          type="search"
          class="user-filter"
          aria-label="Find a user"
          placeholder="Find a user"
          value={filter}
          onInput={({ currentTarget }) => replaceQuery({ name: currentTarget.value, page: null })}
        />
      )}
      <Scroll title="Users">
        <table class="figures rights user-list">
          <Head columns={COLUMNS} />
          <tbody>
            {users.slice(first, first + PAGE_USERS).map((user) => (
              <Row key={user.name} user={user} isChosen={user === chosen} />
            ))}
          </tbody>
        </table>
      </Scroll>
      <p class="hint">
        <Prose
          text={
            list.isComplete
              ? 'Change them with `kv user`, or with `ACL SETUSER` in the console.'
              : 'These are your own rights. Only an admin sees the other users, and the refusals.'
          }
        />
      </p>
    </Card>
  );
}

function loginText({ isEnabled, passwords }: UserView): string {
  if (!isEnabled) return 'turned off';
  if (passwords === null) return 'no password needed';
  return passwords === 0 ? 'certificate only' : plural(passwords, 'password');
}

function Row({ user, isChosen }: { user: UserView; isChosen: boolean }) {
  const { name, keys, etcdKeys, channels, commands } = user;
  const keyNote = ({ access, db }: GrantView) =>
    ACCESS_TEXTS[access] + (db === null ? '' : `, db ${db}`);
  return (
    <tr>
      <th scope="row">
        <a href={linkWith({ user: name })} aria-current={isChosen}>
          {name}
        </a>{' '}
        {user.isAdmin && <span class="tag">admin</span>}
      </th>
      <td data-title="Login">{loginText(user)}</td>
      <td data-title="Keys">
        <Grants grants={keys} note={keyNote} />
        <Grants grants={etcdKeys} note={(grant) => `${keyNote(grant)}, etcd`} />
        {user.takesBackups && (
          <div>
            <strong>all keys</strong> <small>read, through the right backup</small>
          </div>
        )}
        {keys.length + etcdKeys.length === 0 && !user.takesBackups && <small>none</small>}
      </td>
      <td data-title="Channels">
        <Grants grants={channels} note={() => ''} />
        {channels.length === 0 && <small>none</small>}
      </td>
      <td data-title="Commands" class="words">
        {commands.map((rule) => (
          <code key={rule}>{rule} </code>
        ))}
      </td>
    </tr>
  );
}

function Grants(props: { grants: readonly GrantView[]; note: (grant: GrantView) => string }) {
  return (
    <>
      {props.grants.map((grant, at) => (
        <div key={at}>
          <code>
            {grant.name === '' && grant.isPrefix ? '' : shownKey(grant.name)}
            {grant.isPrefix && <strong>*</strong>}
          </code>{' '}
          <small>{props.note(grant)}</small>
        </div>
      ))}
    </>
  );
}
