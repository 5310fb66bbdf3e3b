// The erasure of a person, in the history, through faults, and in restores.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MemoryBackups } from '@themisdb/backup/testing';
import type { ThemisClient } from '@themisdb/client';
import type { BackupJob, ErasureReceipt, ErasureStatus, JobSummary } from '@themisdb/protocol';
import { effort, longTest } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { afterAll, expect, test } from 'vitest';
import { engineHas } from './servers/erasures.ts';
import { SqlConnection } from './sql/connection.ts';
import { withSqlCluster, type SqlCluster } from './testing/sql-cluster.ts';
import type { SimServer } from './world/sim-server.ts';

const marker = 'q7zk2xw9lp4rv8tn';
/** The key is personal data too. */
const ada = `ada-${marker}`;

const folder = mkdtempSync(join(tmpdir(), 'themis-keys-'));
const encryptionKeys = join(folder, 'keys');
writeFileSync(encryptionKeys, Buffer.alloc(32, 1).toString('base64'), { mode: 0o600 });
afterAll(() => rmSync(folder, { recursive: true }));

const schema = `
  CREATE TABLE doctors (id int PRIMARY KEY, name text);
  CREATE TABLE patients (id text PRIMARY KEY, mail text UNIQUE, age int, doctor int REFERENCES doctors,
    guardian text REFERENCES patients);
  CREATE TABLE visits (id int PRIMARY KEY, patient text REFERENCES patients, note text);
  CREATE TABLE findings (id int PRIMARY KEY, visit int REFERENCES visits ON DELETE CASCADE, note text);
  CREATE TABLE letters (id int PRIMARY KEY, mail text REFERENCES patients (mail) ON DELETE CASCADE, note text);
  CREATE TABLE beds (id int PRIMARY KEY, patient text REFERENCES patients ON DELETE SET NULL, ward text,
    label text GENERATED ALWAYS AS (ward || patient) STORED);
  CREATE TABLE knows () USING edge;
  CREATE TABLE notes () USING document WITH (refers_to = 'patient -> patients');
  CREATE TABLE pulse () USING timeseries WITH (refers_to = 'patient -> patients')`;

function rowsOf(id: string, n: number, note: string): string {
  return `
    INSERT INTO patients VALUES ('${id}', '${note}@example.org', 30, 1);
    INSERT INTO visits VALUES (${n}, '${id}', '${note}');
    INSERT INTO findings VALUES (${n}, ${n}, '${note}');
    INSERT INTO letters VALUES (${n}, '${note}@example.org', '${note}');
    INSERT INTO beds VALUES (${n}, '${id}', 'east');
    INSERT INTO knows (_from, _to, note) VALUES ('doctors/1', 'patients/${id}', '${note}');
    INSERT INTO notes (patient, note) VALUES ('${id}', '${note}');
    INSERT INTO pulse (time, value, patient) VALUES (now(), 60, '${id}')`;
}

const tables = ['patients', 'visits', 'findings', 'letters', 'beds', 'knows', 'notes', 'pulse'];
/** The sizes of `tables` with one patient. The bed of the other one stays. */
const withoutAda = [1, 1, 1, 1, 2, 1, 1, 1];

interface Clinic extends SqlCluster {
  readonly client: ThemisClient;
  readonly files: MemoryBackups['files'];
  readonly sql: (text: string) => Promise<string[][]>;
  /** Returns the rows of `tables`. */
  readonly read: (options?: { namespace?: string; asOf?: number }) => Promise<object[][]>;
  readonly erase: (collection?: string, key?: string) => Promise<ErasureStatus>;
  readonly receiptOf: (erasure: ErasureStatus) => Promise<ErasureReceipt>;
  /** Runs a backup or a restore to its end. */
  readonly run: (route: '' | '/restore', json?: object) => Promise<BackupJob>;
}

