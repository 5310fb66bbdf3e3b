// The parameters and the result of a function, and the lookup of a function by them.
import {
  compileRowExpression,
  isInput,
  isOutput,
  isPolymorphic,
  signatureType,
  sqlTree,
  bindStatement,
  literalCastName,
} from '@themisdb/planner';
import { qualifiedName, sqlError, sqlstateOf, userTypeOf, type pg } from '@themisdb/sql';
import type {
  CollectionInfo,
  SqlParameter,
  SqlRoutine,
  SqlTypeName,
  StoredSql,
} from '@themisdb/catalog';
import { returnsPseudoType } from '../../plpgsql/syntax.ts';
import { declaredTypeOf } from '../../system-catalog/session-catalog.ts';
import { objectWord, type Ddl } from '../ddl-context.ts';
import { columnOfType } from '../tables/table-draft.ts';

const { namesOf, nodeAs, nodesAs } = sqlTree;
const parametersMax = 100;

export const invalidDefinition = (message: string): Error => sqlError('42P13', message);
export const pseudoType = (name: string): SqlTypeName => ({ schema: 'pg_catalog', name });

export function typeNameOf(written: pg.TypeName, ddl: Ddl): SqlTypeName {
  const [name, schema = 'pg_catalog'] = namesOf(written.names).reverse() as [string, string?];
  if (isPolymorphic({ schema, name }) || (schema === 'pg_catalog' && name === 'trigger'))
    return { schema, name };
  const { type, domain } = declaredTypeOf(written, ddl.names);
  const isArray = domain ? domain.isArray : type.element?.array === type || undefined;
  const own = domain ?? userTypeOf(type) ?? pseudoType((isArray ? type.element! : type).name);
  return { schema: own.schema, name: own.name, isArray };
}

export function keyOfTypes(all: readonly SqlTypeName[]): string {
  return all
    .map(
      ({ schema, name, isArray }) => qualifiedName(name, schema) + (isArray === true ? '[]' : ''),
    )
    .join();
}

export function inputTypes({ parameters }: Pick<SqlRoutine, 'parameters'>): SqlTypeName[] {
  return parameters.filter(isInput).map(({ type }) => type);
}

function defaultOf(node: pg.Node, type: SqlTypeName, ddl: Ddl): StoredSql {
  const text = ddl.source.of(node);
  if (isPolymorphic(type))
    return ddl.storeExpression(text, {}, (val, schema) =>
      bindStatement({ SelectStmt: { targetList: [{ ResTarget: { val } }] } }, schema, []),
    );
  const declared = signatureType(type, ddl.names);
  const column = columnOfType('default', { type: declared.type, typmod: -1 });
  const { sval, isnull } = nodeAs(node, 'A_Const') ?? {};
  return ddl.storeExpression(
    (sval ?? isnull) ? `${text}::${literalCastName(declared)}` : text,
    {},
    (value, schema) =>
      compileRowExpression(
        value,
        { kind: 'DEFAULT expression', column },
        { name: '', columns: [] },
        schema,
      ),
  );
}

export function parametersOf(nodes: readonly pg.Node[] | undefined, ddl: Ddl): SqlParameter[] {
  if ((nodes?.length ?? 0) > 16 * parametersMax)
    throw sqlError('54023', 'the function has too many parameters');
  const all = nodesAs(nodes, 'FunctionParameter').map(
    ({ name, argType, mode, defexpr }): SqlParameter => {
      if (argType!.setof === true) throw invalidDefinition('functions cannot accept set arguments');
      const type = typeNameOf(argType!, ddl);
      return {
        name,
        type,
        mode: mode!
          .slice('FUNC_PARAM_'.length)
          .toLowerCase()
          .replace('default', 'in') as SqlParameter['mode'],
        default: defexpr && defaultOf(defexpr, type, ddl),
      };
    },
  );
  if (all.filter(isInput).length > parametersMax)
    throw sqlError('54023', `functions cannot have more than ${parametersMax} arguments`);
  for (const [i, each] of all.entries()) {
    const earlier = all.slice(0, i);
    if (
      each.name !== undefined &&
      earlier.some(
        (other) =>
          other.name === each.name &&
          ((isInput(each) && isInput(other)) || (isOutput(each) && isOutput(other))),
      )
    )
      throw invalidDefinition(`parameter name "${each.name}" used more than once`);
    if (returnsPseudoType({ result: each.type }, 'trigger'))
      throw invalidDefinition('functions cannot accept type trigger');
    if (
      each.mode === 'variadic' &&
      each.type.isArray !== true &&
      !/^any(compatible)?array$/.test(each.type.name)
    )
      throw invalidDefinition('VARIADIC parameter must be an array');
    if (!isInput(each) && each.default !== undefined)
      throw invalidDefinition('only input parameters can have default values');
    if (isInput(each) && earlier.some(({ mode }) => mode === 'variadic'))
      throw invalidDefinition('VARIADIC parameter must be the last input parameter');
    if (isInput(each) && each.default === undefined && earlier.some((other) => other.default))
      throw invalidDefinition(
        'input parameters after one with a default value must also have defaults',
      );
  }
  return all;
}

