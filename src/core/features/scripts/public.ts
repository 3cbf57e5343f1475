/** What code outside this folder may use of scripts and functions. */

export { areWellFormed, ENTRY_EFFECTS_BYTES_MAX, forEachEffect } from './effects.ts';
export { EntryEffects } from './entry-effects.ts';
export { SHA_BYTES, SOURCE_BYTES_MAX } from './forms.ts';
export { LIBRARIES_RECORD, readList } from './functions/records.ts';
export { loadedSource } from './library.ts';
export { scriptsOf } from './runner.ts';
export { type ScriptObserver, type ScriptServices, scriptingOf } from './services.ts';
export { adoptedRevision, librariesRevision, storedLibraries } from './stored-libraries.ts';