function withClinic(body: (clinic: Clinic) => Promise<void>, settings = {}): Promise<void> {
  const { files, repository } = new MemoryBackups();
  const machine = { openBackups: () => repository };
  return withSqlCluster(
    { shards: 3, machine, settings: { encryptionKeys, ...settings } },
    async (given) => {
      const { cluster, followers, connect } = given;
      const client = cluster.client();
      const connection = await connect(followers[0]!);
      const sql: Clinic['sql'] = async (text) => (await connection.query(text)).rows;
      await sql(`${schema}; INSERT INTO doctors VALUES (1, 'House')`);
      await sql(rowsOf(ada, 1, marker));
      await sql(rowsOf('bob', 2, 'cough'));
      await cluster.sleep(1000);
      expect(await Promise.all(cluster.servers.map(hasMarker))).toEqual([true, true, true]);
      await body({
        ...given,
        client,
        files,
        sql,
        async read({ namespace = 'default', asOf } = {}) {
          const all: object[][] = [];
          for (const table of asOf === undefined ? tables : tables.slice(0, -1)) {
            const json = { query: `FOR row IN ${table} RETURN row`, options: { asOf } };
            all.push(
              (
                await cluster
                  .client({ namespace })
                  .request<{ results: object[] }>('POST', '/query/aql', { json })
              ).results,
            );
          }
          return all;
        },
        async erase(collection = 'patients', key = ada) {
          const [[text]] = (await sql(`SELECT themis_erase('${collection}', '${key}')`)) as [
            [string],
          ];
          return JSON.parse(text) as ErasureStatus;
        },
        async receiptOf({ id }) {
          for (; ; await cluster.sleep(500)) {
            const status = await client.request<ErasureStatus>('GET', `/erasures/${id}`);
            if (status.state === 'done') return status.receipt;
          }
        },
        async run(route, json = {}) {
          let job = await client.request<BackupJob>('POST', `/api/admin/backups${route}`, { json });
          for (; job.state === 'running'; await cluster.sleep(100))
            job = await client.request<BackupJob>('GET', `/api/admin/backups/jobs/${job.id}`);
          return job;
        },
      });
    },
  );
}

const hasMarker = (server: SimServer): Promise<boolean> => engineHas(server, marker);

async function expectPurged({ cluster }: Clinic): Promise<void> {
  expect(await Promise.all(cluster.servers.map(hasMarker))).toEqual([false, false, false]);
}

function expectWithoutAda(rows: object[][], sizes = withoutAda): void {
  expect(JSON.stringify(rows)).not.toContain(marker);
  expect(rows.map(({ length }) => length)).toEqual(sizes.slice(0, rows.length));
}

const nowOf = async ({ sql, cluster }: Clinic): Promise<number> => {
  await cluster.sleep(100);
  const nowMs = Math.floor(Number(await sql('SELECT extract(epoch FROM now()) * 1000')));
  await cluster.sleep(100);
  return nowMs;
};

