import type { Feature } from '../feature.ts';
import { PUBLISH_COMMANDS } from './publish.ts';

export const PUBSUB_FEATURE: Feature = {
  commands: PUBLISH_COMMANDS,
};
