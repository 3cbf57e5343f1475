/** The prefixes and the largest keys, as `kv memory` lists them. */
import { typesOf } from '../../../src/operator/usage/sums.ts';
import { percentText, rowsOf, type Survey } from '../../../src/operator/usage/survey.ts';
import type { Measure } from '../../../src/operator/usage/types.ts';
import { compact, size } from '../format.ts';
import { kindOf, typeName } from '../keys/collections/kinds.ts';
import { KeyLink } from '../keys/key-link.tsx';
import { shownKey } from '../keys/names.ts';
import { Card, Head, Scroll } from '../parts/basics.tsx';
import { linkTo } from '../route.ts';
import { colourOf, zoomLink } from './treemap.tsx';

const TITLES = { bytes: 'Size', memoryBytes: 'In memory' };

/** The measure of the ranking comes first, so that a phone shows it without scrolling. */
const measuresBy = (by: Measure): Measure[] => [by, by === 'bytes' ? 'memoryBytes' : 'bytes'];

export function Prefixes({ survey: { by, trees, total } }: { survey: Survey }) {
  const measures = measuresBy(by);
  return (
    <Card title="Prefixes">
      <Scroll title="Table of prefixes" class="long">
        <table class="figures named">
          <Head
            columns={['Prefix', ...measures.map((it) => TITLES[it]), 'Keys', 'No expiry', 'Types']}
          />
          <tbody>
            {rowsOf(trees).map(([branch, depth]) => {
              const { db, prefix, bytes } = branch;
              const own = prefix === '' ? '' : shownKey(prefix);
              const name = depth === 0 ? `database ${db} ${own}`.trimEnd() : own;
              const types = typesOf(branch);
              const mix = types
                .map(([type, own]) => `${typeName(type)} ${percentText(own, bytes)}`)
                .join(', ');
              return (
                <tr key={`${db} ${prefix}`}>
                  <th scope="row" class="mono" style={{ paddingLeft: `${12 * depth}px` }}>
                    <a href={zoomLink(branch)} title={name}>
                      {name}
                    </a>
                  </th>
                  {measures.map((it) => (
                    <td key={it}>
                      {size(branch[it])}{' '}
                      <small class="share">{percentText(branch[it], total[it])}</small>
                    </td>
                  ))}
                  <td>
                    <a href={linkTo('keys', { db: `${db}`, prefix })} title="List these keys">
                      {compact(branch.keys)}
                    </a>
                  </td>
                  <td>{percentText(branch.lastingBytes, bytes)}</td>
                  <td>
                    <span class="mix" role="img" aria-label={mix} title={mix}>
                      {types.map(([type, own]) => (
                        <i key={type} class={colourOf(type)} style={{ flexGrow: own }} />
                      ))}
                    </span>
                  </td>
                </tr>
              );
            })}
          </tbody>
        </table>
      </Scroll>
    </Card>
  );
}

export function LargestKeys({ survey: { by, largest, covered } }: { survey: Survey }) {
  return (
    <Card title="Largest keys" aside={covered < 1 && <small>of those that were read</small>}>
      <Scroll title="Table of the largest keys" class="long">
        <table class="figures named">
          <Head columns={['Key', TITLES[by], 'Type', 'Expires']} />
          <tbody>
            {largest.map((key, at) => (
              <tr key={at}>
                <th scope="row" class="mono">
                  <KeyLink to={key} />
                </th>
                <td>{size(key[by])}</td>
                <td>{kindOf(key.type).title}</td>
                <td>{key.isLasting ? 'no' : 'yes'}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </Scroll>
    </Card>
  );
}

export function SearchIndexes({ survey: { indexes } }: { survey: Survey }) {
  if (indexes.largest.length === 0) return null;
  return (
    <Card title="Largest search indexes" aside={<small>All take {size(indexes.bytes)}</small>}>
      <Scroll title="Table of the largest search indexes" class="long">
        <table class="figures named">
          <Head columns={['Search index', 'Memory']} />
          <tbody>
            {indexes.largest.map(({ name, bytes }, at) => (
              <tr key={at}>
                <th scope="row" class="mono">
                  <a href={linkTo('search', { index: name })}>{shownKey(name)}</a>
                </th>
                <td>{size(bytes)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </Scroll>
    </Card>
  );
}