test(
  'a person leaves all models, the history and the feed, and other people keep theirs',
  longTest,
  () =>
    withClinic(async (clinic) => {
      const { sql, read, erase, client } = clinic;
      await sql(`CREATE TABLE trail (line text);
      CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO trail VALUES (OLD.note); RETURN NULL; END $$;
      CREATE TRIGGER keep BEFORE DELETE ON visits FOR EACH ROW EXECUTE FUNCTION keep();
      CREATE PUBLICATION everything FOR ALL TABLES;
      CREATE TABLE vitals () USING timeseries WITH (refers_to = 'patient -> patients', encryption = '{"fields": {"value": []}}');
      CREATE TABLE reports (patient text REFERENCES patients, body text) WITH (encryption = '{"fields": {"body": []}}');
      CREATE INDEX ON reports USING gin (to_tsvector('simple', body))`);
      await sql(`INSERT INTO vitals (time, value, patient) SELECT now(), 37, id FROM patients;
        INSERT INTO reports SELECT id, 'fever ' || id FROM patients`);
      const search = "SELECT body FROM reports WHERE to_tsvector('simple', body) @@ 'fever'";
      expect(await sql(search)).toHaveLength(2);
      await sql("SELECT pg_create_logical_replication_slot('mirror', 'pgoutput')");
      const before = await nowOf(clinic);
      await sql('UPDATE patients SET age = 31');
      const retried = {
        json: { query: 'FOR p IN patients UPDATE p WITH { age: 32 } IN patients RETURN NEW' },
        headers: { 'idempotency-key': 'birthday' },
      };
      expect(JSON.stringify(await client.request('POST', '/query/aql', retried))).toContain(marker);

      const erasure = await erase();
      expect(erasure.state).toBe('purging');
      expectWithoutAda(await read());
      const past = await read({ asOf: before });
      expectWithoutAda(past);
      expect(past[0]).toMatchObject([{ id: 'bob', age: 30 }]);
      expect(past[4]).toContainEqual(
        expect.objectContaining({ id: 1, patient: null, ward: 'east' }),
      );
      expect(await sql('SELECT name FROM doctors UNION ALL TABLE trail')).toEqual([['House']]);
      const again = await client.request('POST', '/query/aql', retried).catch(String);
      expect(JSON.stringify(again)).not.toContain(marker);
      const { changes } = await client.request<{
        changes: { operation: string; collection: string }[];
      }>('GET', '/changefeed?previous=true&limit=1000');
      expect(JSON.stringify(changes)).not.toContain(marker);
      expect(changes.findLast(({ collection }) => collection === 'visits')).toMatchObject({
        operation: 'remove',
      });

      const receipt = await clinic.receiptOf(erasure);
      expect(receipt.effects).toEqual(
        expect.arrayContaining(
          tables.map((collection) => ({
            collection,
            removed: collection === 'beds' ? 0 : 1,
            already_deleted: 0,
            cleared: collection === 'beds' ? 1 : 0,
          })),
        ),
      );
      expect(receipt).toMatchObject({
        nodes: [1, 2, 3],
        followers: [{ kind: 'feed' }, { kind: 'slot', name: 'mirror', is_lagging: true }],
      });
      await expectPurged(clinic);
      expect(await sql(search)).toEqual([['fever bob']]);
      expect(await sql('SELECT patient, value FROM vitals')).toEqual([['bob', '37']]);

      const subscriber = new SqlConnection(clinic.cluster, clinic.leader, 'subscriber');
      let sent = '';
      subscriber.onCopyData = (bytes) => void (sent += Buffer.from(bytes).toString());
      await subscriber.logIn({ replication: 'database' });
      const streaming = subscriber.query(
        "START_REPLICATION SLOT mirror LOGICAL 0/0 (proto_version '1', publication_names 'everything')",
      );
      await expect(Promise.race([streaming, clinic.cluster.sleep(10_000)])).rejects.toThrow(
        'can no longer get changes',
      );
      expect(sent).not.toContain(marker);
    }),
);

test(
  'a person who was deleted is found in the history, also across a rewrite and a truncation',
  longTest,
  () =>
    withClinic(async (clinic) => {
      const { sql, read } = clinic;
      await sql('ALTER TABLE visits ALTER note TYPE varchar(50) USING note || 1');
      await sql('TRUNCATE letters');
      await sql("INSERT INTO letters VALUES (2, 'cough@example.org', 'cough')");
      await sql(`UPDATE patients SET mail = 'new@example.org' WHERE id = '${ada}'`);
      const before = await nowOf(clinic);
      await sql(`DELETE FROM visits WHERE id = 1; DELETE FROM patients WHERE id = '${ada}'`);

      const { effects } = await clinic.receiptOf(await clinic.erase());
      expect(
        effects
          .filter((each) => each.already_deleted === 1)
          .map((each) => each.collection)
          .toSorted(),
      ).toEqual(['findings', 'letters', 'patients', 'visits']);
      expectWithoutAda(await read());
      expectWithoutAda(await read({ asOf: before }));
      await expectPurged(clinic);
    }),
);

