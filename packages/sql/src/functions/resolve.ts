/** Resolves calls to routines, and finds their implementations. */
import { isArray, type Value } from '@themisdb/base';
import { LRUCache } from 'lru-cache';
import { callUnitsMax, documentUnits, measureOf, spend } from '../budget.ts';
import type {
  Implementations,
  Routine,
  RoutineFlags,
  RoutineKind,
  ScalarRoutine,
  SqlType,
  RoutineKey,
  Cast,
} from '../contract.ts';
import { editing, type Editor } from '../drafts.ts';
import { sqlError, unsupported } from '../errors.ts';
import {
  Library,
  type Body,
  type CallTypes,
  type DeclaredType,
  type RoutineDefinition,
} from '../routines/definition.ts';
import { metered, meteredAggregate } from '../routines/metered.ts';
import {
  bestCandidates,
  callTypes,
  candidatesOf,
  exactCandidate,
  type Candidate,
} from '../routines/overloads.ts';
import { findCast } from '../types/casts.ts';
import type { List } from '../types/containers.ts';
import { elementsOf, innerArray, stacked } from '../dimensions.ts';
import { numericLimits } from '../types/numeric.ts';
import { typeByKey, types, userTypeOf } from '../types/registry.ts';
import { columnStorage } from '../types/storage.ts';
import { comparisonOperators } from './comparison.ts';
import { builtIns } from './index.ts';
import { isOnlyInPostgres } from './postgres-names.ts';
import {
  internedRoutine,
  conversions,
  conversion,
  type ConversionName,
  isConversion,
} from '../types/conversions.ts';
import { quoted } from '../types/define.ts';
import { reserve } from './strings.ts';

const external = new Library();
const operators = new LRUCache<string, Routine>({ max: 2_048 });

/**
 * Defines a function of another package. Call it while the module loads, so that `routineByKey` knows the
 * function in every process, and pass the result to `resolveFunction`.
 *
 * @param signature Such as `pg_get_indexdef(oid, int4?, bool?) → text`; see routines/definition.ts.
 */
export function defineFunction<A = readonly Value[]>(
  signature: string,
  body: Body<A>,
  flags?: RoutineFlags,
): RoutineDefinition {
  return external.define(signature, body, flags);
}

/** The definitions of all built-in functions, operators and aggregates. */
export function builtInRoutines(): Iterable<RoutineDefinition> {
  return builtIns().all();
}

/** The results of `defineFunction`. */
export function externalRoutines(): Iterable<RoutineDefinition> {
  return external.all();
}

let volatileNames: ReadonlySet<string> | undefined;

/** Whether some built-in function with this name is volatile. */
export function isVolatileName(name: string): boolean {
  volatileNames ??= new Set(
    [...builtInRoutines(), ...externalRoutines()]
      .filter(({ volatility }) => volatility === 'volatile')
      .map((each) => each.name),
  );
  return volatileNames.has(name);
}

/** The kind of the built-in routines with a name. */
export function routineKindOf(name: string): RoutineKind | undefined {
  return builtIns().named(name)[0]?.kind;
}

/** Determines the concrete types of a call of the chosen overload. */
export function resolved(candidate: Candidate, args: readonly SqlType[]): Routine {
  return routineOf(candidate.definition, callTypes(candidate, args));
}

/** The routine of a definition, for the types of a call. */
export function routineOf(
  definition: RoutineDefinition,
  { parameters, result }: CallTypes,
): Routine {
  const { signature, kind, columns, isStrict, volatility, canFail } = definition;
  return internedRoutine({
    signature,
    kind,
    parameterTypes: parameters,
    resultType: result,
    ...(columns &&
      (columns.length > 1 ? { resultColumns: columns } : { columnName: columns[0]!.name })),
    isStrict,
    volatility,
    canFail,
  });
}

/**
 * Resolves a call of a function or an aggregate. `count(*)` is `count` without arguments. Literals and
 * parameters without a type have the type `unknown`.
 *
 * @param extraRoutines Results of `defineFunction`, which take precedence over built-in routines.
 * @throws 42883 if no overload fits, and 42725 if several fit equally well.
 */
