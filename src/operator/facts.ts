/**
 * What each part of the operator's side reads of the node. A view of src/node stands for the fields of
 * the node's own functions that the part calls. A file that needs only a few fields names them itself.
 */

import type { HotKeysView } from '../node/cache/view.ts';
import type { StoresView } from '../node/directory/view.ts';
import type { CallersView, HostsView } from '../node/membership/view.ts';
import type { LevelView } from '../node/replication/view.ts';
import type { LogSpaceView } from '../node/storage/view.ts';
import type { NodeFacts } from '../runtime/node-facts.ts';

export type HealthFacts = HostsView &
  CallersView &
  LevelView &
  NodeFacts<'cluster' | 'failure' | 'foreign' | 'formation' | 'leaderContactAt' | 'repair'> &
  NodeFacts<'oldLevel' | 'space' | 'storedIdentity'>;

export type StepFacts = NodeFacts<'groups' | 'loading' | 'phase' | 'routes' | 'wal'>;

export type ChangeFacts = HealthFacts &
  StepFacts &
  StoresView &
  NodeFacts<'diskProgress' | 'effects' | 'entries' | 'setBack' | 'userWatch' | 'values'>;

export type MemoryFacts = NodeFacts<
  'connections' | 'groups' | 'loading' | 'pubsub' | 'wal' | 'watch'
>;

export type StatusFacts = HealthFacts & MemoryFacts & NodeFacts<'timings'>;

export type EtcdFacts = NodeFacts<'config' | 'connections' | 'etcd' | 'groups' | 'timings'>;

export type MetricFacts = StatusFacts &
  EtcdFacts &
  LogSpaceView &
  NodeFacts<'direct' | 'effects' | 'values'>;

export type CallerFacts = NodeFacts<'config' | 'connections' | 'userWatch'>;

export type SettingFacts = HostsView & LevelView & StoresView & NodeFacts<'cluster'>;

export type MemberFacts = HostsView & CallersView & LevelView & NodeFacts<'cluster' | 'foreign'>;

export type BackupFacts = LogSpaceView & NodeFacts<'cluster' | 'space'>;

/** What a host must give for all routes together. */
export type RouteFacts = MetricFacts & CallerFacts & SettingFacts & HotKeysView;
