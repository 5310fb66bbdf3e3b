import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { inTurn } from '../../harness/percentiles.ts';
import { pgbench, run, sqlUrlOf } from '../../harness/programs.ts';
import type { Result, SharedContext, SharedWorkload } from '../../harness/workload.ts';

const cases = {
  'lookup, simple protocol': ['-S'],
  'lookup, prepared': ['-S', '-Mprepared'],
  'TPC-B, simple protocol': [],
  'TPC-B, prepared': ['-Mprepared'],
  'TPC-B without contended rows': ['-N', '-Mprepared'],
};

export const pgbenchRates: SharedWorkload = {
  name: 'pgbench',
  title: 'pgbench at scale 1 with 16 clients',
  async *runShared(context) {
    for (const url of urlsOf(context)) await run('pgbench', '-i', url);
    const seconds = Math.ceil(context.seconds);
    for (const [what, flags] of Object.entries(cases))
      yield* await compare(context, { what, unit: 'commits/s' }, (url) =>
        pgbench(url, '-c16', `-T${seconds}`, ...flags),
      );
  },
};

const triggerSchema = `CREATE TABLE untouched (id int PRIMARY KEY, n int, updated_at timestamptz);
  CREATE TABLE touched (LIKE untouched INCLUDING ALL);
  INSERT INTO untouched SELECT generate_series(1, 10000), 0, now();
  INSERT INTO touched TABLE untouched;
  CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.updated_at := now(); RETURN NEW; END';
  CREATE TRIGGER touch BEFORE UPDATE ON touched FOR EACH ROW EXECUTE FUNCTION touch()`;

export const triggerCost: SharedWorkload = {
  name: 'trigger',
  title: 'updates by key with 16 clients, without and with a trigger that sets updated_at',
  async *runShared(context) {
    for (const [n, url] of urlsOf(context).entries()) {
      await run('psql', '-Xqc', triggerSchema, url);
      const rates = await inTurn(['untouched', 'touched'], 5, (table) => {
        const script = join(context.folder, `${table}.sql`);
        writeFileSync(
          script,
          `\\set id random(1, 10000)\nUPDATE ${table} SET n = n + 1 WHERE id = :id;\n`,
        );
        return pgbench(
          url,
          '-n',
          '-c16',
          '-Mprepared',
          `-T${Math.ceil(context.seconds)}`,
          '-f',
          script,
        );
      });
      for (const [i, value] of rates.entries())
        yield {
          system: n === 0 ? 'ThemisDB' : 'PostgreSQL',
          what: i === 0 ? 'without a trigger' : 'with the trigger',
          unit: 'commits/s',
          value,
        };
    }
  },
};

function urlsOf({ themis, postgres }: SharedContext): string[] {
  return [sqlUrlOf(themis), ...(postgres === undefined ? [] : [postgres.url])];
}

async function compare(
  context: SharedContext,
  about: Pick<Result, 'what' | 'unit'>,
  measure: (url: string) => Promise<number>,
): Promise<Result[]> {
  const values = await inTurn(urlsOf(context), 3, measure);
  return values.map((value, n) => ({
    system: n === 0 ? 'ThemisDB' : 'PostgreSQL',
    ...about,
    value,
  }));
}
