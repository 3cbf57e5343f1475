/** What the rest of the core may use of scripts and functions. */
export { flushFault } from './functions/changes.ts';
export { type ScriptServices, scriptingOf, scriptsOf } from './services.ts';
