// The rows of `pg_type` and `pg_enum`.

import { allTypes, enumOf, types, type SqlType } from '@themisdb/sql';
import { oidOfSchema, ownerOid } from './oids.ts';
import { namedRoutines } from './session-catalog.ts';
import type { RowSource } from './system-row.ts';

export function collationOf(type: SqlType): number {
  const base = type.element ?? type;
  return base === types.name
    ? 950
    : [types.text, types.varchar, types.bpchar].includes(base)
      ? 100
      : 0;
}

export function layoutOf(type: SqlType): { byValue: boolean; align: string; storage: string } {
  const { length } = type;
  const byValue = [1, 2, 4, 8].includes(length);
  return {
    byValue,
    align: length === 8 ? 'd' : length === 2 ? 's' : length === 1 ? 'c' : 'i',
    storage: length !== -1 ? 'p' : type === types.numeric ? 'm' : 'x',
  };
}

export const typeRows: Readonly<Record<string, RowSource>> = {
  pg_type: ({ relations }) =>
    [...allTypes, ...relations.types.flatMap((type) => [type, type.array!])].map((type) => {
      const { byValue, align, storage } = layoutOf(type);
      const [typinput, typreceive, typsubscript] =
        type.element?.array === type ? namedRoutines.keys() : [];
      return {
        oid: type.oid,
        typname: type.name,
        typnamespace: oidOfSchema(enumOf(type)?.schema ?? 'pg_catalog'),
        typowner: ownerOid,
        typlen: type.length,
        typbyval: byValue,
        typtype: 'PX'.includes(type.category) ? 'p' : type.enum ? 'e' : 'b',
        typcategory: type.category,
        typispreferred: type.isPreferred,
        typisdefined: true,
        typdelim: ',',
        typelem: type.element?.oid,
        typarray: type.array?.oid,
        typinput,
        typreceive,
        typsubscript,
        typalign: align,
        typstorage: storage,
        typtypmod: -1,
        typcollation: collationOf(type),
      };
    }),
  pg_enum: ({ relations }) =>
    relations.types.flatMap(({ oid, enum: definition }) =>
      definition!.labels.map((enumlabel, i) => ({
        oid: oid + 2 + i,
        enumtypid: oid,
        enumsortorder: i + 1,
        enumlabel,
      })),
    ),
};
