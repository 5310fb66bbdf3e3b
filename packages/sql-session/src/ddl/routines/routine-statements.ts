// CREATE, ALTER and DROP of functions, procedures and aggregates. Each overload is an entry of the catalog.
import { isThemisError } from '@themisdb/base';
import {
  bindingsOf,
  writtenText,
  oidOfCollection,
  isTemporary,
  type CollectionInfo,
  type SqlParameter,
  type SqlRoutine,
  type SqlTypeName,
  type StoredSql,
  type SqlDefinition,
} from '@themisdb/catalog';
import {
  bindStatement,
  isInput,
  isOutput,
  isPolymorphic,
  outputType,
  signatureType,
  sqlTree,
  type SqlSchema,
  storeSql,
} from '@themisdb/planner';
import {
  resolveFunction,
  sqlError,
  sqlstateOf,
  sqlTokens,
  toSqlError,
  types,
  unsupported,
  type pg,
  type SqlType,
  type Volatility,
  quoteIdentifier,
} from '@themisdb/sql';
import { mustHaveParsableLength, parseProgram } from '../../plpgsql/parser.ts';
import { parseSqlBody, returnsColumn, bodyNames } from '../../plpgsql/sql-body.ts';
import { returnsPseudoType, type Program, type Sql } from '../../plpgsql/syntax.ts';
import {
  assignedText,
  changeableSetting,
  settingValue,
} from '../../settings/setting-definitions.ts';
import { unlessInvalid } from '../../system-catalog/names/bound-text.ts';
import { optionPair } from '../../system-catalog/databases.ts';
import { declaredTypeOf } from '../../system-catalog/session-catalog.ts';
import { expressionPrefix, type QualifiedName } from '../../system-catalog/names/stored-text.ts';
import { isOn, optionsOf, relationNameOf, type Ddl } from '../ddl-context.ts';
import { dropObjects } from '../drop-objects.ts';
import {
  inputTypes,
  invalidDefinition,
  keyOfTypes,
  parametersOf,
  pseudoType,
  resultTypeOf,
  targetRoutine,
  typeNameOf,
} from './routine-signature.ts';
import { takeAuthorship } from '../access/owners.ts';
import { cannotAlter, renameInCopies } from '../dependencies.ts';
import { recompileUsers } from '../recompile.ts';

const { itemsOf, namesOf, nodeAs, nodesAs } = sqlTree;

export function mustLanguage(name: string): 'sql' | 'plpgsql' {
  if (name === 'sql' || name === 'plpgsql') return name;
  if (name === 'c' || name === 'internal')
    throw unsupported(`LANGUAGE ${name}`, 'Write the function in SQL or PL/pgSQL.');
  throw sqlError('42704', `language "${name}" does not exist`, {
    hint: 'The languages are sql and plpgsql.',
  });
}

/** Applies clauses such as STABLE and SET. */
function withClauses(
  routine: SqlRoutine,
  nodes: readonly pg.Node[] | undefined,
  ddl: Ddl,
): SqlRoutine {
  const given = optionsOf(nodes);
  const clauses = nodesAs(nodes, 'DefElem');
  const settings = new Map(routine.settings?.map(optionPair));
  for (const [i, { defname, arg, location }] of clauses.entries()) {
    const set = nodeAs(arg, 'VariableSetStmt');
    if (set === undefined && clauses.findIndex((each) => each.defname === defname) < i)
      throw sqlError('42601', 'conflicting or redundant options', { location });
    if (routine.kind === 'procedure' && !/^(as|language|security|set)$/.test(defname!))
      throw invalidDefinition('invalid attribute in procedure definition');
    if (/^(window|support|transform)$/.test(defname!))
      throw unsupported(`the clause ${defname!.toUpperCase()}`, 'Leave it out.', location);
    if (set === undefined) continue;
    const value = set.kind === 'VAR_SET_CURRENT' ? ddl.scope.setting(set.name!) : assignedText(set);
    const setting = set.name === undefined ? undefined : changeableSetting(set.name);
    if (setting === undefined) settings.clear();
    else if (value === undefined) settings.delete(setting.name);
    else settings.set(setting.name, settingValue(setting, value));
  }
  const flag = (name: string, old: boolean | undefined): boolean | undefined =>
    given.has(name) ? isOn(given.get(name)) || undefined : old;
  const { caller, privileges } = ddl.session;
  if (flag('leakproof', false) === true && !privileges.hasSuperuserRole(caller.principal))
    throw sqlError('42501', 'only superuser can define a leakproof function');
  const amount = (name: 'cost' | 'rows'): number | undefined => {
    const value = given.has(name) ? Math.fround(Number(given.get(name))) : routine[name];
    if (value !== undefined && !(value > 0 && value < Infinity))
      throw sqlError('22023', `${name.toUpperCase()} must be positive`);
    return value;
  };
  return {
    ...routine,
    volatility: (given.get('volatility') as Volatility | undefined) ?? routine.volatility,
    isStrict: flag('strict', routine.isStrict),
    isSecurityDefiner: flag('security', routine.isSecurityDefiner),
    isLeakproof: flag('leakproof', routine.isLeakproof),
    parallel: given.get('parallel') ?? routine.parallel,
    cost: amount('cost'),
    rows: amount('rows'),
    settings: settings.size === 0 ? undefined : [...settings].map((pair) => pair.join('=')),
  };
}