test(
  'a row that has passed to another person keeps its later versions and what refers to it',
  longTest,
  () =>
    withClinic(async (clinic) => {
      const { sql, read } = clinic;
      await sql(`UPDATE patients SET guardian = '${ada}' WHERE id = 'bob'`);
      await sql(
        `INSERT INTO visits VALUES (3, '${ada}', 'misfiled'); INSERT INTO findings VALUES (3, 3, 'flu')`,
      );
      await sql(`INSERT INTO notes (patient, note) VALUES ('["bob", "${ada}"]'::jsonb, 'both')`);
      const before = await nowOf(clinic);
      await sql(`UPDATE notes SET patient = '["bob"]'::jsonb WHERE note = 'both'`);
      await sql("UPDATE visits SET patient = 'bob' WHERE id = 3");
      await expect(clinic.erase()).rejects.toThrow(/23503 .*another row of patients/);
      await sql('UPDATE patients SET guardian = NULL');

      await clinic.receiptOf(await clinic.erase());
      expectWithoutAda(await read(), [1, 2, 2, 1, 2, 1, 2, 1]);
      expectWithoutAda(await read({ asOf: before }), [1, 1, 2, 1, 2, 1, 2]);
      await expectPurged(clinic);
    }),
);

test(
  'an erasure resumes after a failover and a kill, and a node that is down delays only the receipt',
  longTest,
  () =>
    withClinic(async (clinic) => {
      const { cluster, client, leader, read } = clinic;
      const before = await nowOf(clinic);
      const erasing = clinic.erase();
      await cluster.sleep(2000);
      leader.stop('power failure');
      const first = await erasing;
      await cluster.sleep(15_000);
      expectWithoutAda(await read({ asOf: before }));
      const second = await clinic.erase('patients', 'bob');
      expect(second.state).toBe('purging');
      await cluster.sleep(20_000);
      expect(await client.request('GET', `/erasures/${first.id}`)).toMatchObject({
        state: 'purging',
      });
      const { jobs } = await client.request<{ jobs: JobSummary[] }>('GET', '/api/admin/jobs');
      expect(jobs.find(({ type }) => type === 'erasure-purge')?.problem).toBe(
        `waiting for node ${leader.id}`,
      );

      leader.start();
      await cluster.sleep(2000);
      clinic.followers[1]!.stop('kill');
      await cluster.sleep(2000);
      clinic.followers[1]!.start();
      for (const each of [first, second])
        expect((await clinic.receiptOf(each)).nodes).toEqual([1, 2, 3]);
      await expectPurged(clinic);
    }),
);

test(
  'an erasure finds the materialized views whose queries no longer lead to the person',
  longTest,
  () =>
    withClinic(async (clinic) => {
      const { sql, erase } = clinic;
      await sql(`CREATE VIEW shown AS SELECT note FROM visits;
      CREATE MATERIALIZED VIEW replaced AS TABLE shown;
      CREATE MATERIALIZED VIEW nested AS TABLE replaced;
      CREATE TABLE calls (year int, patient text REFERENCES patients) PARTITION BY LIST (year);
      CREATE TABLE old_calls PARTITION OF calls DEFAULT;
      INSERT INTO calls VALUES (2020, '${ada}');
      CREATE MATERIALIZED VIEW detached AS TABLE calls;
      CREATE VIEW names AS SELECT name FROM doctors;
      CREATE MATERIALIZED VIEW unrelated AS TABLE names`);
      await sql(`CREATE OR REPLACE VIEW shown AS SELECT text '' AS note;
      ALTER TABLE calls DETACH PARTITION old_calls`);
      for (const view of ['replaced', 'nested', 'detached']) {
        await expect(erase()).rejects.toThrow(new RegExp(`of the person: [^;]*${view}`));
        await sql(`REFRESH MATERIALIZED VIEW ${view} WITH NO DATA`);
      }
      await clinic.receiptOf(await erase());
      await expectPurged(clinic);
    }),
);

