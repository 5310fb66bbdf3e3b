import type { Value } from '@themisdb/base';
import {
  builtInRoutines,
  externalRoutines,
  typeByOid,
  types,
  type RoutineDefinition,
} from '@themisdb/sql';
import { builtInTypeNamed, builtInTypes, supportFunctionsOf } from './listed-types.ts';
import { groupedBy } from '../names/relations.ts';

// The functions and operators that `pg_proc` and `pg_operator` list, and that `regproc` and its siblings name.

export interface ListedRoutine {
  readonly oid: number;
  readonly name: string;
  readonly isOperator: boolean;
  readonly parameters: readonly number[];
  readonly result: number;
  /** Undefined for the support function of a type, which cannot be called. */
  readonly definition?: RoutineDefinition;
}

/** Clients know these by heart. */
const fixedOids = new Map([
  ['array_in', 750],
  ['array_recv', 2400],
  ['array_subscript_handler', 6179],
]);
const firstOid = 7000;
/** Only the binder calls these. */
const internal =
  /:|_(variadic|set_element)$|^(system_(rows|values|names)|lock_row|is_row_available|sequence_state|single_row)$/;

let cached: Map<Value, ListedRoutine[]> | undefined;

/** All routines under `null`, and each also under its oid and its name. */
function routines(): Map<Value, ListedRoutine[]> {
  if (cached !== undefined) return cached;
  const oidOf = (type: RoutineDefinition['result']): number =>
    (typeof type === 'string' ? (builtInTypeNamed(type) ?? types.record) : type).oid;
  const callable = [...builtInRoutines(), ...externalRoutines()]
    .filter(({ name }) => !internal.test(name))
    .flatMap((definition) => {
      const { name, parameters, requiredCount, result } = definition;
      return Array.from({ length: parameters.length - requiredCount + 1 }, (_, i) => ({
        name,
        definition,
        parameters: parameters.slice(0, requiredCount + i).map(oidOf),
        result: oidOf(result),
      }));
    });
  const support = new Map<string, Pick<ListedRoutine, 'name' | 'parameters' | 'result'>>();
  const [cstring, state] = ['cstring', 'internal'].map((name) => builtInTypeNamed(name)!.oid) as [
    number,
    number,
  ];
  for (const type of [
    ...builtInTypes().values(),
    { ...builtInTypeNamed('anyenum')!, prefix: 'enum_', codes: '+' },
  ]) {
    const own = type.element ? oidOf('anyarray') : type.oid;
    const signatures: Record<string, [number, number]> = {
      typinput: [cstring, own],
      typoutput: [own, cstring],
      typreceive: [state, own],
      typsend: [own, types.bytea.oid],
    };
    for (const [column, name] of Object.entries(supportFunctionsOf(type))) {
      const [parameter, result] = signatures[column] ?? [state, state];
      const takesModifier =
        result === own &&
        (/^(array|record|(multi)?range)_$/.test(type.prefix) || typeByOid(own)?.applyModifier);
      support.set(name, {
        name,
        parameters: [parameter, ...(takesModifier ? [types.oid.oid, types.int4.oid] : [])],
        result,
      });
    }
  }
  for (const name of [
    'moddatetime',
    'suppress_redundant_updates_trigger',
    'tsvector_update_trigger',
    'tsvector_update_trigger_column',
  ])
    support.set(name, { name, parameters: [], result: builtInTypeNamed('trigger')!.oid });
  for (const { name } of callable) support.delete(name);
  const all = [...callable, ...support.values()].map((each, i) => ({
    ...each,
    oid: fixedOids.get(each.name) ?? firstOid + i,
    isOperator: !/^\w/.test(each.name),
  }));
  return (cached = groupedBy(all, ({ oid, name }) => [null, oid, name]));
}

export function listedRoutines(): readonly ListedRoutine[] {
  return routines().get(null)!;
}

export function routinesNamed(name: string): readonly ListedRoutine[] {
  return routines().get(name) ?? [];
}

export function routineByOid(oid: number): ListedRoutine | undefined {
  return routines().get(oid)?.[0];
}
