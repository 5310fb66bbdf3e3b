/**
 * Declares routines by their signatures, such as `lpad(text, int4, text?) → text`.
 *
 * Types are named by `typname`, with `[]` for arrays, or are polymorphic as in PostgreSQL. Parameters at the
 * end may be optional (`text?`), and the last may repeat (`variadic any`). The result of a set-returning
 * routine is `setof int4` or `setof (key text, value jsonb)`. Operators are named by their symbol.
 */
import { assert, type Value, type Steps } from '@themisdb/base';
import type {
  Accumulator,
  Implementations,
  RecordField,
  RoutineFlags,
  RoutineKind,
  SqlContext,
  SqlType,
  Signature,
} from '../contract.ts';
import { recordType, typeByName } from '../types/registry.ts';

const polymorphics = [
  'any',
  'anyelement',
  'anynonarray',
  'anyenum',
  'anyarray',
  'anycompatible',
  'anycompatiblearray',
  'anyrecord',
] as const;
export type DeclaredType = SqlType | (typeof polymorphics)[number];

/** The concrete types of a call. */
export interface CallTypes {
  readonly parameters: readonly SqlType[];
  readonly result: SqlType;
}

/** One overload of a function, operator or aggregate. */
export interface RoutineDefinition extends Required<RoutineFlags> {
  readonly name: string;
  readonly signature: Signature;
  readonly kind: RoutineKind;
  readonly parameters: readonly DeclaredType[];
  readonly requiredCount: number;
  readonly isVariadic: boolean;
  readonly result: DeclaredType;
  readonly columns: readonly RecordField[] | undefined;
  readonly instantiate: (types: CallTypes) => Implementations[RoutineKind];
}

/** A scalar or set-returning implementation, whose arguments have the types `A`. */
export type Body<A> = (args: A, context: SqlContext) => Value | Iterable<Value>;

const signatures = new Map<string, Signature>();

export function internedSignature(text: string): Signature {
  let signature = signatures.get(text);
  if (signature === undefined) {
    signature = { name: text.slice(0, text.indexOf('(')), text };
    signatures.set(text, signature);
  }
  return signature;
}

function parseType(text: string): DeclaredType {
  const type =
    polymorphics.find((name) => name === text) ?? typeByName(text.replace(/^(.*)\[\]$/, '_$1'));
  assert(type !== undefined, `a signature names the unknown type ${text}`);
  return type;
}

function parseDefinition(
  signature: string,
  instantiate: (types: CallTypes) => unknown,
  flags: RoutineFlags,
  isAggregate: boolean,
): RoutineDefinition {
  const match = /^((.+?)\((.*?)\)) (?:→|->) (setof )?(?:\((.*)\)|(\S+))$/.exec(signature);
  assert(match !== null, `the signature ${signature} is malformed`);
  const [, key, name, list, setof, columnList, result] = match;
  const parameters = list === '' ? [] : list!.split(', ');
  const columns = columnList?.split(', ').map((column) => {
    const [columnName, type] = column.split(' ');
    return { name: columnName!, type: parseType(type!) as SqlType };
  });
  return {
    name: name!,
    signature: internedSignature(key!),
    kind: isAggregate ? 'aggregate' : setof === undefined ? 'scalar' : 'set',
    parameters: parameters.map((parameter) => parseType(parameter.replace(/^variadic |\?$/g, ''))),
    requiredCount: parameters.filter((parameter) => !parameter.endsWith('?')).length,
    isVariadic: list!.includes('variadic '),
    result:
      columns === undefined
        ? parseType(result!)
        : columns.length === 1
          ? columns[0]!.type
          : recordType(columns),
    columns,
    instantiate: instantiate as RoutineDefinition['instantiate'],
    isStrict: flags.isStrict ?? !isAggregate,
    volatility: flags.volatility ?? 'immutable',
    canFail: flags.canFail ?? true,
    passes: flags.passes ?? 1,
    isInterruptible: flags.isInterruptible ?? false,
    isShaped: flags.isShaped ?? false,
    isNewer: flags.isNewer ?? false,
    editedArguments: flags.editedArguments ?? [],
  };
}

/** Collects definitions. */
export class Library {
  readonly #byName = new Map<string, RoutineDefinition[]>();
  readonly #bySignature = new Map<string, RoutineDefinition>();

  /** Defines a function or operator. Several names for it are separated by spaces. */
  define<A = readonly Value[]>(
    signature: string,
    body: Body<A>,
    flags: RoutineFlags = {},
  ): RoutineDefinition {
    return this.#add(signature, () => body, flags, false);
  }

  /** Defines a routine whose implementation depends on the types of the call. */
  generic<A = readonly Value[]>(
    signature: string,
    create: (types: CallTypes) => Body<A>,
    flags: RoutineFlags = {},
  ): void {
    this.#add(signature, create, flags, false);
  }

  /** Defines a routine that lets other work run during a long call. */
  interruptible<A = readonly Value[]>(
    signature: string,
    body: (args: A, context: SqlContext) => Steps,
  ): void {
    this.#add(signature, () => body, { isInterruptible: true }, false);
  }

  aggregate(
    signature: string,
    create: (types: CallTypes) => Accumulator,
    flags: RoutineFlags = {},
  ): void {
    this.#add(signature, (types) => ({ create: () => create(types) }), flags, true);
  }

  named(name: string): readonly RoutineDefinition[] {
    return this.#byName.get(name) ?? [];
  }

  withSignature(text: string): RoutineDefinition | undefined {
    return this.#bySignature.get(text);
  }

  all(): Iterable<RoutineDefinition> {
    return this.#bySignature.values();
  }

  #add(
    signature: string,
    instantiate: (types: CallTypes) => unknown,
    flags: RoutineFlags,
    isAggregate: boolean,
  ): RoutineDefinition {
    const open = signature.indexOf('(');
    const definitions = signature
      .slice(0, open)
      .split(' ')
      .map((name) =>
        parseDefinition(name + signature.slice(open), instantiate, flags, isAggregate),
      );
    for (const definition of definitions) {
      assert(
        !this.#bySignature.has(definition.signature.text),
        `${definition.signature.text} is defined twice`,
      );
      this.#bySignature.set(definition.signature.text, definition);
      this.#byName.set(definition.name, [...this.named(definition.name), definition]);
    }
    return definitions[0]!;
  }
}

/** For routines that never fail. */
export const total: RoutineFlags = { canFail: false };
/** For routines that read only a bounded part of their arguments, or count all their work themselves. */
export const shallow: RoutineFlags = { passes: 0 };
/** For routines that only scan or copy their arguments. */
export const fast: RoutineFlags = { passes: 1 / 8 };
/** For routines that allocate or call a function for each character. */
export const slow: RoutineFlags = { passes: 8 };
/** For routines that interpret a template or a query, or that sum a series for each digit. */
export const verySlow: RoutineFlags = { passes: 64 };
/** For routines that receive null arguments. */
export const takesNulls: RoutineFlags = { isStrict: false };
/** For routines that depend on the session, for example on its time zone. */
export const stable: RoutineFlags = { volatility: 'stable' };
export const volatile: RoutineFlags = { volatility: 'volatile' };

/** For the functions that PostgreSQL has added since version 15. */
export const newer: RoutineFlags = { isNewer: true };

/** For routines that return their first argument with a change. */
export const edits: RoutineFlags = { editedArguments: [0] };
export const editsEither: RoutineFlags = { editedArguments: [0, 1] };

/** For routines that regard the dimensions of arrays. */
export const shaped: RoutineFlags = { isShaped: true };
