// The body of a function in the language SQL.
import { isInput, type ResultColumn, sqlTree } from '@themisdb/planner';
import {
  findCast,
  sqlError,
  types,
  type SqlParser,
  type SqlType,
  type ParsedStatement,
} from '@themisdb/sql';
import type { SqlRoutine } from '@themisdb/catalog';
import { mustHaveParsableLength } from './parser.ts';
import { Namespace } from './reader.ts';
import type { Sql } from './syntax.ts';

/** Parses a text that `printStored` has made. */
export function parsePrinted(text: string, parser: SqlParser): ParsedStatement {
  // The comment keeps the caches from taking it for a statement of a client.
  return {
    text: `${text} -- stored`,
    offset: 0,
    tree: sqlTree.markStored(parser.parse(text)[0]!.tree),
  };
}

/** The names in a body, whose slots are the input parameters. */
export function bodyNames({ name, parameters }: SqlRoutine): Namespace {
  const names = new Namespace(name, parameters.filter(isInput));
  names.conflict = 'use_column';
  return names;
}

/** Parses a body that is given as a string. */
export function parseSqlBody(routine: SqlRoutine, parser: SqlParser): Sql[] {
  mustHaveParsableLength(routine.body);
  const names = bodyNames(routine);
  return parser.parse(routine.body).map((parsed) => names.link(parsed));
}

/** Whether the result of a function is the only column of its last statement, instead of the whole row. @throws 42P13 */
export function returnsColumn(
  { kind }: SqlRoutine,
  columns: readonly ResultColumn[] | undefined,
  result: SqlType,
): boolean {
  const mismatch = (detail: string): Error =>
    sqlError('42P13', `return type mismatch in function declared to return ${result.displayName}`, {
      detail,
    });
  const fits = (from: SqlType, to: SqlType): boolean =>
    findCast(from, to, 'assignment') !== undefined;
  if (columns === undefined)
    throw mismatch("Function's final statement must be SELECT or INSERT/UPDATE/DELETE RETURNING.");
  if (kind !== 'procedure' && columns.length === 1 && fits(columns[0]!.type, result)) return true;
  const { fields } = result;
  if (
    result === types.record ||
    (fields?.length === columns.length &&
      fields.every(({ type }, i) => fits(columns[i]!.type, type)))
  )
    return false;
  throw mismatch(
    `The final statement returns (${columns.map(({ type }) => type.displayName).join(', ')}).`,
  );
}
