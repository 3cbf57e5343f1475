/**
 * Faults and upgrades of three nodes under load: real processes, real sockets, real disks.
 *
 * scripts/integration-test.sh sets the variables below from its flags.
 */
import { sized } from '../harness/size.ts';
import { SCENARIOS } from './catalog.ts';
import { scenarioTest } from './stages.ts';

const { APEX_TEST_NET_THREAD, APEX_TEST_READ_LEASES, APEX_TEST_LOCK_SECONDS } = process.env;

const mode = {
  netThread: APEX_TEST_NET_THREAD || null,
  readLeases: APEX_TEST_READ_LEASES || null,
  kills: 10,
  lockMs: 1000 * Number(APEX_TEST_LOCK_SECONDS || sized(5, 15, 60)),
};

for (const scenario of SCENARIOS) scenarioTest(scenario, mode);
