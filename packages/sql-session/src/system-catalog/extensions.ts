// The features that are built in here, but come from extensions in PostgreSQL. An extension is listed while a table uses
// it, so that a dump creates it.

import { types } from '@themisdb/sql';
import { oidOfName, oidOfSchema, ownerOid } from './oids.ts';
import type { Relations } from './relations.ts';

/** CREATE EXTENSION accepts these names, without effect. */
export const builtInExtensions: readonly string[] = [
  'vector',
  'pgcrypto',
  'uuid-ossp',
  'plpgsql',
  'pg_stat_statements',
];

export const metricOfOperatorClass: Readonly<Record<string, string>> = {
  vector_cosine_ops: 'cosine',
  vector_l2_ops: 'l2',
  vector_ip_ops: 'innerProduct',
};

export function extensionRows({ all }: Relations): Record<string, string | number | boolean>[] {
  const columns = all.flatMap((table) => table.columns);
  const used = [
    ...(columns.some(({ type }) => (type.element ?? type) === types.vector)
      ? [['vector', '0.5.0'] as const]
      : []),
    ...(columns.some(({ spec }) => spec?.sql?.expression?.includes('uuid_generate_v4'))
      ? [['uuid-ossp', '1.1'] as const]
      : []),
  ];
  return used.map(([extname, extversion]) => ({
    oid: oidOfName(extname),
    extname,
    extversion,
    extowner: ownerOid,
    extnamespace: oidOfSchema('public'),
    extrelocatable: true,
  }));
}
