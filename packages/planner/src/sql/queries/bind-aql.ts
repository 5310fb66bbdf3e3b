// The table functions aql(), traverse(), shortest_path() and pagerank(). Their AQL is bound into the plan of the SQL statement.

import { parse } from '@themisdb/aql';
import { isObject, isThemisError, type Value } from '@themisdb/base';
import { sqlError, types, unsupported, type pg, type SqlType } from '@themisdb/sql';
import { sqlNameOf, type CollectionInfo } from '@themisdb/catalog';
import { holdsNumbers } from '@themisdb/storage';
import { bindQuery } from '../../aql/bind.ts';
import { checkCopies } from '../../aql/copies.ts';
import { checkSize } from '../../aql/size.ts';
import type { Expression } from '../../plan/expression.ts';
import { integerKeyOf, keyPart } from '../../plan/graph/graph-node.ts';
import type { PlanNode } from '../../plan/node.ts';
import { eachNode } from '../../plan/strategy.ts';
import { bindArguments } from '../expressions/bind-call.ts';
import { asDocument, mustBe } from '../expressions/coerce.ts';
import type { Site } from '../context.ts';
import type { Column } from '../scope.ts';
import { namesOf, nodeAs } from '../tree.ts';
import { element, literal, member, typed, variable, type Typed } from '../expressions/typed.ts';
import { findRelation, tableColumns } from '../collection-table.ts';

/** The parameters of each function, of which the first `required` must be given. */
const signatures: Readonly<
  Record<string, { types: readonly SqlType[]; required: number; usage: string }>
> = {
  aql: {
    types: [types.text, types.jsonb],
    required: 1,
    usage: 'aql(query text [, parameters jsonb])',
  },
  traverse: {
    types: [types.text, types.text, types.int4, types.int4, types.text],
    required: 2,
    usage:
      'traverse(graph text, start text [, min_depth integer [, max_depth integer [, direction text]]])',
  },
  shortest_path: {
    types: [types.text, types.text, types.text, types.text, types.text],
    required: 3,
    usage: 'shortest_path(graph text, start text, target text [, direction text [, weight text]])',
  },
  pagerank: {
    types: [types.text, types.jsonb],
    required: 1,
    usage: 'pagerank(graph text [, options jsonb])',
  },
};

const embeddedLengthMax = 20_000;

