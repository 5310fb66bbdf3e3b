// The system tables and functions that describe the functions and triggers of users.
import { toHex, utf8Encode, type Value } from '@themisdb/base';
import {
  sqlSchemaOf,
  type CollectionInfo,
  type SqlName,
  type SqlParameter,
  type SqlRoutine,
  type SqlTrigger,
  type SqlTypeName,
  type TriggerEvent,
  oidOfCollection,
  oidOfPart,
  type StoredSql,
  oidsIn,
} from '@themisdb/catalog';
import { isInput, isOutput } from '@themisdb/planner';
import {
  qualifiedName,
  quoteIdentifier,
  quoteLiteral,
  sqlError,
  parseQualifiedName,
} from '@themisdb/sql';
import { aclOf, ownerOidOf } from './tables/access-rows.ts';
import { BoundText } from './names/bound-text.ts';
import { optionPair } from './databases.ts';
import { define } from './functions/define-function.ts';
import { expressionDefinition } from './functions/definitions.ts';
import { routineByOid, routinesNamed, type ListedRoutine } from './tables/listed-routines.ts';
import { parentRelation } from './tables/partition-rows.ts';
import { columnNumber, type Relation } from './names/relations.ts';
import { namesIn } from './names/search-path.ts';
import type { SessionCatalog } from './session-catalog.ts';
import { inExpression, type QualifiedName } from './names/stored-text.ts';
import { perRelation, type RowSource, type SystemRow } from './tables/system-row.ts';

const languageOids = { internal: 12, sql: 14, plpgsql: 13_565 };
const modeCodes = { in: 'i', out: 'o', inout: 'b', variadic: 'v', table: 't' };
/** The bits of `pg_trigger.tgtype`, in the order in which a definition lists the events. */
export const eventBits: Readonly<Record<TriggerEvent, number>> = {
  insert: 4,
  delete: 8,
  update: 16,
  truncate: 32,
};

function perRoutine(
  rowsOf: (
    routine: SqlRoutine,
    entry: CollectionInfo,
    catalog: SessionCatalog,
  ) => SystemRow | readonly SystemRow[],
): RowSource {
  return (catalog) =>
    catalog.relations.others.flatMap((entry) =>
      entry.sql!.routine ? rowsOf(entry.sql!.routine, entry, catalog) : [],
    );
}

function triggerFunctionOid(
  { schema, name }: SqlName,
  catalog: SessionCatalog,
): number | undefined {
  const entry = catalog.routines(name, schema).find((each) => catalog.inputOids(each).length === 0);
  return entry ? oidOfCollection(entry) : routinesNamed(name)[0]?.oid;
}

function supportFunctionOid(name: StoredSql): number | undefined {
  return typeof name === 'string'
    ? routinesNamed(parseQualifiedName(name)[0]!)[0]?.oid
    : oidsIn(name)[0];
}

export const userRoutineRows: RowSource = perRoutine((routine, entry, catalog) => {
  const {
    name,
    kind,
    language,
    parameters,
    returnsSet,
    cost = kind === 'aggregate' ? 1 : 100,
  } = routine;
  const hasModes = parameters.some(({ mode }) => mode !== 'in');
  const variadic = parameters.find(({ mode }) => mode === 'variadic');
  const defaults = parameters.flatMap((each) => each.default ?? []);
  return {
    oid: oidOfCollection(entry),
    proname: name,
    pronamespace: catalog.relations.schemaOid(sqlSchemaOf(entry)),
    proowner: ownerOidOf(entry, catalog),
    proacl: aclOf(entry, catalog),
    prolang: languageOids[language],
    procost: cost,
    prorows: routine.rows ?? (returnsSet === true ? 1000 : 0),
    provariadic: variadic && catalog.oidOfType({ ...variadic.type, isArray: false }),
    prokind: kind[0],
    prosecdef: routine.isSecurityDefiner,
    proleakproof: routine.isLeakproof,
    proisstrict: routine.isStrict,
    proretset: returnsSet,
    provolatile: routine.volatility[0],
    proparallel: routine.parallel?.[0] ?? 'u',
    pronargs: parameters.filter(isInput).length,
    pronargdefaults: defaults.length,
    prorettype: catalog.oidOfType(routine.result),
    proargtypes: catalog.inputOids(entry),
    proallargtypes: hasModes ? parameters.map(({ type }) => catalog.oidOfType(type)) : null,
    proargmodes: hasModes ? parameters.map(({ mode }) => modeCodes[mode]) : null,
    proargnames: parameters.some((each) => each.name)
      ? parameters.map((each) => each.name ?? '')
      : null,
    proargdefaults: defaults.map((each) => catalog.print(each)).join(', ') || null,
    prosrc: routine.body,
    prosqlbody: sqlBodyOf(routine, catalog),
    proconfig: routine.settings,
  };
});