/** The statements of RETURN or BEGIN ATOMIC. */
function standardBody(body: pg.Node, ddl: Ddl): string[] {
  const returned = nodeAs(body, 'ReturnStmt')?.returnval;
  if (returned !== undefined) return [expressionPrefix + ddl.source.of(returned)];
  const { text } = ddl.statement;
  const tokens = [...sqlTokens(text)];
  const first = tokens.findIndex((token, i) =>
    /^begin atomic$/i.test(`${tokens[i - 1]?.text} ${token.text}`),
  );
  const ends = tokens.flatMap((token, i) => (i === first || token.text === ';' ? i : []));
  return ends
    .slice(1)
    .map((end, i) => text.slice(tokens[ends[i]! + 1]!.start, tokens[end]!.start))
    .filter(Boolean)
    .map((each) => each.replace(/^return\b/i, 'SELECT'));
}

export async function createFunction(create: pg.CreateFunctionStmt, ddl: Ddl): Promise<void> {
  const { is_procedure, replace = false, funcname, returnType, options, sql_body } = create;
  const name = placeOf(funcname, ddl);
  const given = optionsOf(options);
  if (!given.has('language') && sql_body === undefined)
    throw invalidDefinition('no language specified');
  const language = mustLanguage(given.get('language') ?? 'sql');
  if (given.has('as') === (sql_body !== undefined) || (sql_body && language !== 'sql'))
    throw invalidDefinition('a function needs exactly one body in its language');
  const parameters = parametersOf(create.parameters, ddl);
  let routine = withClauses(
    {
      name: name.name,
      kind: is_procedure === true ? 'procedure' : 'function',
      parameters,
      result: resultTypeOf(create, parameters, ddl),
      returnsSet: returnType?.setof,
      language,
      body: given.get('as') ?? '',
      volatility: 'volatile',
    },
    options,
    ddl,
  );
  if (returnsPseudoType(routine, 'trigger') && (language === 'sql' || parameters.length > 0))
    throw invalidDefinition(
      'trigger functions must be in PL/pgSQL, and cannot have declared arguments',
    );
  if (sql_body !== undefined)
    return await store(
      name,
      { ...routine, statements: await storedBody(routine, standardBody(sql_body, ddl), ddl) },
      replace,
      ddl,
    );
  mustHaveParsableLength(routine.body);
  routine = withSearchPath(routine, ddl);
  const isChecked = ddl.scope.setting('check_function_bodies') === 'on';
  // A dump creates functions before the tables that they use.
  const parse = (): Program =>
    inBody(routine, ddl, () => parseProgram(routine, ddl.scope.engine.cache.parser));
  const program = language === 'sql' ? undefined : isChecked ? parse() : unlessInvalid(parse);
  if (program !== undefined)
    routine = {
      ...routine,
      runsStatements: program.runsStatements,
    };
  await store(name, routine, replace, ddl);
  if (!isChecked) return;
  inBody(routine, ddl, () => {
    for (const { type } of program?.variables ?? [])
      if (type !== undefined && 'name' in type) declaredTypeOf(type.name, ddl.names);
  });
  if (language === 'sql') await checkSqlBody(routine, ddl, (step) => inBody(routine, ddl, step));
}

/** Notes the search path of a body in a string. A dump creates its functions with an empty one. */
function withSearchPath(routine: SqlRoutine, ddl: Ddl): SqlRoutine {
  const { listed } = inBody(routine, ddl, () => ddl.names.path);
  return {
    ...routine,
    searchPath: [...new Set([...listed.filter((each) => !isTemporary(each)), 'public'])],
  };
}