export function resolveFunction(
  name: string,
  argumentTypes: readonly SqlType[],
  extraRoutines: readonly RoutineDefinition[] = [],
  location?: number,
): Routine {
  const extra = extraRoutines.filter((routine) => routine.name === name);
  const own = builtIns()
    .named(name)
    .filter(({ signature }) => !extra.some((routine) => routine.signature === signature));
  const candidates = candidatesOf([...extra, ...own], argumentTypes.length);
  const exact = exactCandidate(candidates, argumentTypes);
  const best = exact === undefined ? bestCandidates(candidates, argumentTypes) : [exact];
  if (best.length === 1) return resolved(best[0]!, argumentTypes);
  const call = `function ${name}(${argumentTypes.map((type) => type.displayName).join(', ')})`;
  if (best.length === 0)
    refuseIfInPostgres(call, name, argumentTypes, extra.length + own.length, location);
  const advice = 'You might need to add explicit type casts.';
  throw best.length === 0
    ? sqlError('42883', `${call} does not exist`, {
        location,
        hint:
          name.startsWith('st_') && extra.length + own.length === 0
            ? 'Only a part of PostGIS is built in, without planar geometry or projections. The page reference/sql-models of the documentation lists its functions.'
            : `No function matches the given name and argument types. ${advice}`,
      })
    : sqlError('42725', `${call} is not unique`, {
        location,
        hint: `Could not choose a best candidate function. ${advice}`,
      });
}

/** A function of a user, as one call sees it. */
export interface Overload {
  /** One declared type for each argument. */
  readonly declared: readonly DeclaredType[];
}

/**
 * Chooses among the functions of a user, and those of `resolveFunction` if `extraRoutines` is given. Returns undefined
 * unless one of the former is the best. Of two with the same types, the built-in one is hidden only if the other `precedesCatalog`.
 *
 * @throws 42725
 */
export function chooseOverload<Own extends Overload & { readonly precedesCatalog: boolean }>(
  name: string,
  overloads: readonly Own[],
  args: readonly SqlType[],
  extraRoutines: readonly RoutineDefinition[] | undefined,
  location?: number,
): Own | undefined {
  const builtIn = extraRoutines
    ? candidatesOf(
        [...extraRoutines, ...builtIns().named(name)].filter(
          (each) => each.name === name && !each.isNewer,
        ),
        args.length,
      )
    : [];
  const areAlike = (a: Overload, b: Overload): boolean =>
    a.declared.every((type, i) => type === b.declared[i]);
  const others = builtIn.filter(
    (each) => !overloads.some((own) => own.precedesCatalog && areAlike(each, own)),
  );
  const visible = overloads.filter((own) => !others.some((each) => areAlike(each, own)));
  const best = bestCandidates<Overload>([...others, ...visible], args);
  const chosen = visible.find((own) => best.includes(own));
  if (chosen === undefined || best.length === 1) return chosen;
  throw sqlError(
    '42725',
    `function ${name}(${args.map((type) => type.displayName).join(', ')}) is not unique`,
    {
      location,
      hint: 'Could not choose a best candidate function. You might need to add explicit type casts.',
    },
  );
}

function refuseIfInPostgres(
  call: string,
  name: string,
  args: readonly SqlType[],
  overloads: number,
  location: number | undefined,
): void {
  if (
    !isOnlyInPostgres(
      name,
      args.map((type) => type.name),
      overloads > 0,
    )
  )
    return;
  const wayOut = name.startsWith('pg_')
    ? 'Administer the server with the themisdb command or the console.'
    : 'Compute the value with other functions, with aql(), or in the application.';
  throw unsupported(call, wayOut, location);
}

/**
 * Resolves an operator. Both parameters of a comparison have the same type. A prefix operator has no left
 * type and one parameter.
 *
 * @throws 42883 if no overload fits, and 42725 if several fit equally well.
 */
export function resolveOperator(
  name: string,
  left: SqlType | undefined,
  right: SqlType,
  location?: number,
): Routine {
  const args = left === undefined ? [right] : [left, right];
  const cacheKey = args.some((type) => type.category === 'P' || userTypeOf(type) !== undefined)
    ? undefined
    : `${left?.oid}${left?.category} ${name} ${right.oid}${right.category}`;
  let routine = cacheKey === undefined ? undefined : operators.get(cacheKey);
  if (routine === undefined) {
    routine = chooseOperator(name, args, location);
    if (cacheKey !== undefined) operators.set(cacheKey, routine);
  }
  return routine;
}

