// Declares documents, edges, graphs, vectors and time series. See also system-catalog/models.ts.

import { objectFrom, type Value, type ValueObject } from '@themisdb/base';
import {
  storedNameOf,
  sqlNameOf,
  type CollectionInfo,
  type CollectionSpec,
  type SchemaSpec,
  type SqlGraph,
} from '@themisdb/catalog';
import { mustName } from '@themisdb/protocol';
import { sqlTree, tableColumns } from '@themisdb/planner';
import { sqlError, types, unsupported, utcContext, type pg, type SqlType } from '@themisdb/sql';
import { mayHoldEdges } from '@themisdb/storage';
import { optionPair } from '../../system-catalog/databases.ts';
import { tableOptions } from '../../system-catalog/models.ts';
import { isOn, optionsOf, type Ddl } from '../ddl-context.ts';
import { checkedOptions } from './options.ts';
import type { TableDraft } from './table-draft.ts';
import { encryptionOption, objectOption } from './json-options.ts';
import { tuningAfter } from './tuning.ts';
import { isWholeOption } from './placement.ts';

type Options = ReadonlyMap<string, string>;
type Declaration = Omit<CollectionSpec, 'name'>;

const { text, jsonb } = types;
/** The columns that each access method provides. A statement may repeat them, as a dump does. */
const ownColumns: Readonly<Record<string, Readonly<Record<string, SqlType>>>> = {
  document: { _key: text, doc: jsonb },
  vector: { _key: text, doc: jsonb },
  edge: { _key: text, _from: text, _to: text, doc: jsonb },
  timeseries: { time: types.timestamptz, value: types.float8, tags: jsonb },
};
const jsonTypes = new Map([
  [text, 'string'],
  [types.int8, 'integer'],
  [types.int4, 'integer'],
  [types.float8, 'number'],
  [types.bool, 'boolean'],
]);

/** Reads an interval. A month has 30 days. */
export function secondsOf(interval: string): number {
  const [months, days, micros] = types.interval.input(interval, utcContext) as [
    number,
    number,
    number,
  ];
  return (30 * months + days) * 86_400 + micros / 1e6;
}

/** The parts of a declaration that ALTER TABLE can change too. */
function alterableParts(
  options: Options,
  table: Declaration,
  ddl: Ddl,
): Pick<Declaration, 'retention' | 'schema'> & { readonly graphs: SqlGraph[] | undefined } {
  const [retention, graphs] = [options.get('retention'), options.get('graphs')];
  if (graphs !== undefined && !mayHoldEdges(table) && !(table.columns !== undefined && isDump(ddl)))
    throw sqlError('22023', 'only a table of edges can have the parameter "graphs"', {
      hint: 'Add USING edge, the text columns _from and _to, or exactly two foreign keys.',
    });
  return {
    retention:
      retention &&
      types.interval.output(types.interval.input(retention, utcContext), {
        ...utcContext,
        formats: {
          intervalStyle: 'iso_8601',
          byteaOutput: 'hex',
          extraFloatDigits: 1,
          dateOrder: 'MDY',
        },
      }),
    schema: schemaOf(options),
    graphs: graphs?.split(';').map((each) => graphOf(each, ddl)),
  };
}

function schemaOf(options: Options): SchemaSpec | undefined {
  const rule = objectOption(options, 'json_schema');
  if (rule === undefined) return undefined;
  const level = (options.get('json_schema_level') ?? 'strict') as SchemaSpec['level'];
  return { rule, level, message: options.get('json_schema_message') };
}

function graphOf(declaration: string, ddl: Ddl): SqlGraph {
  const rest = declaration.trimEnd().replace(/\son delete cascade$/i, '');
  const onDelete = rest === declaration.trimEnd() ? undefined : 'cascade';
  const [, name, ...ends] = /^([^:>]+):([^:>]+)->([^:>+]+)(?:\+([^:>]+))?$/.exec(rest) ?? [];
  if (name === undefined)
    throw sqlError(
      '22023',
      `invalid value for parameter "graphs": "${declaration.slice(0, 200)}"`,
      {
        hint: "Name the graph and the tables that the edges connect, as in 'social: people -> people, pages'.",
      },
    );
  mustName(name.trim(), 'graph');
  const [from, to, orphans] = ends.map((list: string | undefined) =>
    list?.split(',').map((each) => vertexCollection(each.trim(), ddl)),
  );
  return { name: name.trim(), from: from!, to: to!, orphans, onDelete };
}

