/** Compiles a root field, with all its nesting, to one AQL query whose rows have the shape of the response. */
import { GraphQLError } from 'graphql';
import { isObject, makeObject, type Value, type ValueObject } from '@themisdb/base';
import { metricSyntax } from '@themisdb/database';
import type { Table, TableField } from './model.ts';
import {
  cursorOf,
  rangesAfter,
  sortClause,
  sortKeysOf,
  withTieBreaker,
  type SortKey,
} from './ordering.ts';
import type { QueryWriter } from './query-writer.ts';
import { textPaths, vectorIndexes } from './search.ts';
import type { Arguments, Selected } from './selection.ts';
import { attributeOf, comparison, fieldOf } from './subject.ts';

interface RowScope {
  readonly table: Table;
  readonly row: string;
  readonly keys?: readonly SortKey[];
  readonly score?: string | undefined;
}

/** Returns one row for each element of a list, and otherwise at most one. */
export function compileField(
  writer: QueryWriter,
  field: TableField,
  selected: Selected,
  parent: string = '',
): string {
  const { kind, table, link } = field;
  const { args, children } = selected;
  if (kind === 'insert' || kind === 'update' || kind === 'delete')
    return mutation(writer, field, selected);
  const row = writer.variable();
  let text = writer.loop(field, row, parent);
  if (kind === 'one') {
    for (const name of link === undefined ? table.key : [])
      text += ` FILTER ${comparison(writer, fieldOf(row, table, name), '_eq', args[name] as Value)}`;
    return `${text} RETURN ${projection(writer, { table, row }, children)}`;
  }
  if (typeof args['search'] === 'string')
    text += ` SEARCH FULLTEXT([${textPaths(table)
      .map((steps) => attributeOf(row, ...steps))
      .join(', ')}], ${writer.bind(args['search'])})`;
  text += writer.filter(field, row, args['where']);
  if (kind === 'list') return page(writer, { table, row }, selected, text);
  const count = writer.variable();
  return `${text} COLLECT WITH COUNT INTO ${count} RETURN ${count}`;
}

function page(
  writer: QueryWriter,
  { table, row }: RowScope,
  { args, children }: Selected,
  loop: string,
): string {
  const {
    limit = null,
    offset = null,
    after = null,
  } = args as { limit?: number | null; offset?: number | null; after?: string | null };
  if ((limit ?? 0) < 0 || (offset ?? 0) < 0)
    throw new GraphQLError('The arguments limit and offset must not be negative.');
  const rank = ranking(writer, { table, row }, args);
  let text = loop + (rank?.text ?? '');
  let keys = sortKeysOf(writer, table, row, args['order_by']);
  if (keys.length === 0 && rank !== undefined) keys = [rank.key];
  if (after !== null || children.some(({ name }) => name === '_cursor'))
    keys = withTieBreaker(keys, table, row);
  const sort = sortClause(keys);
  const ranges = after === null ? [] : rangesAfter(writer, keys, after);
  if (ranges.length === 2 && limit !== null && rank === undefined) {
    // An index can serve each range, but not their union.
    const count = writer.bind(limit + (offset ?? 0));
    const [head, tail] = ranges.map(
      (range) => `(${loop} FILTER ${range}${sort} LIMIT ${count} RETURN ${row}._key)`,
    );
    const first = writer.variable();
    const found = writer.variable();
    text = `LET ${first} = ${head} LET ${found} = APPEND(${first}, LENGTH(${first}) < ${count} ? ${tail} : []) ${loop} FILTER ${row}._key IN ${found}`;
  }
  if (ranges.length > 0) text += ` FILTER ${ranges.join(' OR ')}`;
  text += sort;
  if (offset !== null) text += ` LIMIT ${writer.bind(offset)}, ${writer.bind(limit ?? 2 ** 31)}`;
  else if (limit !== null) text += ` LIMIT ${writer.bind(limit)}`;
  return `${text} RETURN ${projection(writer, { table, row, keys, score: rank?.score }, children)}`;
}

/** Computes the relevance in a text or vector search. */
function ranking(
  writer: QueryWriter,
  { table, row }: RowScope,
  args: Arguments,
): { text: string; key: SortKey; score: string } | undefined {
  const isGiven = (name: string): boolean => (args[name] ?? null) !== null;
  const [name, another] = Object.keys(args).filter(
    (each) => /^(search$|near_)/.test(each) && isGiven(each),
  );
  if (name === undefined) return undefined;
  if (another !== undefined)
    throw new GraphQLError(`The arguments ${name} and ${another} cannot be combined.`);
  const value = writer.variable();
  if (name === 'search')
    return {
      text: ` LET ${value} = BM25(${row})`,
      key: { value, isDescending: true },
      score: value,
    };
  if (!isGiven('limit') || isGiven('order_by'))
    throw new GraphQLError(`The argument ${name} needs a limit, and no order_by.`);
  const index = vectorIndexes(table).get(name)!;
  const { call, order, score } = metricSyntax(index);
  return {
    text: ` LET ${value} = ${call}(${attributeOf(row, ...index.paths[0]!.steps)}, ${writer.bind(args[name])})`,
    key: { value, isDescending: order === 'DESC' },
    score: score.replace('near', value),
  };
}