export function triggersOf({ collection }: Relation): (SqlTrigger & { readonly oid: number })[] {
  return (collection.sql?.triggers ?? []).map((trigger) => ({
    ...trigger,
    oid: oidOfPart(collection, `trigger:${trigger.name}`),
  }));
}

const qualified = (
  prefix: string,
  { databaseName }: SessionCatalog,
  schema: string,
  name: string,
): SystemRow => ({
  [`${prefix}_catalog`]: databaseName,
  [`${prefix}_schema`]: schema,
  [`${prefix}_name`]: name,
});
const specific = (entry: CollectionInfo, catalog: SessionCatalog): SystemRow =>
  qualified(
    'specific',
    catalog,
    sqlSchemaOf(entry),
    `${entry.sql!.routine!.name}_${oidOfCollection(entry)}`,
  );
const typeText = (type: SqlTypeName, catalog: SessionCatalog): string =>
  catalog.typeName(catalog.oidOfType(type))!;

function typeColumns(prefix: string, type: SqlTypeName, catalog: SessionCatalog): SystemRow {
  const { schema, name, isArray = false } = type;
  return {
    data_type: isArray
      ? 'ARRAY'
      : schema === 'pg_catalog'
        ? typeText(type, catalog)
        : 'USER-DEFINED',
    ...qualified(prefix, catalog, schema, isArray ? `_${name}` : name),
  };
}

export const codeRows: Readonly<Record<string, RowSource>> = {
  pg_aggregate: perRoutine(({ aggregate }, entry, catalog) =>
    aggregate === undefined
      ? []
      : {
          aggfnoid: oidOfCollection(entry),
          aggkind: 'n',
          aggtransfn: supportFunctionOid(aggregate.step),
          aggfinalfn: aggregate.final && supportFunctionOid(aggregate.final),
          aggfinalmodify: 'r',
          aggmfinalmodify: 'r',
          aggtranstype: catalog.oidOfType(aggregate.state),
          agginitval: aggregate.initial,
        },
  ),
  pg_trigger: perRelation('r', (table, catalog) =>
    triggersOf(table).map((trigger) => ({
      oid: trigger.oid,
      tgrelid: table.oid,
      tgparentid: [parentRelation(table, catalog) ?? []]
        .flat()
        .flatMap(triggersOf)
        .find(({ name, level }) => name === trigger.name && level === 'row')?.oid,
      tgname: trigger.name,
      tgfoid: triggerFunctionOid(trigger.function, catalog),
      tgtype: trigger.events.reduce(
        (bits, event) => bits + eventBits[event],
        Number(trigger.level === 'row') + 2 * Number(trigger.timing === 'before'),
      ),
      tgenabled: trigger.enabled,
      tgdeferrable: trigger.deferrable !== undefined,
      tginitdeferred: trigger.deferrable === 'deferred',
      tgnargs: trigger.args.length,
      tgattr: (trigger.columns ?? []).map((name) => columnNumber(table, name)),
      tgargs: toHex(utf8Encode(trigger.args.map((each) => `${each}\0`).join(''))),
      tgqual: trigger.condition && catalog.print(trigger.condition),
      tgoldtable: trigger.oldTable,
      tgnewtable: trigger.newTable,
    })),
  ),
  triggers: perRelation('r', (table, catalog) =>
    triggersOf(table).flatMap((trigger, i, all) =>
      trigger.events
        .filter((event) => event !== 'truncate')
        .map((event) => ({
          ...qualified('trigger', catalog, table.schema, trigger.name),
          ...qualified('event_object', catalog, table.schema, table.name),
          event_manipulation: event.toUpperCase(),
          event_object_table: table.name,
          action_order: all
            .slice(0, i + 1)
            .filter(
              ({ timing, level, events }) =>
                timing === trigger.timing && level === trigger.level && events.includes(event),
            ).length,
          action_condition: conditionOf(trigger, table, false, catalog),
          action_statement: actionOf(trigger, catalog),
          action_orientation: trigger.level.toUpperCase(),
          action_timing: trigger.timing.toUpperCase(),
          action_reference_old_table: trigger.oldTable,
          action_reference_new_table: trigger.newTable,
        })),
    ),
  ),
  routines: perRoutine(
    ({ name, kind, result, language, body, volatility, isSecurityDefiner }, entry, catalog) => ({
      ...specific(entry, catalog),
      ...qualified('routine', catalog, sqlSchemaOf(entry), name),
      ...(kind !== 'procedure' && typeColumns('type_udt', result, catalog)),
      routine_type: kind === 'aggregate' ? null : kind.toUpperCase(),
      routine_body: language === 'sql' ? 'SQL' : 'EXTERNAL',
      routine_definition: body,
      external_language: language.toUpperCase(),
      is_deterministic: volatility === 'immutable' ? 'YES' : 'NO',
      security_type: isSecurityDefiner === true ? 'DEFINER' : 'INVOKER',
    }),
  ),
  parameters: perRoutine(({ parameters }, entry, catalog) =>
    parameters.map((each, i) => ({
      ...specific(entry, catalog),
      ...typeColumns('udt', each.type, catalog),
      ordinal_position: i + 1,
      parameter_mode: (isInput(each) ? 'IN' : '') + (isOutput(each) ? 'OUT' : ''),
      parameter_name: each.name,
      parameter_default: defaultOf(each, catalog),
    })),
  ),
};

