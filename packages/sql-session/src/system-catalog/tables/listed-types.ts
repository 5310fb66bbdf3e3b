import { allTypes, typeByOid, types, type SqlType } from '@themisdb/sql';
import { oidOffsets } from '@themisdb/catalog';
import type { Relation, Relations } from '../names/relations.ts';
import { systemTables } from './system-tables.ts';

// The types that `pg_type` lists and `regtype` names. They include those whose values ThemisDB does not have, because
// drivers look them up when they connect.

export interface ListedType {
  readonly oid: number;
  readonly name: string;
  readonly schema: string;
  readonly length: number;
  /** `typtype`, `typcategory`, `typalign` and `typstorage`. A `+` follows if the type has a binary form. */
  readonly codes: string;
  /** The beginning of the names of its input and output functions. */
  readonly prefix: string;
  readonly arrayOid?: number;
  readonly element?: ListedType;
  /** For a row type. */
  readonly relationOid?: number;
}

/** Each has its oid, name, array oid, length, codes and prefix, in which `*` stands for the name. */
const listing = `
16 bool 1000 1 bBcp+ *; 17 bytea 1001 -1 bUix+ *; 18 char 1002 1 bZcp+ *; 19 name 1003 64 bScp+ *;
20 int8 1016 8 bNdp+ *; 21 int2 1005 2 bNsp+ *; 22 int2vector 1006 -1 bAip+ *; 23 int4 1007 4 bNip+ *;
24 regproc 1008 4 bNip+ *; 25 text 1009 -1 bSix+ *; 26 oid 1028 4 bNip+ *; 27 tid 1010 6 bUsp+ *; 28 xid 1011 4 bUip+ *;
29 cid 1012 4 bUip+ *; 30 oidvector 1013 -1 bAip+ *; 32 pg_ddl_command 0 8 pPdp+ *_; 114 json 199 -1 bUix+ *_;
142 xml 143 -1 bUix+ *_; 194 pg_node_tree 0 -1 bZix+ *_; 269 table_am_handler 0 4 pPip *_;
325 index_am_handler 0 4 pPip *_; 600 point 1017 16 bGdp+ *_; 601 lseg 1018 32 bGdp+ *_; 602 path 1019 -1 bGdx+ *_;
603 box 1020 32 bGdp+ *_; 604 polygon 1027 -1 bGdx+ poly_; 628 line 629 24 bGdp+ *_; 650 cidr 651 -1 bIim+ *_;
700 float4 1021 4 bNip+ *; 701 float8 1022 8 bNdp+ *; 705 unknown 0 -2 pXcp+ *; 718 circle 719 24 bGdp+ *_;
774 macaddr8 775 8 bUip+ *_; 790 money 791 8 bNdp+ cash_; 829 macaddr 1040 6 bUip+ *_; 869 inet 1041 -1 bIim+ *_;
1033 aclitem 1034 12 bUip *; 1042 bpchar 1014 -1 bSix+ *; 1043 varchar 1015 -1 bSix+ *; 1082 date 1182 4 bDip+ *_;
1083 time 1183 8 bDdp+ *_; 1114 timestamp 1115 8 bDdp+ *_; 1184 timestamptz 1185 8 bDdp+ *_;
1186 interval 1187 16 bTdp+ *_; 1266 timetz 1270 12 bDdp+ *_; 1560 bit 1561 -1 bVix+ *_; 1562 varbit 1563 -1 bVix+ *_;
1700 numeric 1231 -1 bNim+ *_; 1790 refcursor 2201 -1 bUix+ text; 2202 regprocedure 2207 4 bNip+ *;
2203 regoper 2208 4 bNip+ *; 2204 regoperator 2209 4 bNip+ *; 2205 regclass 2210 4 bNip+ *; 2206 regtype 2211 4 bNip+ *;
2249 record 2287 -1 pPdx+ *_; 2275 cstring 1263 -2 pPcp+ *_; 2276 any 0 4 pPip *_; 2277 anyarray 0 -1 pPdx+ *_;
2278 void 0 4 pPip+ *_; 2279 trigger 0 4 pPip *_; 2280 language_handler 0 4 pPip *_; 2281 internal 0 8 pPdp *_;
2283 anyelement 0 4 pPip *_; 2776 anynonarray 0 4 pPip *_; 2950 uuid 2951 16 bUcp+ *_;
2970 txid_snapshot 2949 -1 bUdx+ *_; 3115 fdw_handler 0 4 pPip *_; 3220 pg_lsn 3221 8 bUdp+ *_;
3310 tsm_handler 0 4 pPip *_; 3361 pg_ndistinct 0 -1 bZix+ *_; 3402 pg_dependencies 0 -1 bZix+ *_;
3500 anyenum 0 4 pPip *_; 3614 tsvector 3643 -1 bUix+ *; 3615 tsquery 3645 -1 bUip+ *; 3642 gtsvector 3644 -1 bUip *;
3734 regconfig 3735 4 bNip+ *; 3769 regdictionary 3770 4 bNip+ *; 3802 jsonb 3807 -1 bUix+ *_;
3831 anyrange 0 -1 pPdx *_; 3838 event_trigger 0 4 pPip *_; 3904 int4range 3905 -1 rRix+ range_;
3906 numrange 3907 -1 rRix+ range_; 3908 tsrange 3909 -1 rRdx+ range_; 3910 tstzrange 3911 -1 rRdx+ range_;
3912 daterange 3913 -1 rRix+ range_; 3926 int8range 3927 -1 rRdx+ range_; 4072 jsonpath 4073 -1 bUix+ *_;
4089 regnamespace 4090 4 bNip+ *; 4096 regrole 4097 4 bNip+ *; 4191 regcollation 4192 4 bNip+ *;
4451 int4multirange 6150 -1 mRix+ multirange_; 4532 nummultirange 6151 -1 mRix+ multirange_;
4533 tsmultirange 6152 -1 mRdx+ multirange_; 4534 tstzmultirange 6153 -1 mRdx+ multirange_;
4535 datemultirange 6155 -1 mRix+ multirange_; 4536 int8multirange 6157 -1 mRdx+ multirange_;
4537 anymultirange 0 -1 pPdx *_; 4538 anycompatiblemultirange 0 -1 pPdx *_;
4600 pg_brin_bloom_summary 0 -1 bZix+ brin_bloom_summary_;
4601 pg_brin_minmax_multi_summary 0 -1 bZix+ brin_minmax_multi_summary_; 5017 pg_mcv_list 0 -1 bZix+ *_;
5038 pg_snapshot 5039 -1 bUdx+ *_; 5069 xid8 271 8 bUdp+ *; 5077 anycompatible 0 4 pPip *_;
5078 anycompatiblearray 0 -1 pPdx+ *_; 5079 anycompatiblenonarray 0 4 pPip *_; 5080 anycompatiblerange 0 -1 pPdx *_;`;

