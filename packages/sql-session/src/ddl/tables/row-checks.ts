// The checks of a changed table's rows that only a query can make.
import {
  isCompositeOrDomain,
  keyOfStored,
  type ColumnSpec,
  type SqlDefinition,
  type SqlIndex,
} from '@themisdb/catalog';
import { domainOf } from '@themisdb/models';
import { columnOfAttribute } from '@themisdb/protocol';
import { qualifiedName, quoteIdentifier, sqlError } from '@themisdb/sql';
import type { QualifiedName } from '../../system-catalog/names/stored-text.ts';
import type { Ddl } from '../ddl-context.ts';
import { conflictQuery } from './exclusion-constraints.ts';
import type { TableDraft } from './table-draft.ts';

/** Old columns, by their attributes. */
interface AffectedColumns {
  /** Those whose values may change. */
  readonly changed: ReadonlySet<string>;
  readonly dropped: readonly string[];
}

/** Checks the existing rows against the exclusion constraints that are new, or whose keys may have new values. */
export async function checkExclusions(
  draft: TableDraft,
  { changed, dropped }: AffectedColumns,
  { indexes = [] }: SqlDefinition,
): Promise<void> {
  const { ddl, name, schema } = draft;
  const formOf = ({ fields, keys }: SqlIndex): string =>
    [...fields, ...keys.map(({ operator }) => operator)].join();
  const hasNewValues = changed.size > 0 || dropped.length > 0;
  const checked = hasNewValues ? [] : (draft.old!.sql?.indexes ?? []).map(formOf);
  for (const index of indexes) {
    if (index.constraint !== 'exclusion' || checked.includes(formOf(index))) continue;
    if ((await queryLockedTable(conflictQuery(index, qualifiedName(name, schema), ddl), ddl)) > 0)
      throw sqlError('23P01', `could not create exclusion constraint "${index.name}"`, {
        constraint: index.name,
        detail: 'The keys of two existing rows conflict.',
      });
  }
}

/** Checks the existing rows against new domains, and against new constraints that call stored code. */
export async function checkByQuery(
  draft: TableDraft,
  { changed, dropped }: AffectedColumns,
  columns: readonly ColumnSpec[],
  sql: SqlDefinition,
): Promise<void> {
  const [{ ddl, name, schema }, old] = [draft, draft.old!];
  if (isCompositeOrDomain({ sql })) return;
  // New values have not met the old constraints either.
  const hasNewValues = changed.size > 0 || columns.some((each) => dropped.includes(each.name));
  for (const column of columns) {
    const domain = domainOf(column);
    const mayDiffer =
      changed.has(column.name) || dropped.includes(column.name) || column.generated !== undefined;
    if (
      domain !== undefined &&
      ((hasNewValues && mayDiffer) ||
        domain !== domainOf(old.columns!.find((each) => each.name === column.name)))
    )
      await checkColumnDomain(draft, column, ddl);
  }
  for (const { name: constraint, text, callsCode, isNotValid } of sql.checks ?? []) {
    if (
      callsCode !== true ||
      isNotValid === true ||
      (!hasNewValues &&
        old.sql?.checks?.some(
          (each) => keyOfStored(each.text) === keyOfStored(text) && !each.isNotValid,
        ))
    )
      continue;
    if (
      (await queryLockedTable(
        `SELECT FROM ${qualifiedName(name, schema)} WHERE NOT (${ddl.names.print(text)}) LIMIT 1`,
        ddl,
      )) > 0
    )
      throw sqlError(
        '23514',
        `check constraint "${constraint}" of relation "${name}" is violated by some row`,
        { constraint },
      );
  }
}

/** Counts the results of a query on the newest rows of a table, whose writers a schema change is holding off. */
export async function queryLockedTable(text: string, ddl: Ddl): Promise<number> {
  await ddl.session.schemaTransaction?.schema!.refresh();
  return (await ddl.scope.roles.unforced(() => ddl.run(ddl.parseStored(text)))).count;
}

/** @throws 23502 or 23514 if a stored value violates the domain of its column. */
async function checkColumnDomain(
  table: QualifiedName,
  column: ColumnSpec,
  ddl: Ddl,
): Promise<void> {
  const { name, schema, isArray } = domainOf(column)!;
  await queryLockedTable(
    `SELECT count(${quoteIdentifier(columnOfAttribute(column.name))}::${qualifiedName(name, schema)}${isArray === true ? '[]' : ''}) FROM ${qualifiedName(table.name, table.schema)}`,
    ddl,
  );
}
