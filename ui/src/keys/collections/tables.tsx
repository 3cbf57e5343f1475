/** A page of elements, and a stream's groups. */
import type {
  CollectionType,
  ConsumerGroup,
  Element,
  ElementPage,
  ElementWord,
} from '../../../../src/operator/collections/types.ts';
import { count, duration, NONE, size } from '../../format.ts';
import { Empty, Head, Scroll } from '../../parts/basics.tsx';
import { KINDS } from './kinds.ts';
import { shownWord } from './words.ts';

/** A longer element shows its size. */
const LONG_BYTES = 256;

interface TableProps {
  readonly page: ElementPage;
  readonly match: string | null;
  readonly onOpen: (element: Element) => void;
}

export function ElementTable({ page: { type, elements, next }, match, onOpen }: TableProps) {
  const { columns, many } = KINDS[type];
  if (elements.length === 0) {
    const title = match === null ? `No ${many} here` : `No ${many} match${next ? ' so far' : ''}`;
    return (
      <div class="value vacant">
        <Empty title={title}>{next === null ? undefined : 'The next page searches on.'}</Empty>
      </div>
    );
  }
  return (
    <Scroll title="Elements" class="value grid">
      <table class={`elements of-${type}`}>
        <Head columns={columns} />
        <tbody>
          {elements.map((element, at) => (
            <Row key={at} type={type} element={element} onOpen={onOpen} />
          ))}
        </tbody>
      </table>
    </Scroll>
  );
}

function Row(props: { type: CollectionType; element: Element; onOpen: TableProps['onOpen'] }) {
  const { type, element, onOpen } = props;
  const { position, score, words } = element;
  const opening = (word: ElementWord | string) => (
    <button type="button" onClick={() => onOpen(element)}>
      <Word word={word} />
    </button>
  );
  return (
    <tr>
      {(type === 'list' || type === 'zset') && <td class="position">{position ?? NONE}</td>}
      <td>{opening(type === 'stream' ? position! : words[0]!)}</td>
      {type === 'hash' && (
        <td>
          <Word word={words[1]!} ttlMs={element.ttlMs} />
        </td>
      )}
      {type === 'zset' && <td>{score}</td>}
      {type === 'stream' && (
        <td>
          {words.map((word, at) => (
            <span key={at} class={at % 2 === 0 ? 'name' : ''}>
              {shownWord(word)}{' '}
            </span>
          ))}
          {element.wordCount > words.length && '…'}
        </td>
      )}
    </tr>
  );
}

function Word({ word, ttlMs }: { word: ElementWord | string; ttlMs?: number | undefined }) {
  const isText = typeof word === 'string';
  return (
    <span class="word">
      <span>{isText ? word : shownWord(word)}</span>
      {!isText && word.bytes > LONG_BYTES && <span class="tag">{size(word.bytes)}</span>}
      {ttlMs !== undefined && <span class="tag">expires in {duration(ttlMs)}</span>}
    </span>
  );
}

export function GroupTable({ groups }: { groups: readonly ConsumerGroup[] }) {
  if (groups.length === 0) {
    return (
      <div class="value vacant">
        <Empty title="No consumer groups">XGROUP CREATE in the console makes one.</Empty>
      </div>
    );
  }
  return (
    <Scroll title="Groups" class="value grid">
      <table class="elements of-groups">
        <Head columns={['Group', 'Consumers', 'Pending', 'Lag', 'Last delivered']} />
        <tbody>
          {groups.map(({ name, consumers, pending, lag, lastId }, at) => (
            <tr key={at}>
              <td>{shownWord(name)}</td>
              <td>{count(consumers)}</td>
              <td>{count(pending)}</td>
              <td>{count(lag)}</td>
              <td>{lastId}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </Scroll>
  );
}
