/** `kv backup list`: the backups of a place, the periods that it can restore, and its gaps. */

import { type Archive, isCold, lacksKey } from '../../backup/archive.ts';
import { keysIn, timeOfFull } from '../../backup/manifest.ts';
import { holesOf, periodsOf } from '../../backup/timeline.ts';
import { column, type OutputForm, textIn } from '../../terminal/output.ts';
import { sizeText } from '../../terminal/progress.ts';
import { timeText } from '../../terminal/time.ts';

interface Row {
  readonly cluster: string;
  readonly kind:
    | 'full'
    | 'recovered'
    | 'incomplete'
    | 'log'
    | 'gap'
    | 'missing'
    | 'damaged'
    | 'cold'
    | 'encrypted';
  readonly from: string | null;
  readonly to: string | null;
  readonly keys: number | null;
  readonly bytes: number | null;
  readonly file: string | null;
}

export function rowsOf(archive: Archive): Row[] {
  const row = (kind: Row['kind'], from: number, to: number, rest: Partial<Row> = {}): Row => {
    const times = { from: from === 0 ? null : timeText(from), to: to === 0 ? null : timeText(to) };
    return { cluster: archive.id, kind, ...times, keys: null, bytes: null, file: null, ...rest };
  };
  const fulls = archive.fulls.map(({ manifest, bytes, name }) => {
    const usual = manifest.origin === 'recover' ? 'recovered' : 'full';
    const kind = manifest.incomplete === undefined ? usual : 'incomplete';
    const time = timeOfFull(manifest);
    return row(kind, time, time, { keys: keysIn(manifest), bytes, file: name });
  });
  const periods = periodsOf(archive).map(({ from, to }) => {
    const logs = archive.logs.filter(
      (it) => it.time - it.offset > from && it.from - it.offset < to,
    );
    return row('log', from, to, { bytes: logs.reduce((sum, { bytes }) => sum + bytes, 0) });
  });
  const holes = holesOf(archive).map((it) => row(it.isGap ? 'gap' : 'missing', it.from, it.to));
  const unreadable = archive.unreadable.map((it) => {
    const time = isCold(it) ? (it.time ?? 0) : 0;
    const kind = isCold(it) ? 'cold' : lacksKey(it) ? 'encrypted' : 'damaged';
    return row(kind, time, time, { file: it.name });
  });
  const rows = [...unreadable, ...fulls, ...periods, ...holes];
  return rows.sort((left, right) => (left.from ?? '').localeCompare(right.from ?? ''));
}

export function listingText(rows: readonly Row[], form: OutputForm): string {
  const cells = rows.map(({ cluster, kind, from, to, keys, bytes, file }) => {
    const size = bytes !== null && form === 'table' ? sizeText(bytes) : bytes;
    return [cluster, kind, from, to, keys, size, file].map((it) => `${it ?? ''}`);
  });
  const titles = ['CLUSTER', 'KIND', 'FROM', 'TO', 'KEYS', 'SIZE', 'FILE'];
  const columns = titles.map((title) => column(title, title === 'KEYS' || title === 'SIZE'));
  return textIn(form, { columns, rows: cells, items: rows }).replace(/\n$/, '');
}