/** Examines a body under the settings of its function. The locations of errors do not refer to the client's text. */
function inBody<Result>({ name, settings = [] }: SqlRoutine, ddl: Ddl, work: () => Result): Result {
  const restore = ddl.scope.parameters.override(
    settings.map(optionPair).filter(([key]) => key === 'search_path'),
  );
  try {
    return work();
  } catch (error) {
    if (!isThemisError(error)) throw error;
    throw sqlError(sqlstateOf(error), error.message, {
      context: `compilation of function "${name}"`,
      ...toSqlError(error),
    });
  } finally {
    restore();
  }
}

const isQuery = (tree: pg.Node): boolean =>
  /^(Select|Insert|Update|Delete|Merge)Stmt$/.test(sqlTree.typeOfNode(tree));

/** Binds one statement of a body, and checks that the last one has the result of the function. */
function bindInBody(
  routine: SqlRoutine,
  sql: Sql | undefined,
  isLast: boolean,
  schema: SqlSchema,
): void {
  const all = routine.parameters.map(({ type }) => signatureType(type, schema));
  const inputs = all.filter((_, i) => isInput(routine.parameters[i]!));
  if (inputs.some(({ type }) => type.category === 'P'))
    throw invalidDefinition('SQL functions cannot have arguments of a pseudo-type');
  const columns =
    sql !== undefined && isQuery(sql.parsed.tree)
      ? bindStatement(
          sql.parsed.tree,
          { ...schema, variables: { names: sql.names, conflict: sql.conflict } },
          sql.slots.map((slot) => inputs[slot]!.type),
        ).columns
      : undefined;
  const { type } = outputType(routine, all) ?? signatureType(routine.result, schema);
  if (isLast && type !== types.void) returnsColumn(routine, columns, type);
}

/** @param within Runs each step. Other requests get their turns between the steps. */
async function checkSqlBody(
  routine: SqlRoutine,
  ddl: Ddl,
  within: <Result>(step: () => Result) => Result = (step) => step(),
): Promise<void> {
  const statements = within(() => parseSqlBody(routine, ddl.scope.engine.cache.parser));
  if (routine.parameters.some(({ type }) => isPolymorphic(type))) return;
  for (const sql of statements.length === 0 ? [undefined] : statements) {
    await ddl.pause();
    within(() =>
      bindInBody(routine, sql, sql === statements.at(-1), { ...ddl.schema, isDefinition: false }),
    );
  }
}

/** A standard body is bound at once, whatever `check_function_bodies` says. */
async function storedBody(
  routine: SqlRoutine,
  statements: readonly string[],
  ddl: Ddl,
): Promise<StoredSql[]> {
  if (routine.parameters.some(({ type }) => isPolymorphic(type)))
    throw invalidDefinition(
      'SQL function with unquoted function body cannot have polymorphic arguments',
    );
  if (statements.length === 0) await checkSqlBody(routine, ddl);
  const parameters = routine.parameters.filter(isInput).map(({ name }) => name);
  return await ddl.map(statements.entries(), ([i, statement]) => {
    if (!isQuery(ddl.names.parse(statement)))
      throw unsupported(
        'a utility statement in an unquoted function body',
        'Write the body as a string.',
      );
    return storeSql(statement, {
      schema: ddl.schema,
      routine: { name: routine.name, parameters },
      bind: (tree, schema, text) =>
        bindInBody(
          routine,
          bodyNames(routine).link({ tree, text, offset: 0 }),
          i === statements.length - 1 && ddl.scope.setting('check_function_bodies') === 'on',
          schema,
        ),
    });
  });
}

function placeOf(parts: readonly pg.Node[] | undefined, ddl: Ddl): QualifiedName {
  const written = relationNameOf(namesOf(parts));
  return {
    schema: ddl.place({ ...written, relname: `${written.relname}()` }).schema,
    name: written.relname!,
  };
}

function sameSignature(
  { schema, name }: QualifiedName,
  routine: SqlRoutine,
  ddl: Ddl,
): CollectionInfo | undefined {
  return ddl.names
    .routines(name, schema)
    .find(({ sql }) => keyOfTypes(inputTypes(sql!.routine!)) === keyOfTypes(inputTypes(routine)));
}