function chooseOperator(
  name: string,
  given: readonly SqlType[],
  location: number | undefined,
): Routine {
  const isComparison = comparisonOperators.includes(name);
  const known = given.find((type) => type !== types.unknown) ?? types.unknown;
  const assumed = given.map((type) => (type === types.unknown ? known : type));
  // A real is compared with other numbers in double precision.
  const widens = isComparison && assumed[0] !== assumed[1];
  const args = given.map((type) => (widens && type === types.float4 ? types.float8 : type));
  const candidates = candidatesOf(builtIns().named(name), args.length);
  const exact = exactCandidate(candidates, assumed);
  const best = exact === undefined ? bestCandidates(candidates, args) : [exact];
  if (best.length === 1) {
    const routine = resolved(best[0]!, args);
    const [compared] = routine.parameterTypes;
    if (!isComparison || compared!.isComparable || compared === types.point) return routine;
    throw sqlError(
      '42883',
      `could not identify a comparison function for type ${compared!.displayName}`,
      { location },
    );
  }
  const [left, right] = given.map(({ fields }) => fields);
  if (isComparison && left && right)
    throw sqlError(
      '42804',
      left.length === right.length
        ? 'cannot compare dissimilar column types'
        : 'cannot compare record types with different numbers of columns',
      { location },
    );
  const call = given
    .map((type) => type.displayName)
    .toSpliced(-1, 0, name)
    .join(' ');
  if (best.length === 0)
    refuseIfInPostgres(`operator ${call}`, name, given, builtIns().named(name).length, location);
  const advice = 'You might need to add explicit type casts.';
  throw best.length === 0
    ? sqlError('42883', `operator does not exist: ${call}`, {
        location,
        hint: `No operator matches the given name and argument types. ${advice}`,
      })
    : sqlError('42725', `operator is not unique: ${call}`, {
        location,
        hint: `Could not choose a best candidate operator. ${advice}`,
      });
}

/** Finds a routine by `Signature.text`. A conversion has no definition. */
export function definitionOf(signature: string): RoutineDefinition | undefined {
  return external.withSignature(signature) ?? builtIns().withSignature(signature);
}

/** Reverses `Routine.key`. @throws 42883 */
export function routineByKey([
  signature,
  parameterKeys,
  resultKey,
  typmod = -1,
]: RoutineKey): Routine {
  const parameters = parameterKeys.map(typeByKey);
  const result = typeByKey(resultKey);
  const definition = definitionOf(signature);
  if (definition !== undefined) return routineOf(definition, { parameters, result });
  if (Object.hasOwn(conversions, signature)) {
    const routine =
      signature === 'cast'
        ? findCast(parameters[0]!, result, 'explicit')?.routine
        : conversion(signature as ConversionName, result, { typmod });
    if (routine !== undefined && converterOf(routine) !== undefined) return routine;
  }
  throw sqlError('42883', `routine ${quoted(signature)} does not exist`);
}

const implementations = new WeakMap<Routine, Implementations[RoutineKind]>();

export function implementationOf<K extends RoutineKind = 'scalar'>(
  routine: Routine,
): Implementations[K] {
  let implementation = implementations.get(routine);
  if (implementation === undefined) {
    implementation = isConversion(routine) ? instantiateConversion(routine) : instantiate(routine);
    implementations.set(routine, implementation);
  }
  return implementation as Implementations[K];
}

function instantiate({
  signature,
  parameterTypes,
  resultType,
}: Routine): Implementations[RoutineKind] {
  const definition = definitionOf(signature.text)!;
  const call = { parameters: parameterTypes, result: resultType };
  const implementation = definition.instantiate(call);
  if (typeof implementation === 'function')
    return metered(
      flattening(implementation as ScalarRoutine, definition, call),
      call,
      definition.passes,
      definition.isInterruptible,
    );
  return meteredAggregate(implementation, call);
}

