export * from './apex_kv.js';
