/** The latest changes of the chosen prefix. */
import { printable } from '../../../src/terminal/quoting.ts';
import { clock, plural } from '../format.ts';
import { Card, Failure, Head, Scroll } from '../parts/basics.tsx';
import { linkWith } from '../route.ts';
import { type ChangeRow, type Listener, useChanges } from './changes.ts';
import { typeName } from './collections/kinds.ts';
import { shownKey } from './names.ts';

const VALUE_CHARACTERS_MAX = 200;

function valueText({ type = '', value, valueBase64 }: ChangeRow): string {
  if (value !== undefined) {
    const start = printable(new TextEncoder().encode(value.slice(0, VALUE_CHARACTERS_MAX)));
    return value.length > VALUE_CHARACTERS_MAX ? `${start}…` : start;
  }
  if (valueBase64 !== undefined) return '(bytes)';
  return type === 'string' ? '(over 4 KiB)' : type && `(${typeName(type)})`;
}

export function Feed(props: { db: number; prefix: string; listener: Listener }) {
  const { state, rows, count, hasGap, error } = useChanges(props.db, props.prefix, props.listener);
  if (error !== null) return <Failure error={error} />;
  const gap = hasGap ? '; some came too fast and are missing' : '';
  const status = state === 'live' ? `Watching: ${plural(count, 'change')}${gap}` : 'Connecting…';
  return (
    <Card title="Changes" class="feed" aside={<small>{status}</small>}>
      <Scroll title="Latest changes">
        <table class="figures">
          <Head columns={['Seen', 'Revision', 'Event', 'Key', 'Value']} />
          <tbody>
            {rows.map((row) => (
              <tr key={row.number}>
                <td>{clock(row.seenAt)}</td>
                <td>{row.revision}</td>
                <td>{row.kind}</td>
                <td class="mono">
                  {row.kind === 'flush' ? (
                    'all keys'
                  ) : (
                    <a href={linkWith({ key: row.key, new: null })}>{shownKey(row.key)}</a>
                  )}
                </td>
                <td class="mono">{valueText(row)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </Scroll>
    </Card>
  );
}
