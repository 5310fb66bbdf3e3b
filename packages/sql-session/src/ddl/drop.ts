import {
  partitionTree,
  sqlKindOf,
  sqlNameOf,
  type CollectionInfo,
  type ForeignKeySpec,
  referrersOf,
} from '@themisdb/catalog';
import { sqlTree } from '@themisdb/planner';
import { sqlError, type pg } from '@themisdb/sql';
import { runsCode } from '@themisdb/storage';
import { withoutAuthorization } from '@themisdb/database';
import type { Ddl } from './ddl-context.ts';
import { dependedOn, ownedSequences, ownersOf } from './dependencies.ts';

const { nodesAs } = sqlTree;

/** Removes the foreign keys of a table that `isDropped` selects. */
export async function dropForeignKeys(
  table: CollectionInfo,
  isDropped: (key: ForeignKeySpec) => boolean,
  ddl: Ddl,
): Promise<void> {
  ddl.mustManage(table.name);
  const { foreignKeys = [], sql } = ddl.collections.get(table.name);
  await ddl.collections.alter(table.name, {
    foreignKeys: foreignKeys.filter((key) => !isDropped(key)),
    ...(sql && { sql: { definition: sql } }),
  });
}

/** Drops those sequences that no column owns any more. */
export async function dropOrphans(sequences: readonly CollectionInfo[], ddl: Ddl): Promise<void> {
  for (const sequence of sequences) {
    await ddl.pause();
    if (ownersOf(sequence, ddl).length === 0) await ddl.session.schema.dropCollection(sequence);
  }
}

function otherReferrers(table: CollectionInfo, ddl: Ddl): CollectionInfo[] {
  return referrersOf(ddl.session.schema.catalog(), table).filter(({ name }) => name !== table.name);
}

export function withPartitions(tables: readonly CollectionInfo[], ddl: Ddl): CollectionInfo[] {
  return [...new Set(tables)].flatMap((each) => partitionTree(each, ddl.session.schema.catalog()));
}

/** Drops tables and views, each after those that refer to it. All foreign keys are checked before the first is dropped. */
export async function dropAll(
  named: readonly CollectionInfo[],
  cascades: boolean,
  ddl: Ddl,
): Promise<void> {
  const given = withPartitions(named, ddl);
  const order: CollectionInfo[] = [];
  const seen = new Set<string>();

  const visit = (collection: CollectionInfo): void => {
    if (seen.has(collection.name)) return;
    seen.add(collection.name);
    const what = `${sqlKindOf(collection)} ${sqlNameOf(collection)}`;
    for (const other of otherReferrers(collection, ddl)) {
      const isGiven = given.some(({ id }) => id === other.id);
      if (!isGiven && !cascades) throw dependedOn(what, other, ddl);
      ddl.mustManageDependent(other);
      if (isGiven) visit(other);
    }
    order.push(collection);
  };
  given.forEach(visit);
  for (const collection of order) {
    await ddl.pause();
    for (const table of otherReferrers(collection, ddl))
      await dropForeignKeys(
        table,
        ({ references }) => references.collection === collection.name,
        ddl,
      );
    const sequences = ownedSequences(collection, ddl);
    await ddl.cascades.forgetPartition(collection, ddl);
    await ddl.collections.drop(collection.name);
    await dropOrphans(sequences, ddl);
  }
}

export async function truncate(
  { relations, restart_seqs, behavior }: pg.TruncateStmt,
  ddl: Ddl,
): Promise<void> {
  const names = nodesAs(relations, 'RangeVar');
  const named = await ddl.map(names, (name) => ddl.target(name, ['table'], false, 'D')!);
  if (named.some(({ sql }, i) => sql?.partitioning && names[i]!.inh !== true))
    throw sqlError('42809', 'cannot truncate only a partitioned table');
  const tables = withPartitions(named, ddl);

  const order: CollectionInfo[] = [];
  const seen = new Set<number>();
  const visit = (table: CollectionInfo): void => {
    if (seen.size === seen.add(table.id).size) return;
    for (const other of otherReferrers(table, ddl)) {
      if (behavior !== 'DROP_CASCADE' && !tables.some(({ id }) => id === other.id))
        throw sqlError('0A000', 'cannot truncate a table referenced in a foreign key constraint', {
          detail: `${ddl.shown(other)} references "${sqlNameOf(table)}".`,
          hint: 'Truncate that table at the same time, or use TRUNCATE ... CASCADE.',
        });
      ddl.mustManage(other.name, 'D');
      visit(other);
    }
    order.push(table);
  };
  tables.forEach(visit);
  const writes = [...new Set([...tables, ...order])]
    .filter(runsCode)
    .map((collection) => ({ collection, event: 'truncate' as const }));
  const work = (): Promise<void> => empty(order, restart_seqs === true, ddl);
  await (writes.length === 0
    ? work()
    : withoutAuthorization(ddl.names.statement!.transaction!).statement(
        { writes, session: ddl.schema.context },
        work,
      ));
}

async function empty(order: readonly CollectionInfo[], restarts: boolean, ddl: Ddl): Promise<void> {
  for (const table of order) {
    await ddl.pause();
    await ddl.collections.truncate(table.name);
    for (const sequence of restarts ? ownedSequences(table, ddl) : []) {
      const other = ownersOf(sequence, ddl).find((owner) =>
        order.every(({ name }) => name !== owner.name),
      );
      if (other === undefined)
        ddl.scope.sequences.restart(
          await ddl.redefine(sequence, {}),
          BigInt(sequence.sql!.sequence!.start),
        );
      else
        ddl.notice(
          `sequence "${sqlNameOf(sequence)}" is not restarted, because ${ddl.shown(other)} uses it too`,
        );
    }
  }
}
