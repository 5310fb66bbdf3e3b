import type { Outcome, SqlClient, SqlWorkload } from './client.ts';

const schema = `CREATE TABLE jobs (id int PRIMARY KEY, stamps int DEFAULT 0, n int);
  CREATE TABLE done (id int PRIMARY KEY, stamps int, n int);
  CREATE TABLE tallies (id int PRIMARY KEY, waiting int, n int);
  INSERT INTO tallies VALUES (1, 0), (2, 0);
  DROP TYPE IF EXISTS claim; CREATE TYPE claim AS (id int, stamps int);
  CREATE OR REPLACE FUNCTION tally() RETURNS trigger LANGUAGE plpgsql AS $$
  DECLARE seen int; slot int := 1 + coalesce(NEW.id, OLD.id) % 2;
  BEGIN
    PERFORM FROM tallies WHERE id = slot FOR UPDATE;
    SELECT waiting INTO seen FROM tallies WHERE id = slot;
    UPDATE tallies SET waiting = seen + TG_ARGV[0]::int WHERE id = slot;
    NEW.stamps := NEW.stamps + 1;
    RETURN NEW;
  END $$;
  CREATE TRIGGER sent BEFORE INSERT ON jobs FOR EACH ROW EXECUTE FUNCTION tally(1);
  CREATE TRIGGER taken AFTER DELETE ON jobs FOR EACH ROW EXECUTE FUNCTION tally('-1');
  CREATE OR REPLACE FUNCTION work() RETURNS int LANGUAGE plpgsql AS $$
  DECLARE job claim;
  BEGIN
    BEGIN
      INSERT INTO jobs VALUES (1);
      RAISE 'undone';
    EXCEPTION WHEN raise_exception THEN NULL;
    END;
    DELETE FROM jobs WHERE id = (SELECT id FROM jobs LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id, stamps INTO job;
    IF FOUND THEN INSERT INTO done VALUES (job.id, job.stamps); END IF;
    RETURN job.id;
  END $$`;

/** A job queue of functions and triggers. No job is lost or done twice, and each trigger takes effect exactly once. */
export class Queue implements SqlWorkload {
  readonly tables: readonly string[] = ['jobs', 'done', 'tallies'];
  readonly schema: string = schema;
  readonly #sent = new Map<number, Outcome>();

  async operate(client: SqlClient): Promise<void> {
    const { prng, cluster } = client;
    const commit = (work: () => Promise<unknown>): Promise<Outcome> =>
      prng.chance(0.6)
        ? client.outcomeOf(work)
        : client.transaction(
            prng.pick(['READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE']),
            work,
          );
    if (prng.chance(0.2)) return this.#audit(client);
    if (prng.chance(0.5))
      return cluster.marks.hit(
        `SQL: a function ended as ${await commit(() => client.sql(prng.pick(['SELECT work()', 'DO $$ BEGIN PERFORM work(); END $$'])))}`,
      );
    const id = this.#sent.size + 2;
    this.#sent.set(id, 'unknown');
    this.#sent.set(id, await commit(() => client.sql('INSERT INTO jobs (id) VALUES ($1)', id)));
  }

  async check(client: SqlClient): Promise<void> {
    await this.#audit(client);
    const { rows } = await client.sql('SELECT id FROM jobs UNION ALL SELECT id FROM done');
    for (const [id, outcome] of this.#sent) {
      const count = rows.filter(([each]) => Number(each) === id).length;
      client.cluster.violations.check(
        outcome === 'unknown' ? count <= 1 : count === Number(outcome === 'committed'),
        'a queue neither loses nor repeats a job',
        () => `job ${id} (${outcome}) exists ${count} times`,
      );
    }
  }

  async #audit(client: SqlClient): Promise<void> {
    const { rows } = await client.sql(
      'SELECT (SELECT sum(waiting) FROM tallies) - (SELECT count(*) FROM jobs), (SELECT count(*) FROM done WHERE stamps <> 1 OR id = 1)',
    );
    client.cluster.violations.check(
      rows.join() === '0,0',
      'triggers take effect exactly once',
      () => `the tallies and stamps are off by ${rows.join()}`,
    );
  }
}