test.for(['whole', 'divided'])(
  'no materialized view is filled from a snapshot of a %s table that precedes an erasure',
  longTest,
  (placement) =>
    withClinic(async ({ cluster, connect, followers, erase, sql }) => {
      await sql(`CREATE TABLE staff (id text PRIMARY KEY) WITH (placement = ${placement});
        INSERT INTO staff VALUES ('ann'), ('bob')`);
      const [early, late] = [await connect(followers[0]!), await connect(followers[1]!)];
      const create = 'CREATE MATERIALIZED VIEW copied AS TABLE staff';
      await late.query(`BEGIN; ${create}`);
      await expect(erase('staff', 'ann')).rejects.toThrow('is being created or refreshed');
      await late.query('ROLLBACK');

      await early.query('BEGIN ISOLATION LEVEL REPEATABLE READ');
      await early.query('SELECT count(*) FROM staff');
      const erasing = erase('staff', 'ann');
      while ((await late.query('TABLE staff')).rows.length > 1) await cluster.sleep(1);
      await expect(early.query(create)).rejects.toMatchObject({ sqlstate: '40001' });
      await early.query('ROLLBACK');
      await erasing;
      await early.query(`BEGIN ISOLATION LEVEL REPEATABLE READ; ${create}; COMMIT`);
      expect((await late.query('TABLE copied')).rows).toEqual([['bob']]);
    }),
);

test('a frozen leader delays an erasure, and is not taken for a materialized view', longTest, () =>
  withClinic(async ({ cluster, connect, sql }) => {
    await sql('CREATE TABLE staff (id int PRIMARY KEY)');
    await sql('INSERT INTO staff SELECT generate_series(0, 5)');
    for (let id = 0; id < 6; id++) {
      const { scheduler } = cluster.servers[id % 3]!.env;
      const other = await connect(cluster.servers[(id + 1) % 3]!);
      const erasing = other.query(`SELECT themis_erase('staff', '${id}')`);
      await cluster.sleep(id);
      scheduler.pause();
      await cluster.sleep(1100);
      scheduler.resume();
      await erasing;
    }
    expect(await sql('TABLE staff')).toEqual([]);
  }),
);

test(
  'an erasure proceeds although the leader of the jobs has no replica of its record',
  longTest,
  () =>
    withSqlCluster({ nodes: 5, shards: 5 }, async ({ cluster, leader, connect }) => {
      const sql = await connect(leader);
      const states = async (): Promise<string[]> =>
        (
          await cluster.client().request<{ erasures: ErasureStatus[] }>('GET', '/erasures')
        ).erasures.map(({ state }) => state);
      await sql.query('INSERT INTO t SELECT generate_series(4, 6), 0');
      for (let id = 1; id <= 6; id++) {
        await sql.query(`SELECT themis_erase('t', '${id}')`);
        for (let seconds = 0; seconds < 120 && (await states()).at(-1) !== 'done'; seconds++)
          await cluster.sleep(1000);
        await cluster.sleep(1000);
      }
      expect(await states()).toEqual(Array(6).fill('done'));
    }),
);