function withArray(element: ListedType): ListedType[] {
  const { name, schema, codes, arrayOid: oid = 0 } = element;
  const own = `${name === 'record' ? 'pP' : 'bA'}${codes[2] === 'd' ? 'd' : 'i'}x+`;
  return oid === 0
    ? [element]
    : [
        element,
        { oid, name: `_${name}`, schema, length: -1, codes: own, prefix: 'array_', element },
      ];
}

/** Describes an enum, or the type of an extension, and its array type. */
export function listedTypesOf({
  oid,
  name,
  length,
  category,
  array,
  enum: definition,
}: SqlType): ListedType[] {
  const rest = definition
    ? { schema: definition.schema, codes: 'eEip+', prefix: 'enum_' }
    : {
        schema: 'pg_catalog',
        codes: `b${category}ix+`,
        prefix: name === 'citext' ? name : `${name}_`,
      };
  return withArray({ oid, name, length, arrayOid: array?.oid ?? 0, ...rest });
}

const rowLayout = { length: -1, codes: 'cCdx+', prefix: 'record_' };

export function rowTypesOf({ oid, name, schema, kind, columns }: Relation): ListedType[] {
  const base = kind === 'd' ? columns[0]!.type : undefined;
  const listed = base && builtInTypes().get(base.oid);
  return kind === 'S'
    ? []
    : withArray({
        oid: oid + oidOffsets.type,
        name,
        schema,
        ...rowLayout,
        arrayOid: oid + oidOffsets.arrayType,
        relationOid: oid,
        ...(base && {
          length: base.length,
          codes: `d${base.category}${listed?.codes.slice(2) ?? 'ix+'}`,
          prefix: listed?.prefix ?? (base.enum ? 'enum_' : 'record_'),
        }),
      });
}

