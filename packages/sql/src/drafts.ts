/**
 * Lets an assignment such as `a[i] := x` or `j := j || x` change its variable in place, so that a loop of them takes linear time.
 *
 * Values are immutable, with one exception. A *draft* is an array or an object that an edit has made, and to which only one
 * variable refers. A routine with `RoutineFlags.editedArguments` changes such an argument through `writable`, which copies anything
 * but a draft. It must not fail after its first change. The caller gives up its drafts before anybody else gets to see one.
 */
import {
  isArray,
  objectFrom,
  type MutableObject,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { Budget, callUnitsMax, elementUnits, measureOf } from './budget.ts';
import type { ScalarRoutine, SqlContext, SqlType } from './contract.ts';

export interface Drafts {
  readonly containers: WeakSet<object>;
  /** The bytes by which edits have enlarged the value. */
  addedBytes: number;
}

class EditBudget extends Budget {
  readonly drafts: Drafts;
  /** See `Editor`. */
  readonly position: number;

  constructor(outer: SqlContext, drafts: Drafts, position: number) {
    super(outer);
    this.position = position;
    this.drafts = drafts;
  }

  override charge(bytes: number): void {
    super.charge(bytes);
    this.drafts.addedBytes += bytes;
  }
}

/** Returns a draft as it is, and a copy of any other array or object. */
export function writable(container: readonly Value[], context: SqlContext): Value[];
export function writable(container: ValueObject, context: SqlContext): MutableObject;
export function writable(container: readonly Value[] | ValueObject, context: SqlContext): Value {
  const isEdit = context instanceof EditBudget;
  if (isEdit && context.drafts.containers.has(container)) return container;
  if (isEdit) context.spend(copyUnits(container));
  const copy = isArray(container) ? container.slice() : objectFrom(container);
  if (isEdit) context.drafts.containers.add(copy);
  return copy;
}

function copyUnits(container: readonly Value[] | ValueObject): number {
  return (
    elementUnits * (isArray(container) ? container.length : 10 * Object.keys(container).length)
  );
}

export function appended(
  list: readonly Value[],
  added: readonly Value[],
  context: SqlContext,
): Value[] {
  const result = writable(list, context);
  for (const item of added) result.push(item);
  return result;
}

const editsSecond = (context: SqlContext): context is EditBudget =>
  context instanceof EditBudget && context.position === 1;

/** Concatenates the two arguments of a routine, of which either may be edited. */
export function concatenatedLists(
  first: readonly Value[],
  second: readonly Value[],
  context: SqlContext,
): Value[] {
  if (!editsSecond(context)) return appended(first, second, context);
  // The stack limits the number of a call's arguments.
  if (first.length > 1024) {
    context.spend(copyUnits(second));
    return appended(first, second, context);
  }
  const result = writable(second, context);
  result.unshift(...first);
  return result;
}

/** Like `toSpliced`, with at most one new item. */
export function spliced(
  list: readonly Value[],
  start: number,
  removed: number,
  added: readonly [Value] | readonly [],
  context: SqlContext,
): Value[] {
  const result = writable(list, context);
  result.splice(start, removed, ...added);
  return result;
}

export function merged(
  object: ValueObject,
  entries: Iterable<readonly [string, Value]>,
  context: SqlContext,
): ValueObject {
  const result = writable(object, context);
  for (const [name, value] of entries) result[name] = value;
  return result;
}

/** Like `concatenatedLists`. Of two members with the same name, that of `second` remains. */
export function concatenatedObjects(
  first: ValueObject,
  second: ValueObject,
  context: SqlContext,
): ValueObject {
  if (!editsSecond(context)) return merged(first, Object.entries(second), context);
  const added = Object.entries(first).filter(([name]) => !Object.hasOwn(second, name));
  return merged(second, added, context);
}

export function without(
  object: ValueObject,
  names: readonly (string | null)[],
  context: SqlContext,
): ValueObject {
  const result = writable(object, context);
  for (const name of names) if (name !== null) delete result[name];
  return result;
}

export interface Editor {
  /** The argument that may be, or contain, a draft. */
  readonly position: number;
  run(args: readonly Value[], context: SqlContext, drafts: Drafts): Value;
}

/** Like `metered`, but the size of the edited argument counts only if it has to be copied. */
export function editing(
  routine: ScalarRoutine,
  parameters: readonly SqlType[],
  position: number,
): Editor {
  const measures = parameters.map((type, i) => (i === position ? undefined : measureOf(type)));
  return {
    position,
    run(args, context, drafts) {
      const budget = new EditBudget(context, drafts, position);
      for (let i = 0; i < measures.length; i++) {
        const measure = measures[i];
        if (measure !== undefined) budget.spend(measure(args[i]!, callUnitsMax));
      }
      return routine(args, budget);
    },
  };
}