export function resultTypeOf(
  { returnType, is_procedure = false }: pg.CreateFunctionStmt,
  parameters: readonly SqlParameter[],
  ddl: Ddl,
): SqlTypeName {
  const outputs = parameters.filter(isOutput).map(({ type }) => type);
  const implied =
    outputs.length > Number(!is_procedure)
      ? pseudoType('record')
      : is_procedure
        ? pseudoType('void')
        : outputs[0];
  const result = returnType ? typeNameOf(returnType, ddl) : implied;
  if (result === undefined) throw invalidDefinition('function result type must be specified');
  if (implied !== undefined && keyOfTypes([implied]) !== keyOfTypes([result]))
    throw invalidDefinition(
      `function result type must be ${implied.name} because of OUT parameters`,
    );
  const families = inputTypes({ parameters })
    .filter(isPolymorphic)
    .map(({ name }) => name.includes('compatible'));
  if (
    [result, ...outputs].some(
      (type) => isPolymorphic(type) && !families.includes(type.name.includes('compatible')),
    )
  )
    throw invalidDefinition('cannot determine result data type');
  return result;
}

/** Finds the function that a statement names with its argument types. @throws 42883, 42725, 42809 */
export function mustRoutine(node: pg.Node, objectType: pg.ObjectType, ddl: Ddl): CollectionInfo {
  const { objname, objargs, objfuncargs, args_unspecified } = nodeAs(node, 'ObjectWithArgs')!;
  const [name, schema] = namesOf(objname).reverse() as [string, string?];
  ddl.mustBeOwnDatabase(namesOf(objname).at(-3));
  const word = objectWord(objectType).toLowerCase();
  const wanted = nodesAs(objargs, 'TypeName').map((each) => typeNameOf(each, ddl));
  if (schema !== undefined) ddl.names.hasRoutines(schema);
  // A list without modes can also include the output parameters of a procedure.
  const mayListOutputs =
    (word === 'procedure' || word === 'routine') &&
    nodesAs(objfuncargs, 'FunctionParameter').every(({ mode }) => mode === 'FUNC_PARAM_DEFAULT');
  const found = ddl.names
    .routines(name, schema)
    .filter(
      ({ sql }) =>
        args_unspecified === true ||
        keyOfTypes(inputTypes(sql!.routine!)) === keyOfTypes(wanted) ||
        (mayListOutputs &&
          sql!.routine!.kind === 'procedure' &&
          keyOfTypes(sql!.routine!.parameters.map(({ type }) => type)) === keyOfTypes(wanted)),
    );
  if (found.length === 0)
    throw sqlError(
      '42883',
      `${word} ${namesOf(objname).join('.')}(${wanted.map((each) => ddl.names.typeName(ddl.names.oidOfType(each))).join(', ')}) does not exist`,
    );
  const signatures = new Set(found.map(({ sql }) => keyOfTypes(inputTypes(sql!.routine!))));
  if ((args_unspecified === true ? found.length : signatures.size) > 1)
    throw sqlError('42725', `${word} name "${name}" is not unique`, {
      hint: `Specify the argument list to select the ${word} unambiguously.`,
    });
  const { kind } = found[0]!.sql!.routine!;
  if (word !== 'routine' && word !== kind && !(word === 'function' && kind === 'aggregate'))
    throw sqlError('42809', `${name} is not ${word === 'aggregate' ? 'an' : 'a'} ${word}`);
  return found[0]!;
}

/** Finds a function that the statement changes. Returns undefined, with a notice, if it may be missing and is. */
export function targetRoutine(
  node: pg.Node,
  objectType: pg.ObjectType,
  ddl: Ddl,
  mayBeMissing: boolean = false,
): CollectionInfo | undefined {
  try {
    const entry = mustRoutine(node, objectType, ddl);
    ddl.mustManage(entry.name);
    return entry;
  } catch (error) {
    if (!mayBeMissing || !['42883', '42704', '3F000'].includes(sqlstateOf(error))) throw error;
    ddl.notice(`${(error as Error).message}, skipping`);
    return undefined;
  }
}
