/** Moves the newest etcd into a cluster. `.ci/run ci:full` builds it. */
import { delimiter, join } from 'node:path';
import { REPOSITORY } from '../harness/programs.ts';
import { moveTest } from './move.ts';

const PROGRAMS = join(REPOSITORY, 'build/etcd-3.7/bin');
const { PATH } = process.env;
Object.assign(process.env, { PATH: `${PROGRAMS}${delimiter}${PATH}` });

moveTest([join(PROGRAMS, 'etcd'), join(PROGRAMS, 'etcdctl')]);