/** Binds a call of one of these functions in FROM, and returns its columns. Returns undefined for other functions. */
export function bindAqlFunction(call: pg.FuncCall, site: Site): Column[] | undefined {
  const name = namesOf(call.funcname).join('.');
  if (!Object.hasOwn(signatures, name)) return undefined;
  const { context } = site;
  const { location } = call;
  const { types: wanted, required, usage } = signatures[name]!;
  const given = bindArguments(call, site);
  if (given.length < required || given.length > wanted.length)
    throw sqlError('42883', `function ${name} does not take ${given.length} arguments`, {
      hint: `The function is ${usage}.`,
      location,
    });
  const values = given.map((value, i) =>
    asDocument(mustBe(wanted[i]!, value, name, context), context),
  );
  const constantAt = (i: number, otherwise?: Value): Value => {
    const value = i < values.length ? values[i]!.constant : otherwise;
    if (value !== undefined && value !== null) return value;
    throw unsupported(
      `a null or variable argument ${i + 1} of ${name}()`,
      'Write it as a literal, because the plan depends on it.',
      location,
    );
  };
  const held = (value: Typed): Expression => context.let(value, site.nodes!).expression;

  if (name === 'aql') {
    if (isBeingStored(call, site))
      throw unsupported(
        'aql() in a view, a policy or another definition',
        'The names in its query could come to mean other objects. Call it from a function whose body is a string.',
        location,
      );
    const known = values[1] === undefined ? {} : values[1].constant;
    if (known !== undefined && !isObject(known))
      throw sqlError('22023', 'the parameters of aql() must be a JSON object', { location });
    const all = known === undefined ? held(values[1]!) : undefined;
    const parameter = (key: string): Expression =>
      all === undefined ? context.longLiteral(known![key]!) : member(all, key);
    const row = embed(constantAt(0) as string, known, parameter, site, location);
    return [{ name: 'value', get: () => typed(row, types.jsonb, [], { path: row }) }];
  }

  const written = constantAt(0) as string;
  const { catalog, namespace } = context.schema;
  const isGraph = catalog.findGraph(namespace, written) !== undefined;
  const [, schemaname, relname] = /^(?:([^.]+)\.)?(.*)$/s.exec(written)!;
  const graph = isGraph
    ? written
    : (findRelation({ relname: relname!, ...(schemaname && { schemaname }) }, context.schema)
        ?.name ?? written);
  const table = isGraph ? undefined : catalog.find(namespace, graph);
  if (table?.sql?.partitioning !== undefined)
    throw unsupported(`${name}() on a partitioned table`, 'Use WITH RECURSIVE.', location);
  if (isBeingStored(call, site)) noteEdgeTable(call, isGraph ? 'graph' : table, site);
  const source = isGraph ? 'GRAPH @graph' : '@@edges';
  const directionAt = (i: number): string => {
    const direction = constantAt(i, 'outbound') as string;
    if (/^(outbound|inbound|any)$/i.test(direction)) return direction.toUpperCase();
    throw sqlError('22023', `invalid direction "${direction}"`, {
      hint: 'Use outbound, inbound or any.',
      location,
    });
  };
  /** Runs a query whose results are arrays of the columns. */
  const rowsOf = (
    text: string,
    constants: Record<string, Value>,
    columns: Record<string, SqlType>,
  ): Column[] => {
    const known: Record<string, Value> = {
      '@edges': graph,
      graph,
      start: '',
      target: '',
      min: 0,
      max: Number.MAX_SAFE_INTEGER,
      ...constants,
    };
    const positions = { start: 1, target: 2, min: 2, max: 3 };
    const computed = new Map(
      Object.entries(positions)
        .filter(([key]) => text.includes(`@${key}`))
        .map(([key, i]) => [key, held(values[i]!)]),
    );
    const parameter = (key: string): Expression => computed.get(key) ?? literal(known[key]!);
    const row = embed(text, known, parameter, site, location);
    return Object.entries(columns).map(([column, type], i) => ({
      name: column,
      get: () =>
        typed(
          element(row, i),
          type,
          [],
          type === types.jsonb ? { path: element(row, i) } : { isNullable: false },
        ),
    }));
  };
  if (name === 'pagerank')
    return rowsOf(
      'FOR r IN PAGERANK(@graph, @options) RETURN [r.vertex, r.rank]',
      { options: constantAt(1, {}) },
      { vertex: types.text, rank: types.float8 },
    );
  const steps = { depth: types.int4, vertex: types.jsonb, edge: types.jsonb };
  if (name === 'shortest_path') {
    if (values.length > 4 && table?.columns !== undefined && isBeingStored(call, site))
      throw unsupported(
        'shortest_path() with a weight in a view, a policy or another definition',
        'The name of the weight could come to mean another column. Call it from a function whose body is a string.',
        location,
      );
    if (values.length > 4) mustHaveWeight(table, constantAt(4) as string, location);
    const options = values.length > 4 ? 'OPTIONS { weightAttribute: @weight }' : '';
    const path = `FOR v, e IN ${directionAt(3)} SHORTEST_PATH @start TO @target ${source} ${options} RETURN [v, e]`;
    const text = `LET path = (${path}) FOR i IN 0..LENGTH(path) FILTER i < LENGTH(path) RETURN [i, path[i][0], path[i][1]]`;
    return rowsOf(text, { weight: constantAt(4, '') }, steps);
  }
  const depthAt = (i: number, key: string): string | undefined =>
    values[i] && (typeof values[i].constant === 'number' ? String(values[i].constant) : key);
  const depthMin = depthAt(2, '@min') ?? '1';
  const depths = `${depthMin}..${depthAt(3, '@max') ?? depthMin}`;
  const ifNotNull = (depths.match(/@\w+/g) ?? [])
    .map((depth) => `FILTER ${depth} != null `)
    .join('');
  const columns = rowsOf(
    `${ifNotNull}FOR v, e, p IN ${depths} ${directionAt(4)} @start ${source} RETURN [LENGTH(p.edges), v, e, p.\`${keyPart}\`]`,
    {},
    { ...steps, key: types.text },
  );
  const key = columns.pop()!;
  const type = keyTypeOf(site.nodes!.at(-1)!);
  const get = (): Typed => typed(key.get().expression, type, [], { isNullable: true });
  return [...columns, { name: key.name, isHidden: true, get }];
}