function defaultOf({ default: text }: SqlParameter, catalog: SessionCatalog): string | undefined {
  return text && expressionDefinition(text, undefined, false, catalog);
}

function parameterList(
  { parameters, kind }: SqlRoutine,
  part: 'all' | 'identity' | 'table',
  catalog: SessionCatalog,
): string {
  return parameters
    .filter(({ mode }) => (mode === 'table') === (part === 'table'))
    .map((each) =>
      [
        each.mode !== 'table' &&
          (each.mode !== 'in' || kind === 'procedure') &&
          each.mode.toUpperCase(),
        each.name && quoteIdentifier(each.name),
        typeText(each.type, catalog),
        part === 'all' && each.default && `DEFAULT ${defaultOf(each, catalog)}`,
      ]
        .filter(Boolean)
        .join(' '),
    )
    .join(', ');
}

function resultOf(routine: SqlRoutine, catalog: SessionCatalog): string | undefined {
  const table = parameterList(routine, 'table', catalog);
  if (routine.kind === 'procedure') return undefined;
  return table
    ? `TABLE(${table})`
    : (routine.returnsSet === true ? 'SETOF ' : '') + typeText(routine.result, catalog);
}

function sqlBodyOf({ statements }: SqlRoutine, catalog: SessionCatalog): string | undefined {
  return (
    statements &&
    `BEGIN ATOMIC\n${statements.map((text) => ` ${catalog.shownStatement(text)};\n`).join('')}END`
  );
}

function functionDefinition(
  routine: SqlRoutine,
  catalog: SessionCatalog,
  entry: CollectionInfo,
): string {
  const {
    kind,
    name,
    body,
    volatility,
    parallel = 'unsafe',
    cost = 100,
    rows = 1000,
    settings = [],
  } = routine;
  if (kind === 'aggregate') throw sqlError('42809', `"${name}" is an aggregate function`);
  let quote = `$${kind}`;
  while (body.includes(quote)) quote += 'x';
  const flags = [
    volatility !== 'volatile' && volatility,
    parallel !== 'unsafe' && `PARALLEL ${parallel}`,
    routine.isStrict && 'STRICT',
    routine.isSecurityDefiner && 'SECURITY DEFINER',
    routine.isLeakproof && 'LEAKPROOF',
    cost !== 100 && `COST ${cost}`,
    rows !== 1000 && `ROWS ${rows}`,
  ];
  const head = [
    `CREATE OR REPLACE ${kind.toUpperCase()} ${qualifiedName(name, sqlSchemaOf(entry))}(${parameterList(routine, 'all', catalog)})`,
    kind === 'function' && `RETURNS ${resultOf(routine, catalog)}`,
    `LANGUAGE ${routine.language}`,
    flags.filter(Boolean).join(' ').toUpperCase(),
    ...settings
      .map(optionPair)
      .map(
        ([key, value]) =>
          `SET ${quoteIdentifier(key)} TO ${(key === 'search_path' ? namesIn(value) : [value]).map(quoteLiteral).join(', ')}`,
      ),
  ];
  return `${head.filter(Boolean).join('\n ')}\n${sqlBodyOf(routine, catalog) ?? `AS ${quote}$${body}${quote}$`}\n`;
}

/** The query against which the WHEN clause of a trigger is bound. */
function conditionQuery(condition: string, { schema, name }: QualifiedName): string {
  return `SELECT ${condition} FROM ${qualifiedName(name, schema)} old, ${qualifiedName(name, schema)} new`;
}

