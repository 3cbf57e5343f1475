/**
 * Loads the native addon, if a matching one exists.
 *
 * 1. In a clone, `npm install` or a manual build (docs/internals/hacking.md) creates
 *    native/build/apex.node.
 *    Packages have one for each platform in native/prebuilt. APEX_ADDON names another build.
 * 2. An addon of another version is not used: its functions may take other arguments.
 * 3. A missing addon is not an error here. A caller that requires it reports one.
 */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import type { Addon } from './addon.ts';
import { platformName } from './platform.ts';

/** native/addon/version.h has the same number. */
const ADDON_VERSION = 27;

const inNative = (path: string): string =>
  fileURLToPath(new URL(`../../../native/${path}`, import.meta.url));

export type LoadedAddon =
  | { readonly addon: Addon; readonly reason: null }
  | { readonly addon: null; readonly reason: string };

export function loadAddon(): LoadedAddon {
  const { APEX_ADDON } = process.env;
  if (APEX_ADDON !== undefined) return loadAddonFrom(APEX_ADDON);
  const built = inNative('build/apex.node');
  const isClone = existsSync(inNative('CMakeLists.txt'));
  if (isClone || existsSync(built)) return loadAddonFrom(built);
  const platform = platformName();
  const prebuilt = inNative(`prebuilt/${platform}/apex.node`);
  return existsSync(prebuilt) ? loadAddonFrom(prebuilt) : none(`it is not built for ${platform}`);
}

/** The addon, unless it cannot use this Node's OpenSSL. */
export function loadAddonWithTls(loaded = loadAddon()): LoadedAddon {
  const problem = loaded.addon?.tlsProblem() ?? '';
  return problem === '' ? loaded : none(`it cannot do TLS: ${problem}`);
}

export function loadAddonFrom(file: string): LoadedAddon {
  if (!existsSync(file)) return none(`it is not built: ${file} is missing`);
  try {
    const addon = createRequire(import.meta.url)(file) as Addon;
    if (addon.version === ADDON_VERSION) return { addon, reason: null };
    return none(`it is version ${addon.version}, not ${ADDON_VERSION}: rebuild it`);
  } catch (error) {
    return none(error instanceof Error ? error.message : String(error));
  }
}

const none = (reason: string): LoadedAddon => ({ addon: null, reason });
