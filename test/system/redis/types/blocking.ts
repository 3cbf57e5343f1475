/** Blocking commands in MULTI, where they do not wait. test/system/queues has those that do. */
import type { Words } from '../random-commands.ts';
import type { TypeTest } from './index.ts';
import { keyOf } from './shared.ts';

export const BLOCKING: TypeTest = {
  kinds(draw) {
    const [list, zset] = [keyOf(draw, 'l'), keyOf(draw, 'z')];
    const timeout = (): string => draw.pick(['0', '0', '1', '0.5', '1e2', '-1', 'x', '']);
    const side = (): string => draw.pick(['LEFT', 'right']);
    const many = (key: () => string, end: string): Words => {
      const keys = draw.some(3, key);
      const count = draw.pick([[], ['COUNT', draw.integer('1', '3', '0')]]);
      return [timeout(), `${keys.length}`, ...keys, end, ...count];
    };
    const source = (id: string): Words => [
      ...['BLOCK', draw.integer('0', '0', '5', '-1')],
      ...['STREAMS', 'x:long', draw.pick([id, '0'])],
    ];
    const forms: (() => Words)[] = [
      () => [draw.pick(['BLPOP', 'BRPOP']), ...draw.some(3, list), timeout()],
      () => [draw.pick(['BZPOPMIN', 'BZPOPMAX']), ...draw.some(3, zset), timeout()],
      () => ['BLMOVE', list(), list(), side(), side(), timeout()],
      () => ['BRPOPLPUSH', list(), list(), timeout()],
      () => ['BLMPOP', ...many(list, side())],
      () => ['BZMPOP', ...many(zset, draw.pick(['MIN', 'max']))],
      () => ['XREAD', ...source('$')],
      () => ['XREADGROUP', 'GROUP', 'g', 'c1', ...source('>')],
    ];
    return [() => [['MULTI'], ...draw.some(3, () => draw.pick(forms)()), ['EXEC']]];
  },
  probes: [],
  views: {},
};
