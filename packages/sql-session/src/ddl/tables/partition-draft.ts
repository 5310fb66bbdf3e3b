// What the draft of a partition takes from its parent.

import { sqlTree } from '@themisdb/planner';
import { sqlError, type pg } from '@themisdb/sql';
import {
  isDeepEqual,
  keyOfStored,
  parentOf,
  withOwnTable,
  type CollectionInfo,
  type ForeignKeySpec,
  type StoredSql,
} from '@themisdb/catalog';
import { columnOfAttribute } from '@themisdb/protocol';
import { columnPairsOf } from '@themisdb/storage';
import { qualifiedNameOf, type Ddl } from '../ddl-context.ts';
import type { DraftIndex, TableDraft } from './table-draft.ts';
import { expressionDefinition } from '../../system-catalog/functions/definitions.ts';
import { isSameIndex } from '../../system-catalog/tables/partition-rows.ts';
import { foreignKeysDisabled } from './foreign-key.ts';
import { addIndexes } from './like-clause.ts';

const { nodeAs, nodesAs } = sqlTree;

export const current = (name: string, { session }: Ddl): CollectionInfo =>
  session.schema.catalog().find(session.namespace, name)!;

/** Whether two expressions over the columns of a table differ at most in their spelling. */
export function isSameExpression(
  a: StoredSql,
  b: StoredSql,
  table: CollectionInfo,
  ddl: Ddl,
): boolean {
  const name = qualifiedNameOf(table);
  const printed = (text: StoredSql): string =>
    expressionDefinition(withOwnTable(text, name.name), name, false, ddl.names);
  return keyOfStored(a) === keyOfStored(b) || printed(a) === printed(b);
}

interface Named {
  readonly name?: string | undefined;
}

/** A kind of part, of which each partition has a copy for each one that its parent has. */
interface InheritedKind<Part> {
  readonly of: (table: CollectionInfo | undefined) => readonly Part[];
  readonly isSame: (a: Part, b: Part) => boolean;
  /** Whether the part of a partition counts as a copy even if it is not the same. */
  readonly standsFor?: (own: Part, original: Part) => boolean;
}

const checks: InheritedKind<TableDraft['checks'][number]> = {
  of: (table) => table?.sql?.checks?.filter(({ isBound }) => !isBound) ?? [],
  isSame: (a, b) =>
    a.name === b.name &&
    keyOfStored(a.text) === keyOfStored(b.text) &&
    a.isNotValid === b.isNotValid,
  standsFor: (own, original) => own.name === original.name,
};

const meaningOf = (key: ForeignKeySpec): ForeignKeySpec => ({
  ...key,
  name: undefined,
  fields: undefined,
});

const foreignKeys: InheritedKind<ForeignKeySpec> = {
  of: (table) => table?.foreignKeys ?? [],
  isSame: (a, b) => isDeepEqual(meaningOf(a), meaningOf(b)),
  standsFor: (own, original) => foreignKeys.isSame(own, { ...original, isNotValid: undefined }),
};

const indexes: InheritedKind<DraftIndex> = {
  of: (table) => table?.sql?.indexes ?? [],
  isSame: (a, b) =>
    isSameIndex(a, b) && a.constraint === b.constraint && a.deferrable === b.deferrable,
  standsFor: isSameIndex,
};

/** Maps each original to the closest of the candidates, none of which serves twice. */
function copiesOf<Part extends Named>(
  originals: readonly Part[],
  candidates: readonly Part[],
  { isSame, standsFor = isSame }: Omit<InheritedKind<Part>, 'of'>,
): Map<Part, Part> {
  const copies = new Map<Part, Part>();
  const free = [...candidates];
  const isNamesake = (a: Part, b: Part): boolean => a.name === b.name && isSame(a, b);
  for (const fits of [isNamesake, isSame, standsFor])
    for (const original of originals) {
      const i = copies.has(original) ? -1 : free.findIndex((each) => fits(each, original));
      if (i >= 0) copies.set(original, free.splice(i, 1)[0]!);
    }
  return copies;
}

/** The names of the parts that a table has from its parent, if it has one. */
export function inheritedNames(
  table: CollectionInfo,
  ddl: Ddl,
): Record<'checks' | 'foreignKeys' | 'indexes', (string | undefined)[]> {
  const parent = parentOf(table, ddl.session.schema.catalog());
  const names = <Part extends Named>(kind: InheritedKind<Part>): (string | undefined)[] =>
    [...copiesOf(kind.of(parent), kind.of(table), kind).values()].map(({ name }) => name);
  return { checks: names(checks), foreignKeys: names(foreignKeys), indexes: names(indexes) };
}

