import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { IDENTITY_FILE } from '../../core/identity/state.ts';
import { INITIAL_NAMED } from '../../core/named-settings.ts';
import { DEFAULT_SETTINGS } from '../../core/settings.ts';
import type { NodeConfig } from '../../node/config.ts';
import type { NodeState } from '../../node/state.ts';
import type { DaemonLog } from '../log/log.ts';
import { removeDirectory, temporaryDirectory } from '../testing/cluster.ts';
import { OUTAGE_FILE, SavedOutage } from './saved-outage.ts';

const CONFIG = { settings: { ...DEFAULT_SETTINGS, named: INITIAL_NAMED } } as NodeConfig;

test('a new node follows its flags, an upgraded one says no LOADING, and both keep a change', async () => {
  const directory = await temporaryDirectory();
  onTestFinished(() => removeDirectory(directory));
  /** Returns what the node says at its start. */
  const run = async (saysLoading: boolean, isCaughtUp = true): Promise<boolean> => {
    const saved = new SavedOutage(directory, {} as DaemonLog, CONFIG);
    saved.look({
      connections: { outage: { saysLoading } },
      userWatch: { isCaughtUp },
    } as NodeState);
    await saved.close();
    return saved.saysLoadingAtStart;
  };
  expect(await run(true, false)).toBe(true);
  writeFileSync(join(directory, IDENTITY_FILE), '');
  expect(await run(false)).toBe(false);
  expect(existsSync(join(directory, OUTAGE_FILE))).toBe(false);
  expect([await run(true), await run(false), await run(false)]).toEqual([false, true, false]);
});