function vertexCollection(shown: string, ddl: Ddl): string {
  if (!isDump(ddl)) return ddl.collections.get(shown).name;
  const { catalog, namespace } = ddl.session;
  return mustName(
    storedNameOf(shown, (name) => catalog.find(namespace, name)),
    'collection',
  );
}

/** A dump switches this setting off, and may create vertices and foreign keys later. */
function isDump(ddl: Ddl): boolean {
  return !isOn(ddl.scope.setting('check_function_bodies'));
}

/** Adds the storage parameters to the declaration of a new table. */
export function withOptions(spec: Declaration, options: Options, ddl: Ddl): Declaration {
  const { retention, graphs, schema = spec.schema } = alterableParts(options, spec, ddl);
  const isGraph = options.get('urn_model') === 'graph' && spec.model === 'document';
  const stray = [
    !isGraph && 'urn_model',
    !spec.vector && 'metric',
    ...(options.has('json_schema') ? [] : ['json_schema_level', 'json_schema_message']),
  ].find((name) => name && options.has(name));
  if (stray)
    throw sqlError(
      '22023',
      `the parameter ${stray} = '${options.get(stray)}' does not apply to this table`,
    );
  if (graphs !== undefined) ddl.mustManageAll();
  return {
    ...spec,
    model: isGraph ? 'graph' : spec.model,
    shardKey: spec.shardKey ?? options.get('shard_key'),
    isWhole: isWholeOption(options, spec.shardKey ?? options.get('shard_key')),
    disjoint: isOn(options.get('disjoint')) || undefined,
    vector: spec.vector && { ...spec.vector, metric: options.get('metric') },
    encryption: spec.encryption ?? encryptionOption(options),
    retention,
    schema,
    sql: { ...spec.sql, graphs },
  };
}

export function entityTypeOf(draft: TableDraft): Declaration['type'] {
  if (!draft.hasEnds) return 'document';
  for (const end of ['_from', '_to']) draft.change(end, { notNull: true });
  return 'edge';
}

/** Declares a collection without fixed columns. The listed ones become the properties of its JSON Schema. */
export function declareModel(method: string, elements: readonly pg.Node[], ddl: Ddl): Declaration {
  const own = ownColumns[method]!;
  const properties = new Map<string, Value>();
  const required: string[] = [];
  let vector: Declaration['vector'];
  const refusal = (what: string): Error =>
    unsupported(
      `${what} in a table USING ${method}`,
      method === 'timeseries'
        ? 'Its columns are time timestamptz, value double precision and tags jsonb. Tags need no declaration.'
        : 'Its columns can be text, bigint, double precision, boolean or jsonb, and NOT NULL. For other rules, use the parameter json_schema or an ordinary table.',
    );
  for (const element of elements) {
    if (!('ColumnDef' in element)) throw refusal('a table constraint or LIKE');
    const { colname, typeName, constraints, collClause } = element.ColumnDef;
    const name = colname!;
    const { type, typmod } = sqlTree.resolveTypeName(typeName!, ddl.names);
    const kinds = sqlTree.nodesAs(constraints, 'Constraint').map(({ contype }) => contype!);
    if (
      collClause ||
      !kinds.every(
        (kind) => kind.endsWith('NULL') || (kind === 'CONSTR_PRIMARY' && name === '_key'),
      )
    )
      throw refusal(`the constraint or default of column "${name}"`);
    if (properties.has(name)) throw sqlError('42701', `column "${name}" specified more than once`);
    if (own[name] === type) continue;
    if (method === 'vector' && type === types.vector && typmod > 0 && vector === undefined) {
      vector = { field: name, dimension: typmod };
      continue;
    }
    const jsonType = jsonTypes.get(type);
    if (
      method === 'timeseries' ||
      name === 'doc' ||
      name.startsWith('_') ||
      (!jsonType && type !== jsonb)
    )
      throw refusal(`the column "${name}" of type ${type.displayName}`);
    const isRequired = kinds.includes('CONSTR_NOTNULL');
    if (isRequired) required.push(name);
    properties.set(
      name,
      objectFrom(jsonType ? { type: isRequired ? jsonType : [jsonType, 'null'] } : {}),
    );
  }
  if (method === 'vector' && vector === undefined)
    throw sqlError('42P16', 'a table USING vector needs a column of type vector(n)');
  const rule = objectFrom({ properties: objectFrom(Object.fromEntries(properties)), required });
  return {
    model: method === 'vector' || method === 'timeseries' ? method : 'document',
    type: method === 'edge' ? method : 'document',
    vector,
    schema: properties.size === 0 ? undefined : { rule, level: 'strict' },
  };
}

