import { join } from 'node:path';
import { psql } from '../../../harness/programs.ts';
import type { Context } from '../../../harness/workload.ts';
import type { Postgres } from '../../../peers/postgres.ts';
import { drawsFor, fillStatements, modelsOf, policyRoles, policyStatements } from './data.ts';
import { definitionsOf, type Application } from './schemas.ts';
import { statementsFor, type Statement } from './statements.ts';

export interface RecordedApplication {
  readonly statements: readonly Statement[];
  /** Gives another server the same tables and rows. */
  loadInto(url: string): Promise<unknown>;
}

/** Creates and fills the tables of an application in PostgreSQL, and records the statements that are sent for its pages. */
export async function recordApplication(
  application: Application,
  { url, pool }: Postgres,
  context: Context,
): Promise<RecordedApplication> {
  const { tables, pages, adjustments = {} } = application;
  const { scale, rounds } = context;
  const folder = join(context.inputs, 'applications');
  const schema = [
    await definitionsOf(application, folder, url),
    ...policyRoles.map((role) => `CREATE ROLE by_${role}`),
    ...(pages === undefined ? policyStatements(tables) : []),
  ];
  await psql(url, ...schema);
  const models = await modelsOf(pool, tables);
  const filled = new Set([
    ...Object.values(models).map(({ table }) => table),
    ...Object.keys(adjustments),
  ]);
  const copy = (direction: string): string[] =>
    Array.from(
      filled,
      (table) => `\\copy "${table}" ${direction} '${join(context.folder, table)}'`,
    );
  await psql(
    url,
    ...fillStatements(models, scale),
    ...Object.entries(adjustments).flatMap(([table, text]) => [text, `VACUUM FULL ${table}`]),
    'VACUUM ANALYZE',
    ...copy('TO'),
  );
  const draws = drawsFor(models, scale, rounds + 1);
  return {
    statements: await statementsFor({ folder, url, models, draws }, pages),
    loadInto: (other) => psql(other, ...schema, ...copy('FROM'), 'ANALYZE'),
  };
}
