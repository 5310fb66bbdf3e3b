import { ttlIndex } from './document/ttl-index.ts';
import { geoIndex } from './geo/geo-index.ts';
import type { PlannedIndexKind } from './contract/index-planner.ts';
import { textIndex } from './text/index/text-index.ts';
import { vectorIndex } from './vector/vector-index.ts';
import { persistentIndex } from '@themisdb/storage';

/**
 * The index types that users can create. To add one, export a `PlannedIndexKind` from a new folder and
 * list it here.
 */
export const indexKinds: readonly PlannedIndexKind[] = [
  persistentIndex,
  geoIndex,
  textIndex,
  vectorIndex,
  ttlIndex,
];
