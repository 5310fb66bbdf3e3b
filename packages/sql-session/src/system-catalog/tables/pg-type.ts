// The rows of the system tables about types.

import { domainOf } from '@themisdb/models';
import { allTypes, listedCasts, typeByOid, types, type SqlType } from '@themisdb/sql';
import type { CollationRef } from '@themisdb/catalog';
import { aclOf, ownerOidOf } from './access-rows.ts';
import { expressionDefinition } from '../functions/definitions.ts';
import { routinesNamed } from './listed-routines.ts';
import {
  builtInTypeNamed,
  builtInTypes,
  listedTypesOf,
  rawElements,
  rowTypesOf,
  supportFunctionsOf,
  systemRowTypes,
  type ListedType,
} from './listed-types.ts';
import { ownerOid, fixedSchemaOid, oidOfName } from '../names/oids.ts';
import { operatorClassOid } from './operator-classes.ts';
import type { Relation, Relations } from '../names/relations.ts';
import type { SessionCatalog } from '../session-catalog.ts';
import { indexed, perRelation, unionOf, type RowSource, type SystemRow } from './system-row.ts';

export function collationOf(
  type: SqlType,
  collation?: CollationRef,
  catalog?: SessionCatalog,
): number {
  if (collation !== undefined) return catalog!.collationOid(collation);
  const base = type.element ?? type;
  return base === types.name
    ? 950
    : [types.text, types.varchar, types.bpchar, types.citext, types.pg_node_tree].includes(base)
      ? 100
      : 0;
}

export function layoutOf({ length, codes }: ListedType): {
  byValue: boolean;
  align: string;
  storage: string;
} {
  return {
    byValue: [1, 2, 4, 8].includes(length) && (length < 8 || codes[2] === 'd'),
    align: codes[2]!,
    storage: codes[3]!,
  };
}

function typeRow(listed: ListedType, relations?: Relations): SystemRow {
  const { oid, name, schema, length, codes, arrayOid, element, relationOid } = listed;
  const { byValue, align, storage } = layoutOf(listed);
  const type = typeByOid(oid);
  return {
    oid,
    typname: name,
    typnamespace: relations?.schemaOid(schema) ?? fixedSchemaOid(schema),
    typowner: ownerOid,
    typlen: length,
    typbyval: byValue,
    typtype: codes[0],
    typcategory: codes[1],
    typispreferred: type?.isPreferred,
    typisdefined: true,
    typdelim:
      (element ?? listed).prefix === 'box_' ? ';' : ((type?.element ?? type)?.delimiter ?? ','),
    typrelid: relationOid,
    typelem: (element ?? type?.element)?.oid ?? rawElements.get(oid),
    typarray: arrayOid,
    ...Object.fromEntries(
      Object.entries(supportFunctionsOf(listed)).map(([column, routine]) => [
        column,
        routinesNamed(routine)[0]!.oid,
      ]),
    ),
    typalign: align,
    typstorage: storage,
    typtypmod: -1,
    typcollation: type ? collationOf(type) : codes[1] === 'Z' ? 100 : 0,
  };
}

function domainFacts({ columns: [column] }: Relation, catalog: SessionCatalog): SystemRow {
  const { type, typmod, isNotNull, spec } = column!;
  const [domain, preset] = [domainOf(spec), spec!.sql!.expression];
  return {
    typrelid: 0,
    typnotnull: isNotNull,
    typbasetype: catalog.relations.typeOid({ type, domain }),
    typtypmod: domain ? -1 : typmod,
    typndims: Number(type.category === 'A'),
    typcollation: collationOf(type, spec!.sql!.collation, catalog),
    typdefaultbin: preset && catalog.print(preset),
    typdefault: preset && expressionDefinition(preset, undefined, false, catalog),
  };
}

let builtInRows: readonly SystemRow[] | undefined;

const rangeSubtypes = {
  int4: 'int4',
  num: 'numeric',
  ts: 'timestamp',
  tstz: 'timestamptz',
  date: 'date',
  int8: 'int8',
} as const;
/** The pairs of types that PostgreSQL converts without a function. */
const binaryCasts =
  /^((int4|oid|reg\w+) (int4|oid|reg\w+)|(text|varchar|pg_node_tree) (text|varchar|bpchar)|cidr inet|bit varbit|varbit bit)$/;

export const typeRows: Readonly<Record<string, RowSource>> = {
  pg_type: unionOf(
    indexed(
      () =>
        (builtInRows ??= [...builtInTypes().values(), ...systemRowTypes().values()].map((type) =>
          typeRow(type),
        )),
    ),
    (catalog) =>
      catalog.relations.types.flatMap((type) => {
        const entry = catalog.relations.others.find(({ sql }) => sql!.enum?.oid === type.oid);
        return listedTypesOf(type).map((each, i) => ({
          ...typeRow(each, catalog.relations),
          ...(entry && {
            typowner: ownerOidOf(entry, catalog),
            typacl: i === 0 ? aclOf(entry, catalog) : null,
          }),
        }));
      }),
    perRelation('rvmcd', (relation, catalog) => {
      const [own, array] = rowTypesOf(relation).map((each) => ({
        ...typeRow(each, catalog.relations),
        typowner: ownerOidOf(relation.collection, catalog),
      }));
      return [
        {
          ...own,
          typacl: 'cd'.includes(relation.kind) ? aclOf(relation.collection, catalog) : null,
          ...(relation.kind === 'd' && domainFacts(relation, catalog)),
        },
        array!,
      ];
    }),
  ),
  pg_range: () =>
    Object.entries(rangeSubtypes).map(([prefix, subtype]) => ({
      rngtypid: builtInTypeNamed(`${prefix}range`)!.oid,
      rngsubtype: types[subtype].oid,
      rngmultitypid: builtInTypeNamed(`${prefix}multirange`)!.oid,
      rngsubopc: operatorClassOid(`${subtype}_ops`, 'btree'),
    })),
  pg_cast: () =>
    [
      ...listedCasts().filter(
        ({ source, target }) =>
          source !== target && [source, target].every((oid) => !typeByOid(oid)!.extension),
      ),
      // The cast of a type to itself applies its modifier.
      ...allTypes
        .filter(({ applyModifier, element }) => applyModifier && !element)
        .map(({ oid }) => ({ source: oid, target: oid, context: 'implicit' })),
    ].map(({ source, target, context }, i) => {
      const pair = `${typeByOid(source)!.name} ${typeByOid(target)!.name}`;
      const castmethod = /^jsonb? jsonb?$/.test(pair)
        ? 'i'
        : source !== target && binaryCasts.test(pair)
          ? 'b'
          : 'f';
      return {
        oid: 10_000 + i,
        castsource: source,
        casttarget: target,
        castcontext: context[0],
        castmethod,
      };
    }),
  pg_enum: ({ relations }) =>
    relations.types.flatMap((type) =>
      type.enum!.labels.map((enumlabel, i) => ({
        oid: relations.labelOids(type)?.[i] ?? oidOfName(`label ${type.oid} ${enumlabel}`),
        enumtypid: type.oid,
        enumsortorder: i + 1,
        enumlabel,
      })),
    ),
};