/** The type of the column `key`, for the derived table of a traversal. */
function keyTypeOf(derived: PlanNode): SqlType {
  const { graph } = eachNode([derived]).find((node) => node.type === 'traversal')!;
  const end = integerKeyOf(graph);
  if (end === undefined) return types.text;
  return tableColumns(end.target).find(({ attribute }) => attribute === end.referenced)!.type;
}

/** Whether a call stands in the text of a definition. The functions that it expands have no locations. */
function isBeingStored({ location }: pg.FuncCall, { context: { schema } }: Site): boolean {
  return schema.isDefinition === true && schema.resolutions !== undefined && location !== undefined;
}

/** Ties a definition to the table that its first argument names now. An unknown name fails later. */
function noteEdgeTable(
  { funcname, args, location }: pg.FuncCall,
  table: CollectionInfo | 'graph' | undefined,
  { context }: Site,
): void {
  const cast = nodeAs(args![0], 'TypeCast');
  const name = nodeAs(cast?.arg ?? args![0], 'A_Const');
  // A type with a length would cut off the name that is stored.
  if (table === 'graph' || name === undefined || cast?.typeName?.typmods !== undefined)
    throw unsupported(
      `${namesOf(funcname)[0]}() in a definition with this first argument`,
      'Give the name of a table of edges as a literal, and not that of a graph.',
      location,
    );
  if (table !== undefined) context.schema.resolutions!.note(name.location, { named: table });
}

function mustHaveWeight(
  table: CollectionInfo | undefined,
  name: string,
  location: number | undefined,
): void {
  if (table?.columns === undefined) return;
  const column = table.columns.find((each) => each.name === name);
  if (column === undefined)
    throw sqlError('42703', `column "${name}" of relation "${sqlNameOf(table)}" does not exist`, {
      location,
    });
  if (!holdsNumbers(column) && column.type !== 'json')
    throw sqlError('42804', `the weight "${name}" must have a numeric type`, {
      hint: 'Add a generated column that converts it.',
      location,
    });
}

/**
 * Appends the nodes of an AQL query to the site, and returns the variable that holds its rows.
 *
 * @param params Undefined if the values are known only at run time.
 */
function embed(
  text: string,
  params: Readonly<Record<string, Value>> | undefined,
  parameter: (key: string) => Expression,
  { context, nodes }: Site,
  location: number | undefined,
): Expression {
  if (text.length > embeddedLengthMax)
    throw sqlError('54001', `the query of aql() is longer than ${embeddedLengthMax} characters`, {
      hint: 'Pass long values as parameters.',
      location,
    });
  const { catalog, namespace } = context.schema;
  try {
    const query = parse(text);
    checkSize(query, text);
    checkCopies(query, text);
    const host = {
      id: () => context.id(),
      variable: (hint?: string) => context.variable(hint),
      literals: context.literals,
      parameter,
      knowsParams: params !== undefined,
    };
    const { plan } = bindQuery(query, { text, namespace, catalog, params: params ?? {}, host });
    if (plan.modifies)
      throw unsupported('a write in aql()', 'Use INSERT, UPDATE or DELETE.', location);
    // SQL has no place for the warnings of AQL, such as that an option is ignored.
    const [warning] = plan.warnings;
    if (warning !== undefined)
      throw sqlError('22023', `in the query of aql(): ${warning.message}`, { location });
    for (const collection of plan.reads)
      for (const set of [context.reads, context.named]) set.add(collection);
    const row = context.variable('aql');
    nodes!.push({ type: 'derived', id: context.id(), variable: row, bodies: [plan.root] });
    return variable(row);
  } catch (error) {
    if (!isThemisError(error) || error.position === undefined) throw error;
    // The position refers to the AQL text, which the client would take for a position in the statement.
    const { line, column } = error.position;
    const sqlstate = error.code.endsWith('NOT_FOUND')
      ? '42P01'
      : error.code === 'NOT_IMPLEMENTED'
        ? '0A000'
        : '42601';
    throw sqlError(sqlstate, error.message, {
      detail: `At line ${line}, column ${column} of the AQL query: ${text.slice(0, 200)}`,
      location,
    });
  }
}