/** Returns the forms of a routine that change drafts in place, one for each argument that can be edited. */
export function editorsOf({ signature, parameterTypes, resultType }: Routine): Editor[] {
  const definition = definitionOf(signature.text);
  if (definition === undefined || definition.editedArguments.length === 0) return [];
  const call = { parameters: parameterTypes, result: resultType };
  const routine = flattening(definition.instantiate(call) as ScalarRoutine, definition, call);
  return definition.editedArguments.map((position) => editing(routine, parameterTypes, position));
}

function instantiateConversion(converting: Routine): ScalarRoutine {
  const name = converting.signature.name as ConversionName;
  const type = converting.parameterTypes[0]!;
  const convert = converterOf(converting)!;
  const routine: ScalarRoutine = (args, context) => convert(args[0]!, context);
  // The size of a stored value is limited already, and stacking counts its own work.
  if (name === 'load' || name === 'stack' || name === 'identity') return routine;
  const result = converting.resultType;
  // The texts of times and object names are parsed word by word.
  const isParsed =
    type.category === 'S' && /^_?(date|time|ts(tz)?range|interval|reg)/.test(result.name);
  const counted = metered(
    reserving(routine, converting),
    { parameters: [type], result },
    isParsed ? 16 : name === 'sortKey' ? 2 : 1,
  );
  if (name !== 'sortKey' || type.category !== 'S') return counted;
  // Scans compare short texts too often for a budget per call.
  return (args, context) => ((args[0] as string).length < 256 ? routine : counted)(args, context);
}

/** Charges the results that are much larger than their argument: padded values, and the hexadecimal digits of a text. */
function reserving(
  routine: ScalarRoutine,
  { signature, parameterTypes: [from], resultType, typmod = -1 }: Routine,
): ScalarRoutine {
  const { element } = resultType;
  let lengthOf: (value: Value) => number;
  if (/modifier/i.test(signature.name) && /^_?(bpchar|bit)$/.test(resultType.name))
    lengthOf = (value) => typmod * (element ? elementsOf(element, value as Value[]).length : 1);
  else if (from!.category === 'S' && resultType.name === 'bytea')
    lengthOf = (value) => 2 * (value as string).length;
  else return routine;
  return (args, context) => {
    reserve(lengthOf(args[0]!), context);
    return routine(args, context);
  };
}

/** See `RoutineFlags.isShaped`. */
function flattening(
  routine: ScalarRoutine,
  { isShaped, parameters: declared }: RoutineDefinition,
  { parameters }: CallTypes,
): ScalarRoutine {
  const elements = declared.map((type, i) =>
    typeof type !== 'string' || type.endsWith('array') ? parameters[i]?.element : undefined,
  );
  if (isShaped || elements.every((element) => element === undefined)) return routine;
  return (args, context) =>
    routine(
      args.map((value, i) => {
        if (elements[i] === undefined || !isArray(value) || !innerArray(elements[i], value[0]))
          return value;
        spend(context, measureOf(parameters[i]!)!(value, callUnitsMax));
        return elementsOf(elements[i], value);
      }),
      context,
    );
}

function converterOf({
  signature,
  parameterTypes,
  resultType,
  typmod = -1,
}: Routine): Cast['convert'] {
  const name = signature.name as ConversionName;
  const type = parameterTypes[0]!;
  switch (name) {
    case 'identity':
      return (value) => value;
    case 'cast':
      return findCast(type, resultType, 'explicit')?.convert;
    case 'stack':
      return (arrays, context) => {
        spend(context, documentUnits(arrays, callUnitsMax));
        return stacked(type.element!, arrays as (List | null)[]);
      };
    case 'sortKey':
      return type.sortKey;
    case 'modifier':
    case 'explicitModifier':
      return (value, context) => {
        if (type.element !== undefined)
          spend(
            context,
            elementsOf(type.element, value as List).length * paddingUnits(type.element, typmod),
          );
        return type.applyModifier!(value, typmod, name === 'explicitModifier');
      };
    default:
      return columnStorage(type, typmod)[name];
  }
}

/** The work of padding one value to a type modifier. */
function paddingUnits(type: SqlType, typmod: number): number {
  return type === types.bpchar || type === types.bit
    ? typmod
    : type === types.numeric
      ? Math.abs(numericLimits(typmod).scale)
      : 0;
}
