export {
  ApexClient,
  ApexError,
  NotAppliedError,
  ResultLostError,
  UnknownOutcomeError,
} from './apex_kv.js';
