import { expect, test } from 'vitest';
import { EtcdClients } from '../../workloads/etcd/clients.ts';
import { startScenario } from '../directed.ts';

test.each([1, 3])(
  "with %d groups and a leader that dies, etcd's clients see one history",
  (groupCount) => {
    const scenario = startScenario(3, { settings: { groupCount } }, { clients: 0 });
    const clients = new EtcdClients(scenario);
    const { counts } = clients;
    clients.start(10);
    scenario.until(() => counts.replies > 80);
    const leader = scenario.awaitLeader();
    scenario.kill(leader);
    scenario.awaitNewLeader(leader);
    scenario.start(leader);
    const { replies } = counts;
    scenario.until(() => counts.replies > replies + 80);
    clients.end();
    clients.finish(true);
    scenario.finish();
    expect([counts.events > 100, counts.progress > 5]).toEqual([true, true]);
  },
);
