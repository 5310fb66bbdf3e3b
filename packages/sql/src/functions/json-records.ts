/** The functions that convert JSON objects to rows. The binder turns `json_to_record` into `json_populate_record`. */
import type { Value } from '@themisdb/base';
import { elementUnits, spend } from '../budget.ts';
import type { SqlContext, SqlType } from '../contract.ts';
import { sqlError } from '../errors.ts';
import { stable, takesNulls, type Library } from '../routines/definition.ts';
import { fitted, type List } from '../types/containers.ts';
import { invalidParameter } from '../types/define.ts';
import { stacked } from '../dimensions.ts';
import { types } from '../types/registry.ts';
import { jsonAccess, jsonbAccess } from './json-access.ts';

function converter(
  source: SqlType,
  context: SqlContext,
): (type: SqlType, base: Value, json: Value) => Value {
  const access = source === types.json ? jsonAccess : jsonbAccess;
  const convert = (type: SqlType, base: Value, json: Value, typmod?: number): Value => {
    const kind = access.typeOf(json);
    const { element, fields } = type;
    if (kind === 'null') return null;
    if (type === types.json || type === types.jsonb)
      return type.input(source.output(json, context), context);
    if (kind === 'string' || (element ?? fields) === undefined)
      return type.input(access.text(json, context)!, context, typmod);
    if (fields !== undefined) {
      if (kind !== 'object') throw invalidParameter(`cannot convert a JSON ${kind} to a row`);
      spend(context, elementUnits * fields.length);
      return fields.map((field, i) => {
        const [member, old] = [
          access.member(json, field.name, context),
          (base as List | null)?.[i] ?? null,
        ];
        if (member === null) return old;
        const value = convert(field.type, old, member, field.typmod);
        return value === null ? null : fitted(field, value);
      });
    }
    if (kind !== 'array') throw sqlError('22P02', 'expected JSON array');
    const items = access.elements(json, context);
    if (items.length > 0 && access.typeOf(items[0]!) === 'array')
      return stacked(
        element!,
        items.map((item) => convert(type, null, item, typmod) as List | null),
      );
    return items.map((item) => convert(element!, null, item, typmod));
  };
  return convert;
}

export function defineJsonRecords(library: Library): void {
  for (const [source, access] of [
    [types.json, jsonAccess],
    [types.jsonb, jsonbAccess],
  ] as const) {
    const { name } = source;
    const expect = (json: Value, wanted: string): Value => {
      if (access.typeOf(json) === wanted) return json;
      throw invalidParameter(
        `cannot convert a JSON ${access.typeOf(json)} where an ${wanted} is expected`,
      );
    };
    library.generic<[Value, Value]>(
      `${name}_populate_record(anyrecord, ${name}) → anyrecord`,
      ({ result }) =>
        ([base, json], context) =>
          json === null ? base : converter(source, context)(result, base, expect(json, 'object')),
      { ...stable, ...takesNulls },
    );
    library.generic<[Value, Value]>(
      `${name}_populate_recordset(anyrecord, ${name}) → setof anyrecord`,
      ({ result }) =>
        ([base, json], context) =>
          (json === null ? [] : access.elements(expect(json, 'array'), context)).map((item) =>
            converter(source, context)(result, base, expect(item, 'object')),
          ),
      { ...stable, ...takesNulls },
    );
  }
  // For the checks of a domain on the elements of an array, which may have several dimensions.
  library.define('array:elements(anyarray) → anyarray', (args) => args[0]!);
  // For a scalar function beside others in ROWS FROM.
  library.define('single_row(anyelement) → setof anyelement', (args) => [args[0]!], takesNulls);
}