/**
 * Gives a partition the constraints and indexes that its parent has gained since `before`, and removes those that it has lost.
 *
 * @param isOnly Whether the statement names the parent with ONLY.
 */
export function inherit(
  draft: TableDraft,
  parent: CollectionInfo,
  before?: CollectionInfo,
  isOnly: boolean = false,
): void {
  const update = <Part extends Named>(
    own: readonly Part[],
    kind: InheritedKind<Part>,
  ): [kept: Part[], added: Part[]] => {
    const now = kind.of(parent);
    const earlier = kind.of(before);
    const successors = copiesOf(earlier, now, { isSame: kind.isSame });
    const lost = [...copiesOf(earlier, own, kind)]
      .filter(([original]) => !successors.has(original))
      .map(([, copy]) => copy);
    const kept = own.filter((each) => !lost.includes(each));
    const unchanged = new Set(successors.values());
    const present = copiesOf(now, kept, kind);
    // A copy can have gone with a column that the statement adds again.
    const former = copiesOf(now, kind.of(draft.old), kind);
    return [
      kept,
      now.filter((each) => !present.has(each) && (!unchanged.has(each) || former.has(each))),
    ];
  };
  for (const { name, notNull } of parent.columns!) {
    const column = columnOfAttribute(name);
    if (notNull !== true || draft.column(column).notNull === true) continue;
    if (isOnly) throw onlyRefused();
    draft.change(column, { notNull });
  }
  draft.checks = update(draft.checks, checks).flat();
  mustMatchChecks(draft, parent, before);
  const [keptKeys, addedKeys] = update(draft.foreignKeys, foreignKeys);
  draft.foreignKeys = keptKeys;
  for (const key of addedKeys) {
    if (draft.properties.skipsForeignKeys === true) throw foreignKeysDisabled();
    const columns = columnPairsOf(key).map(({ column }) => columnOfAttribute(column));
    const isTaken = key.name !== undefined && draft.hasConstraint(key.name);
    draft.foreignKeys.push(
      isTaken ? { ...key, name: draft.constraintName({}, columns, 'fkey') } : key,
    );
  }
  const [keptIndexes, addedIndexes] = update(draft.indexes, indexes);
  draft.indexes = keptIndexes;
  // A dump creates the indexes of the partitions itself.
  if (!isOnly) addIndexes(draft, { indexes: addedIndexes }, false);
}

/** A partition's own check becomes the copy of a new one with its name, and so must guarantee the same. */
function mustMatchChecks(draft: TableDraft, parent: CollectionInfo, before?: CollectionInfo): void {
  for (const [{ name, text, isNotValid }, own] of copiesOf(
    checks.of(parent),
    draft.checks,
    checks,
  )) {
    if (checks.of(before).some((each) => each.name === name)) continue;
    if (!isSameExpression(own.text, text, parent, draft.ddl))
      throw sqlError(
        before === undefined ? '42804' : '42710',
        `child table "${draft.name}" has different definition for check constraint "${name}"`,
      );
    if (own.isNoInherit === true || (own.isNotValid === true && isNotValid !== true))
      throw sqlError(
        '42P17',
        `constraint "${name}" conflicts with ${own.isNoInherit ? 'non-inherited' : 'NOT VALID'} constraint on child table "${draft.name}"`,
      );
  }
}

export function onlyRefused(sqlstate: string = '42P16'): Error {
  return sqlError(sqlstate, 'this change of a partitioned table must apply to its partitions too', {
    hint: 'Do not specify the ONLY keyword.',
  });
}

/** The commands that the partitions repeat. A new column's keys and checks reach them as inherited constraints. */
export function forPartitions(commands: readonly pg.AlterTableCmd[]): pg.AlterTableCmd[] {
  return commands
    .filter(({ subtype }) =>
      /^AT_((Add|Drop)Column|ColumnDefault|(Set|Drop)NotNull|AlterColumnType|DropExpression)$/.test(
        subtype!,
      ),
    )
    .map((command) => {
      const column = nodeAs(command.def, 'ColumnDef');
      const constraints = nodesAs(column?.constraints, 'Constraint').filter(({ contype }) =>
        /NULL|DEFAULT|GENERATED/.test(contype!),
      );
      return column
        ? {
            ...command,
            def: {
              ColumnDef: {
                ...column,
                constraints: constraints.map((Constraint) => ({ Constraint })),
              },
            },
          }
        : command;
    });
}

export function setBound(draft: TableDraft, text: StoredSql | undefined): void {
  draft.checks = [
    ...draft.checks.filter(({ isBound }) => !isBound),
    ...(text === undefined ? [] : [{ name: '', text, isBound: true as const }]),
  ];
}
