/** ACL LOG of all nodes. */
import type { Refusals, RefusalView } from '../../../src/operator/users/types.ts';
import { clock, count, nodeList, visible } from '../format.ts';
import { shownKey } from '../keys/names.ts';
import { Card, Empty, Failure, Head, Scroll } from '../parts/basics.tsx';
import { useAnswer } from '../use-answer.ts';

const EVERY_MS = 3000;
const COLUMNS = ['Last', 'User', 'Refused', 'Times', 'Client', 'Node'];
const CONTEXTS = { toplevel: '', multi: ' in MULTI', lua: ' in a script' };

export function RefusalList() {
  const { body, error } = useAnswer<Refusals>('cluster/refusals', EVERY_MS);
  const { refusals = [], silent = [] } = body ?? {};
  const aside = silent.length > 0 && <small>no answer from {nodeList(silent)}</small>;
  return (
    <Card title="Refused logins and commands" aside={aside} class="refusals">
      {error !== null && <Failure error={error} />}
      {body !== null && refusals.length === 0 && (
        <Empty title="Nothing was refused">A node keeps its newest refusals until it stops.</Empty>
      )}
      {refusals.length > 0 && (
        <Scroll title="Refusals">
          <table class="figures rights">
            <Head columns={COLUMNS} />
            <tbody>
              {refusals.map((refusal) => (
                <Row key={`${refusal.node}.${refusal.id}`} refusal={refusal} />
              ))}
            </tbody>
          </table>
        </Scroll>
      )}
    </Card>
  );
}

function Row({ refusal }: { refusal: RefusalView }) {
  const { reason, context, object, user, address, node, updatedMs } = refusal;
  return (
    <tr>
      <td>{clock(updatedMs)}</td>
      <th scope="row">{visible(user)}</th>
      <td>
        {reason === 'auth' ? 'login' : `${reason} `}
        {reason !== 'auth' && <code>{shownKey(object)}</code>}
        {CONTEXTS[context]}
      </td>
      <td>{count(refusal.count)}</td>
      <td>{visible(address)}</td>
      <td>{node}</td>
    </tr>
  );
}