/** The overloads of a name are numbered. @throws 42723 */
function entryName(wanted: QualifiedName, routine: SqlRoutine, ddl: Ddl): QualifiedName {
  const { schema, name } = wanted;
  if (sameSignature(wanted, routine, ddl) !== undefined)
    throw sqlError('42723', `function "${name}" already exists with same argument types`);
  for (let n = 1; ; n++) {
    const numbered = { schema, name: `${name}(${n})` };
    if (ddl.names.whole.find(ddl.session.namespace, ddl.storageNames(numbered).name) === undefined)
      return numbered;
  }
}

async function store(
  name: QualifiedName,
  routine: SqlRoutine,
  replaces: boolean,
  ddl: Ddl,
): Promise<void> {
  const entry = replaces ? sameSignature(name, routine, ddl) : undefined;
  if (entry === undefined)
    return void (await ddl.create(entryName(name, routine, ddl), {
      model: 'relational',
      columns: [],
      sql: { kind: 'function', routine },
    }));
  ddl.mustManage(entry.name);
  const old = entry.sql!.routine!;
  const resultKey = ({ result, returnsSet = false, parameters }: SqlRoutine): string =>
    `${returnsSet} ${keyOfTypes([result])} ${
      result.name === 'record' &&
      parameters
        .filter(isOutput)
        .map((each) => each.name + keyOfTypes([each.type]))
        .join()
    }`;
  const refuse = (what: string): Error =>
    sqlError('42P13', `cannot ${what} of existing function`, {
      hint: `Use DROP ${old.kind.toUpperCase()} first.`,
    });
  if (old.kind !== routine.kind) throw sqlError('42809', 'cannot change routine kind');
  if (resultKey(old) !== resultKey(routine)) throw refuse('change return type');
  for (const [i, before] of old.parameters.filter(isInput).entries()) {
    const after = routine.parameters.filter(isInput)[i]!;
    if ((before.name ?? after.name) !== after.name)
      throw refuse(`change name of input parameter "${before.name}"`);
    if (before.default !== undefined && after.default === undefined)
      throw refuse('remove parameter defaults');
  }
  await replaceRoutine(entry, routine, ddl);
}

/** An aggregate has noted whether its transition function is strict. @throws 0A000 */
function mustSuitAggregates(entry: CollectionInfo, routine: SqlRoutine, ddl: Ddl): void {
  if ((entry.sql!.routine!.isStrict === true) === (routine.isStrict === true)) return;
  const oid = oidOfCollection(entry);
  for (const dependent of ddl.dependentsOf(entry)) {
    const step = dependent.entry.sql?.routine?.aggregate?.step;
    if (bindingsOf(step).some((each) => each.kind === 'routine' && each.oid === oid))
      throw cannotAlter(`the strictness of function ${routine.name}`, dependent, ddl);
  }
}

async function replaceRoutine(entry: CollectionInfo, routine: SqlRoutine, ddl: Ddl): Promise<void> {
  mustSuitAggregates(entry, routine, ddl);
  await takeAuthorship(entry, ddl);
  const sql = { ...entry.sql, routine } as SqlDefinition;
  await ddl.session.schema.alterCollection(entry, { sql });
  if (!returnsPseudoType(routine, 'trigger')) await recompileUsers([entry], ddl);
}

export function alterFunction(
  { objtype, func, actions }: pg.AlterFunctionStmt,
  ddl: Ddl,
): Promise<void> {
  const entry = targetRoutine({ ObjectWithArgs: func! }, objtype!, ddl)!;
  const old = entry.sql!.routine!;
  const routine = withClauses(old, actions, ddl);
  const pathOf = ({ settings }: SqlRoutine): string | undefined =>
    settings?.find((each) => each.startsWith('search_path='));
  const keepsPath = old.searchPath === undefined || pathOf(old) === pathOf(routine);
  return replaceRoutine(entry, keepsPath ? routine : withSearchPath(routine, ddl), ddl);
}

export async function moveRoutine(old: CollectionInfo, to: QualifiedName, ddl: Ddl): Promise<void> {
  const routine = { ...old.sql!.routine!, name: to.name };
  const name = entryName(to, routine, ddl);
  await renameInCopies(old, to, ddl);
  await ddl.redefine(old, { sql: { kind: 'function', routine } }, name);
}

export function dropRoutines(
  { objects, removeType, behavior, missing_ok }: pg.DropStmt,
  ddl: Ddl,
): Promise<void> {
  return dropObjects(
    objects!.flatMap((object) => targetRoutine(object, removeType!, ddl, missing_ok) ?? []),
    behavior === 'DROP_CASCADE',
    ddl,
  );
}

