/** The connections of all nodes. */
import { useState } from 'preact/hooks';
import { ACTIVITY_MAX, type NodeActivity } from '../../../src/operator/activity/types.ts';
import { compact, count, duration, NONE, plural, size, visible } from '../format.ts';
import { shownKey } from '../keys/names.ts';
import { Card, Empty, Head, Scroll } from '../parts/basics.tsx';

const ROWS_MAX = 100;
// biome-ignore format: a table
const COLUMNS = ['Client', 'Requests', 'Last command', 'Idle', 'Age', 'Unsent', 'User', 'Db', 'Node', 'Id'];

export function Clients({ nodes }: { nodes: readonly NodeActivity[] }) {
  const [search, setSearch] = useState('');
  const wanted = search.trim().toLowerCase();
  const total = nodes.reduce((sum, { connections }) => sum + connections, 0);
  const all = nodes.flatMap(({ node, clients }) =>
    clients.map((client) => {
      const [name, library] = [client.name, client.library].map((it) => it && shownKey(it));
      return { ...client, node, name, library };
    }),
  );
  const rows = all
    .filter((it) =>
      `${it.name} ${it.library} ${it.address} ${it.user} ${it.command}`
        .toLowerCase()
        .includes(wanted),
    )
    .sort((left, right) => right.requests - left.requests)
    .slice(0, ROWS_MAX);
  const shown = rows.length < total ? `${count(rows.length)} of ` : '';
  const aside = (
    <div class="toolbar">
      <small>{shown + plural(total, 'connection')}</small>
      <input
        type="search"
        aria-label="Search the clients"
        placeholder="Name, address or user"
        value={search}
        onInput={({ currentTarget }) => setSearch(currentTarget.value)}
      />
    </div>
  );
  return (
    <Card title="Clients" aside={aside}>
      {rows.length === 0 ? (
        <Empty title={total === 0 ? 'No client is connected' : 'No client matches'} />
      ) : (
        <Scroll title="Table of clients" class="long">
          <table class="figures">
            <Head columns={COLUMNS} />
            <tbody>
              {rows.map((row) => (
                <tr key={`${row.node} ${row.id}`}>
                  <td class="mono">
                    {row.name && <b>{row.name} </b>}
                    {row.address} {row.library && <span class="tag">{row.library}</span>}
                  </td>
                  <td>{compact(row.requests)}</td>
                  <td class="mono">{row.command.toUpperCase().replace('|', ' ') || NONE}</td>
                  <td>{duration(row.idleMs)}</td>
                  <td>{duration(row.ageMs)}</td>
                  <td>{row.unsentBytes === 0 ? NONE : size(row.unsentBytes)}</td>
                  <td>{visible(row.user) || NONE}</td>
                  <td>{row.db}</td>
                  <td>{row.node}</td>
                  <td>{row.id}</td>
                </tr>
              ))}
            </tbody>
          </table>
        </Scroll>
      )}
      {all.length < total && (
        <p class="hint">
          Each node sends the {ACTIVITY_MAX.CLIENTS} that were active last. <code>CLIENT LIST</code>{' '}
          has all.
        </p>
      )}
    </Card>
  );
}
