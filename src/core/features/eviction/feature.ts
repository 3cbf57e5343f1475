import type { StoreState } from '../../engine/state.ts';
import { OPERATION } from '../../types.ts';
import type { Feature } from '../feature.ts';
import { evict } from './evict.ts';
import { cacheOf, evictionOf, renewEviction } from './eviction.ts';
import { EVICTION_COMMANDS, USE_COMMANDS } from './table.ts';

const NONE = new Uint8Array(0);

function loaded(state: StoreState): void {
  const eviction = evictionOf(state);
  eviction?.leased.forget();
  if (state.vacated === null) eviction?.census.restart();
}

export const EVICTION_FEATURE: Feature = {
  commands: [...USE_COMMANDS, ...EVICTION_COMMANDS],
  hooks(state) {
    const { uses } = cacheOf(state);
    return { settingsSet: renewEviction, loaded, ...(uses !== null && { uses }) };
  },
  operation: {
    code: OPERATION.EVICT,
    run: (state, bytes, view, lane) => lane.push(evict(state, bytes, view), 0, NONE, 0, 0),
  },
};