/** The options for partial and moving aggregation only make PostgreSQL faster, and are ignored. */
export function createAggregate(
  { defnames, args, definition, oldstyle, replace = false }: pg.DefineStmt,
  ddl: Ddl,
): Promise<void> {
  const name = placeOf(defnames, ddl);
  const given = optionsOf(definition);
  const option = (key: string): pg.TypeName | undefined =>
    nodeAs(
      nodesAs(definition, 'DefElem').find(({ defname }) => defname === key)?.arg,
      'TypeName',
    ) ?? (given.has(key) ? { names: [{ String: { sval: given.get(key)! } }] } : undefined);
  for (const key of ['stype', 'sfunc', ...(oldstyle === true ? ['basetype'] : [])])
    if (!given.has(key)) throw invalidDefinition(`aggregate ${key} must be specified`);
  const parameters: SqlParameter[] =
    oldstyle !== true
      ? parametersOf(itemsOf(args![0]), ddl)
      : /^any$/i.test(given.get('basetype')!)
        ? []
        : [{ mode: 'in', type: typeNameOf(option('basetype')!, ddl) }];
  if (
    (oldstyle !== true && nodeAs(args![1], 'Integer')?.ival !== -1) ||
    isOn(given.get('finalfunc_extra')) ||
    parameters.some(({ mode }) => mode !== 'in')
  )
    throw unsupported(
      'CREATE AGGREGATE with ORDER BY, VARIADIC or FINALFUNC_EXTRA',
      'Call a function on the result of array_agg().',
    );
  const state = typeNameOf(option('stype')!, ddl);
  const step = supportFunction(option('sfunc')!, [state, ...inputTypes({ parameters })], ddl);
  const final = given.has('finalfunc')
    ? supportFunction(option('finalfunc')!, [state], ddl)
    : undefined;
  const initial = given.get('initcond') ?? given.get('initcond1');
  if (step.type !== sampleOf(state, ddl))
    throw sqlError(
      '42804',
      `return type of transition function ${writtenText(step.name)} is not ${state.name}`,
    );
  if (
    step.isStrict &&
    initial === undefined &&
    keyOfTypes([state]) !== keyOfTypes(inputTypes({ parameters }).slice(0, 1))
  )
    throw invalidDefinition(
      'must not omit initial value when transition function is strict and transition type is not compatible with input type',
    );
  if (initial !== undefined && !isPolymorphic(state)) step.type.input(initial, ddl.scope.context);
  const aggregate = {
    step: step.name,
    final: final?.name,
    state,
    initial,
    isStrict: step.isStrict,
  };
  return store(
    name,
    {
      name: name.name,
      kind: 'aggregate',
      parameters,
      result: final?.result ?? state,
      language: 'internal',
      body: 'aggregate_dummy',
      volatility: 'immutable',
      parallel: given.get('parallel'),
      aggregate,
    },
    replace,
    ddl,
  );
}

/** A concrete type that can stand for a declared one. */
function sampleOf(type: SqlTypeName, ddl: Ddl): SqlType {
  return !isPolymorphic(type)
    ? signatureType(type, ddl.names).type
    : /^any(compatible)?array$/.test(type.name)
      ? types._int4
      : types.int4;
}

function supportFunction(
  { names }: pg.TypeName,
  inputs: readonly SqlTypeName[],
  ddl: Ddl,
): { name: StoredSql; type: SqlType; result: SqlTypeName; isStrict: boolean } {
  const declared = inputs.map((type) => sampleOf(type, ddl));
  const val = {
    FuncCall: { funcname: names!, args: inputs.map((_, i) => ({ ParamRef: { number: i + 1 } })) },
  };
  const { plan, columns } = bindStatement(
    { SelectStmt: { targetList: [{ ResTarget: { val } }] } },
    ddl.schema,
    declared,
  );
  const [{ type }, name] = [columns![0]!, namesOf(names).at(-1)!];
  const entry = plan.definitions!.find(({ sql }) => sql?.routine?.name === name);
  if (entry !== undefined)
    return {
      name: { parts: [{ kind: 'routine', oid: oidOfCollection(entry), name }] },
      type,
      result: entry.sql!.routine!.result,
      isStrict: entry.sql!.routine!.isStrict === true,
    };
  const result =
    isPolymorphic(inputs[0]!) && type === declared[0] ? inputs[0]! : pseudoType(type.name);
  return {
    name: quoteIdentifier(name),
    type,
    result,
    isStrict: resolveFunction(name, declared, ddl.schema.functions).isStrict,
  };
}