test(
  'every restore leaves out the earlier versions, and the chain of backups continues',
  longTest,
  () =>
    withClinic(async (clinic) => {
      const { sql, read, run, files } = clinic;
      await sql(`CREATE MATERIALIZED VIEW copied AS SELECT note FROM findings;
        CREATE MATERIALIZED VIEW gone AS SELECT id FROM patients;
        CREATE MATERIALIZED VIEW staff AS SELECT name FROM doctors`);
      await run('', { full: true });
      await sql(
        `UPDATE visits SET note = note || '!'; INSERT INTO pulse (time, value, patient) VALUES (now() - interval '1s', 1, '${ada}')`,
      );
      const before = await nowOf(clinic);
      await run('');
      await sql('REFRESH MATERIALIZED VIEW copied; DROP MATERIALIZED VIEW gone');
      await sql('REFRESH MATERIALIZED VIEW copied WITH NO DATA');
      await sql('ALTER TABLE patients RENAME TO people');
      await sql('ALTER TABLE people ALTER age TYPE text');
      for (const name of ['notes', 'pulse'])
        await sql(`ALTER TABLE ${name} SET (refers_to = 'patient -> people')`);
      await sql(
        `UPDATE knows SET _to = replace(_to, 'patients', 'people'); UPDATE visits SET note = note || '?'`,
      );
      const { backups } = await clinic.receiptOf(await clinic.erase('people'));
      expect(backups).toEqual([{ target: 'memory', chain: expect.any(String), kept_until: null }]);
      await sql('ALTER TABLE people RENAME TO patients; REFRESH MATERIALIZED VIEW copied');

      expect(
        await run('/restore', { namespace: 'default', as: 'earlier', to_ms: before }),
      ).toMatchObject({ state: 'done' });
      expectWithoutAda(await read({ namespace: 'earlier' }));
      const rowsOfView = async (namespace: string, view: string): Promise<unknown[]> => {
        const json = { query: `FOR row IN ${view} RETURN 1` };
        return (
          await clinic.cluster
            .client({ namespace })
            .request<{ results: unknown[] }>('POST', '/query/aql', { json })
        ).results;
      };
      await expect(rowsOfView('earlier', 'copied')).rejects.toThrow('before its REFRESH');
      expect(await rowsOfView('earlier', 'staff')).toHaveLength(1);
      await expectPurged(clinic);

      await sql(`INSERT INTO patients (id, age) VALUES ('${ada}', 'anew')`);
      expect((await run('')).result).toMatchObject({ kind: 'incremental' });
      await run('/restore', { namespace: 'default', as: 'later' });
      const [patients, ...others] = await read({ namespace: 'later' });
      expect(patients).toContainEqual(expect.objectContaining({ id: ada, age: 'anew' }));
      expectWithoutAda(others, withoutAda.slice(1));
      expect(await rowsOfView('later', 'copied')).toHaveLength(1);

      const [name, bytes] = [...files].find(([file]) => file.endsWith('.erasure'))!;
      expect(Buffer.from(bytes).includes(marker)).toBe(false);
      const refused = async (): Promise<unknown> =>
        (await run('/restore', { namespace: 'default', as: 'never' })).error;
      files.set(name, bytes.subarray(10));
      expect(await refused()).toMatchObject({
        code: 'BACKUP_CORRUPT',
        message: expect.stringContaining('is damaged'),
      });
      files.delete(name);
      expect(await refused()).toMatchObject({
        code: 'BACKUP_CORRUPT',
        message: expect.stringContaining('is missing'),
      });
      await run('');
      expect(await refused()).toBeUndefined();
    }),
);

test(
  'a restore also leaves out the rows that the history had lost before the erasure',
  needs('full effort', effort === 'full'),
  () =>
    withClinic(
      async (clinic) => {
        const { sql, read, run, cluster } = clinic;
        await run('', { full: true });
        await sql(`DELETE FROM visits WHERE id = 1; DELETE FROM patients WHERE id = '${ada}'`);
        await cluster.sleep(11 * 60_000);
        const { effects } = await clinic.receiptOf(await clinic.erase());
        expect(effects.map(({ collection }) => collection).toSorted()).toEqual([
          'knows',
          'notes',
          'pulse',
        ]);

        await run('/restore', { namespace: 'default', as: 'earlier' });
        expectWithoutAda(await read({ namespace: 'earlier' }));
        await run('/restore', { namespace: 'default', collection: 'findings', as: 'old_findings' });
        expect(await sql('SELECT note FROM old_findings')).toEqual([['cough']]);
        await expectPurged(clinic);
      },
      { 'store.historyMs': 1000 },
    ),
);

test(
  'a backup from before a table got other keys loses the same person',
  needs('full effort', effort === 'full'),
  () =>
    withClinic(async (clinic) => {
      const { sql, run } = clinic;
      await sql(`CREATE TABLE staff (id int PRIMARY KEY, badge int NOT NULL, name text);
      INSERT INTO staff VALUES (1, 2, 'Eve'), (2, 1, 'Joe')`);
      await run('', { full: true });
      await sql('ALTER TABLE staff DROP CONSTRAINT staff_pkey, ADD PRIMARY KEY (badge)');
      await clinic.erase('staff', '2');
      await run('/restore', { namespace: 'default', collection: 'staff', as: 'old_staff' });
      expect(await sql('SELECT name FROM staff UNION ALL SELECT name FROM old_staff')).toEqual([
        ['Joe'],
        ['Joe'],
      ]);
    }),
);
