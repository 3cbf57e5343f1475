/**
 * Prepares `npm pack`, with a native helper for each platform that has a compiler here.
 * With APEX_PACK=host, only this machine's platform gets one.
 */
import { platformName } from '../../src/runtime/native/platform.ts';
import { buildContents } from './contents.ts';
import { PLATFORMS, toolsFor } from './helpers.ts';
import { isInstalled, say } from './run.ts';

const { APEX_PACK } = process.env;
const others = APEX_PACK === 'host' ? [] : PLATFORMS.map(({ name }) => name);
const wanted = new Set([platformName(), ...others]);
const possible = [...wanted].filter((platform) => {
  const missing = toolsFor(platform).find((tool) => !isInstalled(tool));
  if (missing !== undefined) say(`no native helper for ${platform}: ${missing} is not installed`);
  return missing === undefined;
});
await buildContents(possible);