/** Runs a command of ALTER TABLE that concerns the data model. Returns false for any other command. */
export async function tryAlterModel(
  table: CollectionInfo,
  command: pg.AlterTableCmd,
  ddl: Ddl,
): Promise<boolean> {
  const { subtype, def } = command;
  const { contype, keys } = sqlTree.nodeAs(def, 'Constraint') ?? {};
  // A dump adds the primary key that every collection has.
  if (contype === 'CONSTR_PRIMARY')
    return table.columns === undefined && sqlTree.namesOf(keys).join() === '_key';
  if (subtype !== 'AT_SetRelOptions' && subtype !== 'AT_ResetRelOptions') return false;
  const isReset = subtype === 'AT_ResetRelOptions';
  const given = isReset
    ? optionsOf(sqlTree.itemsOf(def))
    : checkedOptions(sqlTree.itemsOf(def), 'table');
  const names = [...given.keys()];
  if (!isReset && table.columns === undefined && names.join() === 'encryption') {
    const sql = table.sql && { definition: table.sql };
    await ddl.collections.alter(table.name, { encryption: encryptionOption(given), sql });
    return true;
  }
  if (table.columns === undefined && names.every((name) => /^(audit|refers_to)$/.test(name))) {
    const tuning = tuningAfter(table.sql?.tuning, command, 'table');
    await ddl.collections.alter(table.name, { sql: { definition: { ...table.sql, tuning } } });
    return true;
  }
  if (!names.every((name) => /^(retention$|graphs$|json_schema)/.test(name))) return false;
  const kept = (tableOptions(table) ?? []).map(optionPair).filter(([name]) => !given.has(name));
  const {
    retention = null,
    schema = null,
    graphs,
  } = alterableParts(new Map([...kept, ...(isReset ? [] : given)]), table, ddl);
  if (given.has('graphs')) ddl.mustManageAll();
  const definition = given.has('graphs') ? { ...table.sql, graphs } : table.sql;
  await ddl.collections.alter(table.name, {
    ...(given.has('retention') && { retention }),
    ...(names.some((name) => name.startsWith('json_schema')) && { schema }),
    ...(definition && { sql: { definition } }),
  });
  return true;
}

/** Runs ADD COLUMN for documents, by extending their JSON Schema. Returns false for any other statement. */
export async function tryAddProperties(
  table: CollectionInfo,
  commands: readonly pg.AlterTableCmd[],
  ddl: Ddl,
): Promise<boolean> {
  if (table.columns !== undefined || commands.some(({ subtype }) => subtype !== 'AT_AddColumn'))
    return false;
  const added = commands.flatMap(({ def, missing_ok }) => {
    const name = sqlTree.nodeAs(def, 'ColumnDef')!.colname!;
    if (tableColumns(table).every((column) => column.name !== name)) return [def!];
    const message = `column "${name}" of relation "${sqlNameOf(table)}" already exists`;
    if (missing_ok !== true) throw sqlError('42701', message);
    ddl.notice(`${message}, skipping`, '42701');
    return [];
  });
  const { schema } = declareModel(
    table.model === 'timeseries' ? table.model : 'document',
    added,
    ddl,
  );
  if (schema === undefined) return true;
  const rules = [table.schema?.rule ?? {}, schema.rule];
  const rule = objectFrom({
    ...rules[0],
    properties: objectFrom(
      Object.fromEntries(
        rules.flatMap((each) => Object.entries((each['properties'] ?? {}) as ValueObject)),
      ),
    ),
    required: [...new Set(rules.flatMap((each) => (each['required'] ?? []) as string[]))],
  });
  await ddl.collections.alter(table.name, { schema: { ...(table.schema ?? schema), rule } });
  return true;
}
