import { geoIndex } from './geo/geo-index.ts';
import type { PlannedIndexKind } from './index-planner.ts';
import { textIndex } from './text/index/text-index.ts';
import { vectorIndex } from './vector/vector-index.ts';
import { persistentIndex } from '@themisdb/storage';

/**
 * The kinds of index users can declare. To add one: a folder beside this file that exports its
 * `PlannedIndexKind`, and a line here.
 */
export const indexKinds: readonly PlannedIndexKind[] = [
  persistentIndex,
  geoIndex,
  textIndex,
  vectorIndex,
];
