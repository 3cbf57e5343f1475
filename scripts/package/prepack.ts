/** Prepares `npm pack`, with a native helper for each platform that has a compiler here. */
import { platformName } from '../../src/runtime/native/platform.ts';
import { buildContents } from './contents.ts';
import { PLATFORMS, toolsFor } from './helpers.ts';
import { isInstalled, say } from './run.ts';

const wanted = new Set([platformName(), ...PLATFORMS.map(({ name }) => name)]);
const possible = [...wanted].filter((platform) => {
  const missing = toolsFor(platform).find((tool) => !isInstalled(tool));
  if (missing !== undefined) say(`no native helper for ${platform}: ${missing} is not installed`);
  return missing === undefined;
});
await buildContents(possible);
