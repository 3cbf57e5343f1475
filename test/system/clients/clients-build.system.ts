/** Fills the caches of the toolchains, so that later checks need not wait for a compiler. */
import { describe } from 'node:test';
import { folderOf } from '../../../clients/conformance/runner/languages.ts';
import { sh } from '../../../clients/conformance/runner/shell.ts';
import { systemTest } from '../harness/fixture.ts';
import { languages } from './drivers.ts';

describe('two languages at a time', { concurrency: 2 }, () => {
  for (const language of languages) {
    systemTest(`build: the drivers and the tests of ${language.name} compile`, async () => {
      await sh(language.buildDrivers, folderOf(language));
      await sh(language.buildTests, folderOf(language));
    });
  }
});
