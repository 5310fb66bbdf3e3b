import { schemasFor, sqlTree } from '@themisdb/planner';
import { sqlError, type pg } from '@themisdb/sql';
import type { CollectionInfo } from '@themisdb/catalog';
import type { TableConstraint } from '@themisdb/storage';
import type { SessionCatalog } from '../system-catalog/session-catalog.ts';

/** The effect of the SET CONSTRAINTS statements of a transaction: whether constraints are deferred. */
export interface ConstraintOverrides {
  readonly all?: boolean;
  readonly named?: ReadonlyMap<string, boolean>;
}

export const noOverrides: ConstraintOverrides = {};

function keyOf(table: CollectionInfo, name: string): string {
  return `${table.name} ${name}`;
}

/** Returns whether a constraint is deferred, or undefined if no statement has set its mode. */
export function overrideOf(
  { table, name }: TableConstraint,
  { all, named }: ConstraintOverrides,
): boolean | undefined {
  return named?.get(keyOf(table, name)) ?? all;
}

/** Applies SET CONSTRAINTS. A name means all constraints of that name in the first schema that has one. */
export function overridesAfter(
  before: ConstraintOverrides,
  { constraints, deferred = false }: pg.ConstraintsSetStmt,
  { relations, path }: SessionCatalog,
): ConstraintOverrides {
  if (constraints === undefined) return { all: deferred };
  const named = new Map(before.named);
  for (const { schemaname, relname } of sqlTree.nodesAs(constraints, 'RangeVar')) {
    const candidates = relations.all.flatMap((table) =>
      [
        ...table.constraints,
        ...(table.collection.sql?.triggers?.filter(({ isConstraint }) => isConstraint) ?? []),
      ]
        .filter(({ name }) => name === relname)
        .map((each) => ({ table, ...each })),
    );
    const schema = schemasFor(schemaname, path).find((each) =>
      candidates.some(({ table }) => table.schema === each),
    );
    if (schema === undefined) throw sqlError('42704', `constraint "${relname}" does not exist`);
    for (const { table, name, deferrable } of candidates.filter(
      (each) => each.table.schema === schema,
    )) {
      if (deferrable === undefined && deferred)
        throw sqlError('42809', `constraint "${name}" is not deferrable`);
      named.set(keyOf(table.collection, name), deferred);
    }
  }
  return { ...before, named };
}
