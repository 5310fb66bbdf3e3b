import { foundBy, type PlantedBug } from './planted-bug.ts';

const placement = 'sql-session/src/ddl/tables/placement.test.ts';

/** Bugs of whole tables, and of their division. */
export const wholeTableBugs: readonly PlantedBug[] = [
  foundBy(
    'coordinator/src/moves/in-place-split.test.ts',
    'whole tables: a split deletes the index of a later table',
    [
      'storage/src/participant/disowned-entries.ts',
      'catalog.indexById(ownerOf(key)) !== undefined',
      'true',
    ],
  ),
  foundBy(placement, 'whole tables: a divided table is read through the pin', [
    'coordinator/src/read/distributed-view.ts',
    'if (info?.home === wholeHome) return this;',
    'if (info !== undefined) return this;',
  ]),
  foundBy(placement, 'whole tables: a key of a divided table is sent to shard 1', [
    'coordinator/src/read/distributed-view.ts',
    ': homeOfKey(this.catalog, key) === wholeHome;',
    ': true;',
  ]),
  foundBy(placement, 'whole tables: a table takes its home before its rows have arrived', [
    'storage/src/participant/preconditions.ts',
    'if (!giveSameRows(known.home, info.home, owned))',
    'if (false)',
  ]),
  foundBy(placement, 'whole tables: a table lock outlives the move of its rows', [
    'storage/src/participant/proposals.ts',
    'if (!isDefinitionKey(key))',
    'if (true)',
  ]),
  foundBy(placement, 'whole tables: a claim is placed as if its table were divided', [
    'storage/src/catalog/key-placement.ts',
    'if (where === space.index || where === space.placed)',
    'if (where === space.index)',
  ]),
];
