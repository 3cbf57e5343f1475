/**
 * Runs etcd's own programs against three real nodes that require TLS and a login:
 * `node test/system/etcd/main.ts [etcdctl] [haproxy] [kubernetes]`.
 *
 * `etcdctl` is the default. `kubernetes` takes some minutes, and needs kube-apiserver on the PATH:
 *
 *   micromamba create -p DIR -c conda-forge kubernetes-server
 *
 * Exits with 0 on success. Otherwise it exits with 1, and keeps the logs.
 */
import { etcdctl } from './etcdctl.ts';
import { haproxy } from './haproxy.ts';
import { kubernetes } from './kubernetes.ts';
import { withLab } from './lab.ts';

const PARTS = new Map([
  ['etcdctl', etcdctl],
  ['haproxy', haproxy],
  ['kubernetes', kubernetes],
]);

const names = process.argv.length > 2 ? process.argv.slice(2) : ['etcdctl'];
if (!names.every((name) => PARTS.has(name))) {
  console.error(`The parts are ${[...PARTS.keys()].join(', ')}.`);
  process.exit(2);
}

await withLab([], async (lab) => {
  for (const name of names) await PARTS.get(name)!(lab);
});
