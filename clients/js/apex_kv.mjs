export {
  ApexClient,
  ApexError,
  NotAppliedError,
  ResultLostError,
  Script,
  UnknownOutcomeError,
} from './apex_kv.js';
