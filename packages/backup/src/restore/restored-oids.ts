import type { StagedCollection, TransactionSchema } from '@themisdb/storage';
import { oidOffsets, collectionNameOf, type SqlColumn } from '@themisdb/catalog';
import type { BackedUpCollection } from '../format/format.ts';
import { relinked } from './relink.ts';

/**
 * Gives new oids to collections that are restored beside others, which may have their old ones. A column takes the oid
 * of the enum type that now has the name of its own.
 */
export async function withNewOids(
  collections: readonly StagedCollection[],
  backedUp: readonly BackedUpCollection[],
  schema: TransactionSchema,
): Promise<StagedCollection[]> {
  const catalog = schema.catalog();
  const oids = new Map<number, number>();
  for (const { namespace, spec } of collections) {
    const take = (count: number): Promise<number> =>
      schema.takeOids({ namespace, name: spec.name }, count);
    const { labelOids = [] } = spec.sql?.enum ?? {};
    const own = [
      ...Array.from({ length: oidOffsets.end }, (_, offset) => spec.oid! + offset),
      ...labelOids,
    ];
    const first = await take(own.length);
    for (const [n, oid] of own.entries()) oids.set(oid, first + n);
    for (const type of (spec.columns ?? []).flatMap(({ sql }) => sql?.enum ?? [])) {
      const present = catalog.find(namespace, collectionNameOf(type.name, type.schema))?.sql?.enum;
      if (!oids.has(type.oid)) oids.set(type.oid, present?.oid ?? (await take(2)));
    }
  }
  const mapped = (oid: number): number => oids.get(oid) ?? oid;
  const retyped = <Owner extends Pick<SqlColumn, 'enum'>>(
    sql: Owner | undefined,
  ): Owner | undefined =>
    sql?.enum === undefined
      ? sql
      : {
          ...sql,
          enum: {
            ...sql.enum,
            oid: mapped(sql.enum.oid),
            labelOids: sql.enum.labelOids?.map(mapped),
          },
        };
  return collections.map(({ spec, ...rest }) => ({
    ...rest,
    spec: relinked(
      {
        ...spec,
        oid: mapped(spec.oid!),
        partOids: undefined,
        sql: retyped(spec.sql),
        columns: spec.columns?.map((column) => ({ ...column, sql: retyped(column.sql) })),
      },
      oids,
      backedUp.filter(({ namespace }) => namespace === rest.namespace),
      catalog,
    ),
  }));
}
