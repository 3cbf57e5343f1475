/**
 * The store's features. To add one, name it here. Their hooks run in this order, which is replicated
 * behaviour, so a new feature goes at the end.
 */

import { addCollectionType } from '../commands/value-types.ts';
import { AUDIT_FEATURE } from '../features/audit/feature.ts';
import { BLOCKING_FEATURE } from '../features/blocking/feature.ts';
import { BLOOM_FEATURE } from '../features/bloom/feature.ts';
import { CLUSTER_FEATURE } from '../features/cluster/feature.ts';
import type { DataType } from '../features/data-type.ts';
import { dumpFeature } from '../features/dump/feature.ts';
import { ETCD_FEATURE } from '../features/etcd/feature.ts';
import { EVICTION_FEATURE } from '../features/eviction/feature.ts';
import type { Feature } from '../features/feature.ts';
import { FOLLOW_FEATURE } from '../features/follow/feature.ts';
import { GEO_FEATURE } from '../features/geo/feature.ts';
import { HASHES_FEATURE } from '../features/hashes/feature.ts';
import { type Holding, STAGES } from '../features/holding.ts';
import { JSON_FEATURE } from '../features/json/feature.ts';
import { KEYS_FEATURE } from '../features/keys/feature.ts';
import { LEASES_FEATURE } from '../features/leases/feature.ts';
import { LISTS_FEATURE } from '../features/lists/feature.ts';
import { PIECES_FEATURE } from '../features/pieces/feature.ts';
import { PUBSUB_FEATURE } from '../features/pubsub/feature.ts';
import { RANGES_FEATURE } from '../features/ranges/feature.ts';
import { REDELIVERY_FEATURE } from '../features/redelivery/feature.ts';
import { SCRIPTS_FEATURE } from '../features/scripts/feature.ts';
import { SEARCH_FEATURE } from '../features/search/feature.ts';
import { SETS_FEATURE } from '../features/sets/feature.ts';
import { SETTINGS_FEATURE } from '../features/settings/feature.ts';
import { SORT_FEATURE } from '../features/sort/feature.ts';
import { STREAMS_FEATURE } from '../features/streams/feature.ts';
import { STRINGS_FEATURE } from '../features/strings/feature.ts';
import { USERS_FEATURE } from '../features/users/feature.ts';
import { ZSETS_FEATURE } from '../features/zsets/feature.ts';

export const FEATURES: readonly Feature[] = [
  STRINGS_FEATURE,
  KEYS_FEATURE,
  dumpFeature(() => DATA_TYPES),
  HASHES_FEATURE,
  LISTS_FEATURE,
  BLOCKING_FEATURE,
  SETS_FEATURE,
  SORT_FEATURE,
  ZSETS_FEATURE,
  GEO_FEATURE,
  STREAMS_FEATURE,
  JSON_FEATURE,
  BLOOM_FEATURE,
  LEASES_FEATURE,
  RANGES_FEATURE,
  SEARCH_FEATURE,
  PUBSUB_FEATURE,
  USERS_FEATURE,
  CLUSTER_FEATURE,
  ETCD_FEATURE,
  FOLLOW_FEATURE,
  REDELIVERY_FEATURE,
  AUDIT_FEATURE,
  SETTINGS_FEATURE,
  EVICTION_FEATURE,
  SCRIPTS_FEATURE,
  PIECES_FEATURE,
];

export const DATA_TYPES: readonly DataType[] = FEATURES.flatMap(({ types = [] }) => types);

for (const { shape } of DATA_TYPES) addCollectionType(shape);

/** In the order in which a copy writes them. */
export const HOLDINGS: readonly Holding[] = STAGES.flatMap((stage) =>
  FEATURES.flatMap(({ holdings = [] }) => holdings.filter((it) => it.stage === stage)),
);
