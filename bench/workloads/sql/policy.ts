import pg from 'pg';
import { familyCpuSeconds } from '../../harness/cpu-time.ts';
import { inTurn } from '../../harness/percentiles.ts';
import { sqlUrlOf } from '../../harness/programs.ts';
import { startThemis } from '../../harness/themis.ts';
import { ours, type Workload } from '../../harness/workload.ts';

const condition = 'who = current_user';

/** Each entry has a statement, with the place for the condition, and the number of times that one run sends it. */
const statements: Record<string, [(table: string, where: string) => string, number]> = {
  sum: [(table, where) => `SELECT sum(n) FROM ${table} WHERE ${where}`, 400],
  update: [(table, where) => `UPDATE ${table} SET n = n + 1 WHERE id <= 2000 AND ${where}`, 20],
  insert: [
    (table, where) =>
      `INSERT INTO ${table} (who, n) SELECT * FROM (SELECT 'ann', generate_series(1, 1000)) g (who, n) WHERE ${where}`,
    20,
  ],
};

export const policy: Workload = {
  name: 'policy',
  title: 'CPU time of statements under a row policy, against the same condition in WHERE',
  defaults: { rounds: 5 },
  async *run(context) {
    const themis = await startThemis(context);
    const client = new pg.Client(sqlUrlOf(themis));
    const cpuMs = async (text: string, count: number): Promise<number> => {
      const before = familyCpuSeconds(themis.pid);
      for (let sent = 0; sent < count; sent++) await client.query(text);
      return (1000 * (familyCpuSeconds(themis.pid) - before)) / count;
    };
    try {
      await client.connect();
      await client.query('CREATE ROLE ann');
      for (const table of ['guarded', 'plain'])
        await client.query(`CREATE TABLE ${table} (id serial PRIMARY KEY, who text, n int);
          INSERT INTO ${table} (who, n) SELECT (ARRAY['ann', 'bob'])[1 + g % 2], g FROM generate_series(1, 10000) g;
          GRANT ALL ON ${table}, ${table}_id_seq TO ann`);
      await client.query(
        `ALTER TABLE guarded ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON guarded USING (${condition})`,
      );
      await client.query('ANALYZE');
      await client.query('SET ROLE ann');
      for (const [what, [textOf, count]] of Object.entries(statements)) {
        const texts = [textOf('guarded', 'true'), textOf('plain', condition)];
        const [guardedMs, plainMs] = await inTurn(texts, context.rounds, (text) =>
          cpuMs(text, Math.ceil(count * context.scale)),
        );
        const note = `${guardedMs!.toFixed(2)} ms against ${plainMs!.toFixed(2)} ms`;
        yield ours(what, guardedMs! / plainMs!, 'times', note);
      }
    } finally {
      await client.end();
      await themis.stop();
    }
  },
};
