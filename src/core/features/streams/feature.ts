import type { Feature } from '../feature.ts';
import { STREAM_COMMANDS } from './table.ts';

export const STREAMS_FEATURE: Feature = {
  commands: STREAM_COMMANDS,
};
