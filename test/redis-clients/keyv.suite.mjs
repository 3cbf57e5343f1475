// Keyv's own tests for a storage adapter, against the node at the port in APEX_REDIS_PORT.
import KeyvRedis from '@keyv/redis';
import keyvTestSuite, { keyvIteratorTests } from '@keyv/test-suite';
import Keyv from 'keyv';
import * as test from 'vitest';

const store = () => new KeyvRedis(`redis://127.0.0.1:${process.env.APEX_REDIS_PORT}`);

keyvTestSuite(test, Keyv, store);
keyvIteratorTests(test, Keyv, store);