function conditionOf(
  { condition }: SqlTrigger,
  table: Relation,
  isPretty: boolean,
  catalog: SessionCatalog,
): string | undefined {
  if (condition === undefined) return undefined;
  const written = inExpression(catalog.print(condition), (text) =>
    catalog.shownStatement(text),
  ).replace(/'[^']*'|"[^"]*"|\b(OLD|NEW)\./g, (all, row) => (row ? all.toLowerCase() : all));
  return (
    BoundText.of(conditionQuery(catalog.print(condition), table), catalog)?.print(
      isPretty,
      undefined,
      true,
    ) ?? (isPretty ? written : `(${written})`)
  );
}

function actionOf({ function: called, args }: SqlTrigger, catalog: SessionCatalog): string {
  return `EXECUTE FUNCTION ${called.schema === 'pg_catalog' ? catalog.extensionPrefix(called.name) + called.name : catalog.shownName('function', called)}(${args.map(quoteLiteral).join(', ')})`;
}

function triggerDefinition(
  trigger: SqlTrigger,
  table: Relation,
  isPretty: boolean,
  catalog: SessionCatalog,
): string {
  const {
    name,
    isConstraint,
    timing,
    events,
    columns,
    deferrable,
    oldTable,
    newTable,
    level,
    condition,
  } = trigger;
  return [
    'CREATE',
    isConstraint && 'CONSTRAINT',
    'TRIGGER',
    quoteIdentifier(name),
    timing.toUpperCase(),
    events
      .map(
        (event) =>
          event.toUpperCase() +
          (event === 'update' && columns ? ` OF ${columns.map(quoteIdentifier).join(', ')}` : ''),
      )
      .join(' OR '),
    'ON',
    isPretty ? catalog.shownName('relation', table) : qualifiedName(table.name, table.schema),
    isConstraint &&
      `${deferrable ? '' : 'NOT '}DEFERRABLE INITIALLY ${(deferrable ?? 'immediate').toUpperCase()}`,
    (oldTable ?? newTable) && 'REFERENCING',
    oldTable && `OLD TABLE AS ${quoteIdentifier(oldTable)}`,
    newTable && `NEW TABLE AS ${quoteIdentifier(newTable)}`,
    `FOR EACH ${level.toUpperCase()}`,
    condition && `WHEN (${conditionOf(trigger, table, isPretty, catalog)})`,
    actionOf(trigger, catalog),
  ]
    .filter(Boolean)
    .join(' ');
}

export function defineCodeFunctions(): void {
  const describe = (
    name: string,
    result: string,
    own: (routine: SqlRoutine, catalog: SessionCatalog, entry: CollectionInfo) => Value | undefined,
    builtIn?: (routine: ListedRoutine, catalog: SessionCatalog) => Value,
  ): void =>
    define<[number]>(name, `(oid) → ${result}`, ([oid], catalog) => {
      const [entry, listed] = [catalog.relations.routine(oid), routineByOid(oid)];
      return entry
        ? own(entry.sql!.routine!, catalog, entry)
        : listed && builtIn?.(listed, catalog);
    });
  for (const part of ['all', 'identity'] as const)
    describe(
      `pg_get_function_${part === 'all' ? '' : 'identity_'}arguments`,
      'text',
      (routine, catalog) => parameterList(routine, part, catalog),
      ({ parameters }, catalog) => parameters.map((each) => catalog.typeName(each)).join(', '),
    );
  describe(
    'pg_get_function_result',
    'text',
    resultOf,
    ({ definition, result }, catalog) =>
      `${definition?.kind === 'set' ? 'SETOF ' : ''}${catalog.typeName(result)}`,
  );
  describe('pg_get_function_sqlbody', 'text', sqlBodyOf);
  describe('pg_get_functiondef', 'text', functionDefinition);
  describe(
    'pg_function_is_visible',
    'bool',
    ({ name }, catalog, { id }) => catalog.routines(name, undefined).some((each) => each.id === id),
    () => true,
  );
  define<[number, number]>(
    'pg_get_function_arg_default',
    '(oid, int4) → text',
    ([oid, number], catalog) => {
      const parameter = catalog.relations.routine(oid)?.sql!.routine!.parameters[number - 1];
      return parameter && defaultOf(parameter, catalog);
    },
  );
  define<[number, boolean?]>(
    'pg_get_triggerdef',
    '(oid, bool?) → text',
    ([oid, isPretty = false], catalog) => {
      const table = catalog.relations.containing(oid);
      const trigger = table && triggersOf(table).find((each) => each.oid === oid);
      return trigger && triggerDefinition(trigger, table, isPretty, catalog);
    },
  );
}
