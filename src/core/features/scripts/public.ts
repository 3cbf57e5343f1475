/** What the rest of the core may use of scripts and functions. */

export { scriptsOf } from './runner.ts';
export { type ScriptServices, scriptingOf } from './services.ts';
