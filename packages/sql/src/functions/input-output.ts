/** The functions by which PostgreSQL converts each type from and to its text and binary forms, such as `uuid_in`. */
import { toHex, type Value } from '@themisdb/base';
import type { RoutineFlags, SqlType } from '../contract.ts';
import { slow, stable, shaped, type Library } from '../routines/definition.ts';
import { hasStableText } from '../types/casts.ts';
import { typeByName, types } from '../types/registry.ts';
import { unsupported } from '../errors.ts';

/** The beginnings of the names. Each is the name of a type, in some cases with an underscore. */
const prefixes =
  `bool bytea char name int2 int4 int8 float4 float8 numeric_ text bpchar varchar oid tid xid xid8 uuid_
  date_ time_ timetz_ timestamp_ timestamptz_ interval_ json_ jsonb_ jsonpath_ inet_ cidr_ macaddr_ bit_ varbit_
  tsvector tsquery regclass regtype regproc regnamespace regrole int2vector oidvector`.split(/\s+/);

/** The output of these types follows the `OutputFormats`. */
const formatted = [types.float4, types.float8, types.bytea, types.interval];

function defineInput(library: Library, prefix: string, type: SqlType, flags: RoutineFlags): void {
  // The second parameter is the oid of the type, which only PostgreSQL needs.
  const parameters = type.applyModifier === undefined ? 'cstring' : 'cstring, oid, int4';
  library.define<[string, number?, number?]>(
    `${prefix}in(${parameters}) → ${type.name}`,
    ([text, , typmod = -1], context) => {
      if (typmod < 0) return type.input(text, context);
      throw unsupported(`${prefix}in() with a type modifier`, 'Pass -1, and cast the result.');
    },
    flags,
  );
}

export function defineInputAndOutput(library: Library): void {
  for (const prefix of prefixes) {
    const type = typeByName(prefix.replace('_', ''))!;
    const flags = hasStableText(type) ? { ...slow, ...stable } : slow;
    defineInput(library, prefix, type, flags);
    library.define<[Value]>(
      `${prefix}out(${type.name}) → cstring`,
      ([value], context) => type.output(value, context),
      formatted.includes(type) ? { ...slow, ...stable } : flags,
    );
    library.define<[Value]>(
      `${prefix}send(${type.name}) → bytea`,
      ([value]) => toHex(type.send(value)),
      slow,
    );
  }
  for (const kind of ['array', 'enum', 'record'])
    library.generic<[Value]>(
      `${kind}_out(any${kind}) → cstring`,
      ({ parameters: [type] }) =>
        ([value], context) =>
          type!.output(value, context),
      { ...slow, ...stable, ...shaped },
    );
}
