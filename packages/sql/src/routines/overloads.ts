/** Chooses among the overloads of a routine, by the rules of chapter 10 of PostgreSQL's manual. */
import { isThemisError } from '@themisdb/base';
import type { SqlType } from '../contract.ts';
import { sqlError } from '../errors.ts';
import { castsImplicitly, commonType } from '../types/casts.ts';
import { arrayTypeOf, types } from '../types/registry.ts';
import type { CallTypes, DeclaredType, RoutineDefinition } from './definition.ts';

export interface Candidate {
  readonly definition: RoutineDefinition;
  /** One declared type for each argument. */
  readonly declared: readonly DeclaredType[];
}

/** The types that the polymorphic parameters of a call stand for. */
interface Bindings {
  element?: SqlType;
  array?: SqlType;
  compatible?: SqlType;
  record?: SqlType;
}

function tryCommonType(candidates: readonly SqlType[]): SqlType | undefined {
  try {
    return commonType(candidates, 'argument');
  } catch (error) {
    if (isThemisError(error)) return undefined;
    throw error;
  }
}

/** Returns undefined if an argument cannot be converted implicitly, or if polymorphic arguments disagree. */
function tryBind(
  declared: readonly DeclaredType[],
  args: readonly SqlType[],
): Bindings | undefined {
  const bindings: Bindings = {};
  const compatibles: SqlType[] = [];
  const records: SqlType[] = [];
  for (const [i, parameter] of declared.entries()) {
    const type = args[i]!;
    if (type === types.unknown || parameter === 'any') continue;
    if (typeof parameter !== 'string') {
      if (!castsImplicitly(type, parameter)) return undefined;
    } else if (parameter === 'anyrecord') {
      if (type.fields === undefined) return undefined;
      records.push(type);
    } else {
      const element =
        parameter === 'anyarray' || parameter === 'anycompatiblearray' ? type.element : type;
      if (element === undefined || (parameter === 'anynonarray' && type.element !== undefined))
        return undefined;
      if (parameter === 'anyenum' && type.enum === undefined) return undefined;
      if (parameter.startsWith('anycompatible')) compatibles.push(element);
      else if ((bindings.element ??= element) !== element) return undefined;
      if (parameter === 'anyarray')
        bindings.array = (bindings.array ?? type) === type ? type : element.array!;
    }
  }
  const compatible = tryCommonType(compatibles);
  const record = tryCommonType(records);
  return compatible && record && { ...bindings, compatible, ...(records.length > 0 && { record }) };
}

/** Replaces the polymorphic types of the chosen overload. */
export function callTypes(
  { definition, declared }: Candidate,
  args: readonly SqlType[],
): CallTypes {
  const concrete = concreteTypes(declared, args);
  return {
    parameters: declared.map((type, i) => concrete(type, args[i])),
    result: concrete(definition.result),
  };
}

/** Returns the function that replaces the polymorphic types of a call. */
export function concreteTypes(
  declared: readonly DeclaredType[],
  args: readonly SqlType[],
): (type: DeclaredType, argument?: SqlType) => SqlType {
  const bindings = tryBind(declared, args);
  if (bindings === undefined)
    throw sqlError('42804', 'arguments declared polymorphic are not all alike');
  const { element, array, compatible, record } = bindings;
  const determined = (type: SqlType | undefined): SqlType => {
    if (type !== undefined) return type;
    throw sqlError('42804', 'could not determine polymorphic type because input has type unknown');
  };
  return (type, argument) => {
    switch (type) {
      case 'any':
        return argument === types.unknown ? types.text : argument!;
      case 'anyelement':
      case 'anynonarray':
      case 'anyenum':
        return determined(element);
      case 'anyarray':
        return array ?? arrayTypeOf(determined(element));
      case 'anycompatible':
        return compatible!;
      case 'anycompatiblearray':
        return arrayTypeOf(compatible!);
      case 'anyrecord':
        return determined(record);
      default:
        return type;
    }
  };
}

export function candidatesOf(
  definitions: readonly RoutineDefinition[],
  count: number,
): Candidate[] {
  return definitions
    .filter(
      ({ requiredCount, parameters, isVariadic }) =>
        count >= requiredCount && (isVariadic || count <= parameters.length),
    )
    .map((definition) => ({
      definition,
      declared: Array.from(
        { length: count },
        (_, i) => definition.parameters[i] ?? definition.parameters.at(-1)!,
      ),
    }));
}

export function exactCandidate(
  candidates: readonly Candidate[],
  args: readonly SqlType[],
): Candidate | undefined {
  return candidates.find(({ declared }) => declared.every((type, i) => type === args[i]));
}

const categoryOf = (type: DeclaredType): string => (typeof type === 'string' ? 'P' : type.category);
const isPreferred = (type: DeclaredType): boolean => typeof type !== 'string' && type.isPreferred;

/** The best candidates for arguments that match none exactly. More than one means that the call is ambiguous. */
export function bestCandidates<Each extends Pick<Candidate, 'declared'>>(
  all: readonly Each[],
  args: readonly SqlType[],
): readonly Each[] {
  let candidates = all.filter(({ declared }) => tryBind(declared, args) !== undefined);
  const keepMost = (matches: (type: DeclaredType, argument: SqlType) => boolean): void => {
    const scores = candidates.map(
      ({ declared }) =>
        declared.filter((type, i) => args[i] !== types.unknown && matches(type, args[i]!)).length,
    );
    const best = Math.max(...scores);
    candidates = candidates.filter((_, i) => scores[i] === best);
  };
  keepMost((type, argument) => type === argument);
  keepMost(
    (type, argument) =>
      type === argument || (isPreferred(type) && categoryOf(type) === argument.category),
  );
  if (candidates.length <= 1 || !args.includes(types.unknown)) return candidates;

  const fitting = byUnknownCategories(candidates, args);
  if (fitting.length > 0) candidates = fitting;
  const known = new Set(args.filter((type) => type !== types.unknown));
  if (candidates.length === 1 || known.size !== 1) return candidates;
  const assumed = args.map(() => [...known][0]!);
  const remaining = candidates.filter(({ declared }) => tryBind(declared, assumed) !== undefined);
  return remaining.length === 1 ? remaining : candidates;
}

/** An unknown argument is a string if any candidate takes one, or else of the one category that all take. */
function byUnknownCategories<Each extends Pick<Candidate, 'declared'>>(
  candidates: readonly Each[],
  args: readonly SqlType[],
): Each[] {
  let fitting = [...candidates];
  for (const [i, argument] of args.entries()) {
    if (argument !== types.unknown) continue;
    const taken = candidates.map(({ declared }) => declared[i]!);
    const categories = new Set(taken.map(categoryOf));
    if (!categories.has('S') && categories.size > 1) return [];
    const category = categories.has('S') ? 'S' : [...categories][0];
    const hasPreferred = taken.some((type) => categoryOf(type) === category && isPreferred(type));
    fitting = fitting.filter(
      ({ declared }) =>
        categoryOf(declared[i]!) === category && (!hasPreferred || isPreferred(declared[i]!)),
    );
  }
  return fitting;
}