function objectOf(
  children: readonly Selected[],
  typeName: string,
  write: (child: Selected) => string,
): string {
  return `{ ${children.map((child) => `"${child.alias}": ${child.name === '__typename' ? `"${typeName}"` : write(child)}`).join(', ')} }`;
}

function projection(
  writer: QueryWriter,
  { table, row, keys, score = 'null' }: RowScope,
  children: readonly Selected[],
): string {
  return objectOf(children, table.name, (child) => {
    const column = table.columns.get(child.name);
    if (column !== undefined) {
      const value = attributeOf(row, column.attribute);
      return column.scalar === 'Decimal'
        ? `(${value} == null ? null : TO_STRING(${value}))`
        : value;
    }
    const relation = table.relations.get(child.name);
    if (relation !== undefined)
      return `${relation.kind === 'list' ? '' : 'FIRST'}(${compileField(writer, relation, child, row)})`;
    if (child.name !== '_cursor')
      return child.name === '_score' ? score : writer.pathOf(row, child.args);
    writer.spend(keys?.length ?? 0);
    return cursorOf(keys ?? withTieBreaker([], table, row));
  });
}

function mutation(writer: QueryWriter, field: TableField, { args, children }: Selected): string {
  const { kind, table } = field;
  const [row, written, target] = [writer.variable(), writer.variable(), `\`${table.info.name}\``];
  let text: string;
  if (kind === 'insert')
    text = `FOR ${row} IN ${writer.bind((args['objects'] as Arguments[]).map((each) => documentOf(table, each)))} INSERT ${row} INTO ${target}`;
  else {
    text = writer.loop(field, row, '') + writer.filter(field, row, args['where']);
    text +=
      kind === 'delete'
        ? ` REMOVE ${row} IN ${target}`
        : ` UPDATE ${row} WITH ${patchOf(writer, { table, row }, args)} IN ${target} OPTIONS { mergeObjects: false }`;
  }
  // A caller may be allowed to write rows that it cannot read.
  const kept = children.every(({ name }) => name !== 'returning')
    ? '1'
    : kind === 'delete'
      ? 'OLD'
      : 'NEW';
  const result = objectOf(children, `${table.name}__result`, (child) => {
    if (child.name === 'affected_rows') return `LENGTH(${written})`;
    const each = writer.variable();
    return `(FOR ${each} IN ${written} RETURN ${projection(writer, { table, row: each }, child.children)})`;
  });
  return `LET ${written} = (${text} RETURN ${kept}) RETURN ${result}`;
}

function patchOf(writer: QueryWriter, { table, row }: RowScope, args: Arguments): string {
  const [set, amounts] = ['_set', '_inc'].map((name) =>
    documentOf(table, (args[name] ?? {}) as Arguments),
  ) as [ValueObject, ValueObject];
  const sums = Object.entries(amounts).map(([attribute, amount]) => {
    writer.spend(1);
    const column = [...table.columns.values()].find((each) => each.attribute === attribute);
    const isNumber =
      typeof amount === 'string'
        ? column?.scalar === 'Decimal'
        : typeof amount === 'number' || typeof amount === 'bigint';
    if (!isNumber || attribute in set)
      throw new GraphQLError(
        `"${attribute}" in _inc must be a number, and must not also be in _set.`,
      );
    const value = attributeOf(row, attribute);
    // As in SQL, a null column stays null. A missing attribute of a document counts as 0.
    const guard = table.info.columns === undefined ? '' : `${value} == null ? null : `;
    return `${JSON.stringify(attribute)}: ${guard}${value} + ${writer.bind(amount)}`;
  });
  return sums.length === 0
    ? writer.bind(set)
    : `MERGE(${writer.bind(set)}, { ${sums.join(', ')} })`;
}

function documentOf(
  { columns }: Table,
  { _document: rest = {}, ...fields }: Arguments,
): ValueObject {
  if (!isObject(rest as Value)) throw new GraphQLError('The field _document must be an object.');
  const document = Object.assign(makeObject(), rest);
  for (const [name, value] of Object.entries(fields))
    document[columns.get(name)!.attribute] = value as Value;
  return document;
}
