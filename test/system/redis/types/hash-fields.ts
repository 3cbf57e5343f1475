import type { Words } from '../random-commands.ts';
import type { ValkeyTest } from './index.ts';
import { keyOf, keysOf, member, several } from './shared.ts';

export const HASH_FIELDS: ValkeyTest = {
  names: ['HGETDEL'],
  kinds(draw) {
    const key = keyOf(draw, 'h');
    const field = (): string => member(draw);
    const counted = (items: readonly Words[]): Words => [
      'FIELDS',
      draw.integer(`${items.length}`),
      ...items.flat(),
    ];
    const fields = (): Words => counted(several(draw, () => [field()]));
    const single: (() => Words)[] = [
      () => ['HSET', key(), ...several(draw, () => [field(), field()]).flat()],
      () => ['HGETDEL', key(), ...fields()],
    ];
    return single.map((kind) => () => [kind()]);
  },
  probes: keysOf('h').map((key) => ['HGETALL', key]),
  views: {},
};
