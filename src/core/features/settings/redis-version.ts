/**
 * The version of Redis that a cluster says it is. Programs choose commands by it, so it must promise
 * none that are missing here. From 8 on they would assume vector sets and approximate indexes.
 */
import { SINCE } from '../../capabilities.ts';

export const redisVersionAt = (level: number): string => (level < SINCE.redis8 ? '7.2.0' : '7.4.0');