let builtIn: Map<number, ListedType> | undefined;

export function builtInTypes(): ReadonlyMap<number, ListedType> {
  if (builtIn !== undefined) return builtIn;
  const all = listing
    .split(';')
    .slice(0, -1)
    .flatMap((entry) => {
      const [oid, name, arrayOid, length, codes, prefix] = entry.trim().split(' ');
      return withArray({
        oid: Number(oid),
        name: name!,
        schema: 'pg_catalog',
        length: Number(length),
        codes: codes!,
        prefix: prefix!.replace('*', name!),
        arrayOid: Number(arrayOid),
      });
    });
  const others = allTypes.filter(
    ({ oid, name }) => !name.startsWith('_') && all.every((each) => each.oid !== oid),
  );
  return (builtIn = new Map(
    [...all, ...others.flatMap(listedTypesOf)].map((type) => [type.oid, type]),
  ));
}

let ofSystemTables: Map<number, ListedType> | undefined;

/** The row types of the system tables, by the oids of the tables. As in PostgreSQL, their own oids begin at 10,000. */
export function systemRowTypes(): ReadonlyMap<number, ListedType> {
  return (ofSystemTables ??= new Map(
    [...systemTables().values()].map(({ oid, name, schema }, i) => [
      oid,
      { ...rowLayout, oid: 10_000 + i, name, schema, relationOid: oid },
    ]),
  ));
}

export function builtInTypeNamed(name: string): ListedType | undefined {
  return [...builtInTypes().values()].find((type) => type.name === name);
}

function userTypesWith(oid: number, relations: Relations): readonly ListedType[] {
  const relation = relations.containing(oid);
  if (relation !== undefined) return rowTypesOf(relation);
  const type = relations.type(oid);
  return type === undefined ? [] : listedTypesOf(type.element ?? type);
}

export function listedType(oid: number, relations: Relations): ListedType | undefined {
  return (
    builtInTypes().get(oid) ??
    [...userTypesWith(oid, relations), ...systemRowTypes().values()].find(
      (type) => type.oid === oid,
    )
  );
}

/** The names of the support functions of a type, by their columns in `pg_type`. */
export function supportFunctionsOf({
  oid,
  name,
  codes,
  prefix,
  element,
}: ListedType): Record<string, string> {
  const modified = typeByOid(element?.oid ?? oid);
  return {
    typinput: `${prefix}in`,
    typoutput: `${prefix}out`,
    ...(codes.endsWith('+') && { typreceive: `${prefix}recv`, typsend: `${prefix}send` }),
    ...(modified?.applyModifier && {
      typmodin: `${modified.name}typmodin`,
      typmodout: `${modified.name}typmodout`,
    }),
    ...(/^(array|range|multirange)_$/.test(prefix) && { typanalyze: `${prefix}typanalyze` }),
    ...(name === 'tsvector' && { typanalyze: 'ts_typanalyze' }),
    ...((element !== undefined || codes[1] === 'A') && { typsubscript: 'array_subscript_handler' }),
    ...(rawElements.has(oid) && { typsubscript: 'raw_array_subscript_handler' }),
    ...(oid === types.jsonb.oid && { typsubscript: 'jsonb_subscript_handler' }),
  };
}

/** The elements of `name` and of some geometric types. */
export const rawElements: ReadonlyMap<number, number> = new Map([
  [19, 18],
  [600, 701],
  [601, 600],
  [603, 600],
  [628, 701],
]);
