import { MemoryBackups } from '@themisdb/backup/testing';
import type { PlacementRequest } from '@themisdb/protocol';
import { expect, test } from 'vitest';
import { SqlConnection } from './sql/connection.ts';
import { RegionCluster, regions } from './testing/region-cluster.ts';
import { increment } from './testing/sql-cluster.ts';
import { urlOf, type SimServer } from './world/sim-server.ts';

const namespace = 'acme';

/** Runs a test on a cluster whose co-located namespace has the table `t` and the collection `notes`. */
function withRegions(
  body: (cluster: RegionCluster) => Promise<void>,
  backups?: MemoryBackups,
): Promise<void> {
  const cluster = new RegionCluster(1, backups && { openBackups: () => backups.repository });
  return cluster.run(async () => {
    await cluster.start();
    const client = cluster.client({ namespace });
    await client.colocate();
    await (await client.createCollection({ name: 'notes' })).put('a', {});
    const sql = await cluster.sqlAt(cluster.servers[0]!, namespace);
    await sql.query(
      'CREATE TABLE t (id serial PRIMARY KEY, n int CHECK (n >= 0), s text UNIQUE, parent int REFERENCES t)',
    );

    await sql.query('INSERT INTO t (n) VALUES (0), (0)');
    await body(cluster);
  });
}

type Requests = Readonly<Record<string, () => Promise<unknown>>>;

async function requestsAt(cluster: RegionCluster, server: SimServer) {
  const client = cluster.clientAt(server, { namespace });
  const notes = client.collection('notes');
  const sql = await cluster.sqlAt(server, namespace);
  const lagging = await cluster.sqlAt(server, namespace);
  await lagging.query("SET themis.consistency = 'eventual'");
  const reader = (consistency: 'bounded' | 'eventual') =>
    cluster.clientAt(server, { namespace, consistency });
  const block = (level: string) => async () => {
    for (const text of [
      `BEGIN ISOLATION LEVEL ${level}`,
      'SELECT sum(n) FROM t',
      increment(1),
      increment(2),
      'COMMIT',
    ])
      await sql.query(text);
  };
  return {
    http: {
      get: () => notes.get('a'),
      put: () => notes.put('a', { at: cluster.nowMs }),
      query: () => client.query('FOR n IN notes RETURN n').all(),
    },
    statements: {
      select: () => sql.execute('SELECT n FROM t WHERE id = $1', ['1']),
      scan: () => sql.query('SELECT sum(n) FROM t'),
      join: () => sql.query('SELECT b.n FROM t a JOIN t b ON b.id = a.id + 1 WHERE a.id = 1'),
      child: () => sql.query('INSERT INTO t (n, parent) VALUES (0, 1) RETURNING id'),
      upsert: () =>
        sql.query("INSERT INTO t VALUES (0, 0, 'u') ON CONFLICT (s) DO UPDATE SET n = t.n + 1"),
      serial: () => sql.query('INSERT INTO t (n) VALUES (0)'),
      update: () => sql.query(increment(1)),
      insert: () => sql.query(`INSERT INTO t VALUES (${-Math.floor(1000 * cluster.nowMs)}, 0)`),
    },
    blocks: {
      longResult: () =>
        sql.query('BEGIN; SELECT i FROM t, generate_series(1, 3000) i WHERE id = 1; COMMIT'),
      prepare: () => sql.execute(`SELECT n FROM t WHERE id = $1 -- ${cluster.nowMs}`, ['1']),
      execute: () => sql.query('PREPARE p AS SELECT n FROM t; EXECUTE p; DEALLOCATE p'),
      copyIn: () =>
        sql.query(
          'COPY t (id, n) FROM STDIN',
          Array.from({ length: 40 }, (_, n) => `${n - Math.floor(1000 * cluster.nowMs)}\t0\n`).join(
            '',
          ),
        ),
      copyOut: () => sql.query('COPY t TO STDOUT'),
      lock: () => sql.query(`BEGIN; LOCK TABLE t; ${increment(1)}; COMMIT`),
      forUpdate: () => sql.query('SELECT n FROM t WHERE id = 1 FOR UPDATE'),
      violation: () =>
        expect(sql.query('UPDATE t SET n = -1 WHERE id = 1')).rejects.toThrow('23514'),
      committed: block('READ COMMITTED'),
      repeatable: block('REPEATABLE READ'),
      serializable: block('SERIALIZABLE'),
    },
    lagging: {
      eventual: () => reader('eventual').collection('notes').get('a'),
      bounded: () => reader('bounded').query('FOR n IN notes RETURN n').all(),
      sql: () => lagging.query('SELECT sum(n) FROM t'),
    },
  };
}

async function expectRoundTrips(
  cluster: RegionCluster,
  requests: Requests,
  expected: number,
  where: string,
): Promise<void> {
  const others: Record<string, number> = {};
  for (const [name, work] of Object.entries(requests)) {
    const count = await cluster.roundTrips(work);
    if (count !== expected) others[name] = count;
  }
  expect.soft(others, `${where}: not ${expected} round trips`).toEqual({});
}

test('at home no request waits for another region, even if they are unreachable, and read replicas serve their region', () =>
  withRegions(async (cluster) => {
    const rule = { home: 'eu', survive: 'datacenter', read_replicas: ['us'] } as const;
    const shared = await cluster.sqlAt(cluster.in('eu')[0]!);
    await shared.query(
      'CREATE TABLE o (tenant int, id int, n int, PRIMARY KEY (tenant, id)) WITH (shard_key = tenant)',
    );
    await shared.query('INSERT INTO o VALUES (7, 1, 0)');
    const [read, write] = [
      'SELECT sum(n) FROM o WHERE tenant = 7',
      'UPDATE o SET n = n + 1 WHERE tenant = 7',
    ];
    const ofTenant = {
      read: () => shared.query(read),
      write: () => shared.query(write),
      prepare: () => shared.execute(`${read} -- ${cluster.nowMs}`, []),
      copy: () => shared.query('COPY o FROM STDIN', `7\t${Math.floor(cluster.nowMs)}\t0\n`),
      serializable: () =>
        shared.query(`BEGIN ISOLATION LEVEL SERIALIZABLE; ${read}; ${write}; COMMIT`),
      repeatable: () =>
        shared.query(
          `BEGIN ISOLATION LEVEL REPEATABLE READ; SET LOCAL themis.shard_key = 7; ${read}; ${write}; COMMIT`,
        ),
      readOnly: () =>
        shared.query(`BEGIN READ ONLY; SET LOCAL themis.shard_key = 7; ${read}; COMMIT`),
      longResult: () =>
        shared.query('SELECT i FROM o, generate_series(1, 1500) i WHERE tenant = 7 AND id < 2'),
      block: () => shared.query(`BEGIN; ${read}; ${write} AND id = 1; COMMIT`),
    };
    await cluster.setPolicy({ shard_key: 7, ...rule });
    await cluster.place({ namespace, ...rule });
    await cluster.sleep(1000);
    for (const server of cluster.in('us')) {
      const { http, statements, lagging } = await requestsAt(cluster, server);
      await expectRoundTrips(cluster, lagging, 0, `node ${server.id}`);
      const sql = await cluster.sqlAt(server);
      const tenant = { read: () => sql.query(read), write: () => sql.query(write) };
      await expectRoundTrips(
        cluster,
        { ...http, ...statements, ...tenant },
        1,
        `node ${server.id}`,
      );
    }
    const atHome = await Promise.all(cluster.in('eu').map((server) => requestsAt(cluster, server)));
    const check = async (when: string): Promise<void> => {
      await expectRoundTrips(cluster, ofTenant, 0, when);
      for (const { http, statements, blocks } of atHome)
        await expectRoundTrips(cluster, { ...http, ...statements, ...blocks }, 0, when);
    };
    await check('connected');
    cluster.network.partition(...cluster.borderOf('eu'));
    await cluster.sleep(5000);
    await check('cut off');
  }));

test('with --survive region, a write takes one round trip, and losing any region loses nothing', () =>
  withRegions(async (cluster) => {
    await (
      await cluster.sqlAt(cluster.servers[0]!, namespace)
    ).query('ALTER SEQUENCE t_id_seq CACHE 100');
    await cluster.place({ namespace, home: 'eu', survive: 'region' });
    for (const server of cluster.in('eu')) {
      const { http, statements } = await requestsAt(cluster, server);
      await expectRoundTrips(cluster, { ...http, ...statements }, 1, `node ${server.id}`);
    }
    const abroad = await requestsAt(cluster, cluster.in('ap')[0]!);
    await expectRoundTrips(cluster, { ...abroad.http, ...abroad.statements }, 2, 'ap');
    for (const region of regions) {
      const client = cluster.clientAt(cluster.outside(region)[0]!, { namespace });
      const notes = client.collection('notes');
      await notes.put(`before-${region}`, {});
      for (const server of cluster.in(region)) server.stop('power failure');
      await cluster.sleep(8000);
      expect(await notes.get(`before-${region}`)).toBeDefined();
      await (await client.createCollection({ name: `without_${region}` })).put('a', {});
      expect(await cluster.policies()).toMatchObject([{ is_met: false }]);
      for (const server of cluster.in(region)) server.start();
      await cluster.untilMet();
      expect(await client.collection(`without_${region}`).get('a')).toBeDefined();
    }
  }));

test('a namespace that survives a region is scanned and followed without the shard of a tenant in that region', () =>
  withRegions(async (cluster) => {
    await cluster.place({ namespace, home: 'us', survive: 'region' });
    await cluster.place({ shard_key: 7, home: 'eu' });
    const client = cluster.clientAt(cluster.in('us')[0]!, { namespace });
    const { next } = await client.readChanges({ after: 'now', waitMs: 0 });
    for (const server of cluster.in('eu')) server.stop('power failure');
    await cluster.sleep(8000);
    await client.collection('notes').put('b', {});
    expect(await client.query('FOR n IN notes RETURN n').all()).toHaveLength(2);
    expect((await client.readChanges({ after: next, waitMs: 0 })).changes).toHaveLength(1);
  }));

test('tables without a shard key are scanned, followed and backed up without the region of a tenant', () =>
  withRegions(async (cluster) => {
    const [home] = cluster.in('us') as [SimServer];
    const client = cluster.clientAt(home);
    const sql = await cluster.sqlAt(home);
    const rowsOf = async (text: string) => (await sql.query(text)).rows.join(' ');
    const backUp = async (query = '') => {
      const response = await home.serve({
        method: 'GET',
        path: `/api/admin/backup${query}`,
        headers: {},
      });
      return response.text();
    };
    await cluster.place({ default: true, home: 'us', survive: 'region' });
    await cluster.place({ namespace, home: 'us', survive: 'region' });
    await sql.query(`CREATE TABLE a (id int PRIMARY KEY, n int, s text UNIQUE); CREATE INDEX ON a (n);
      INSERT INTO a SELECT i, i % 10, i FROM generate_series(1, 100) i; CREATE PUBLICATION p FOR TABLE a`);
    await sql.query('NOTIFY c');
    await sql.query("SELECT pg_create_logical_replication_slot('s', 'pgoutput')");
    const { next } = await client.readChanges({ after: 'now', waitMs: 0 });
    const { to } = JSON.parse((await backUp()).split('\n')[0]!).$backup;
    await cluster.place({ shard_key: 7, home: 'eu' });
    for (const server of cluster.in('eu')) server.stop('power failure');
    await cluster.sleep(8000);

    await sql.query("INSERT INTO a VALUES (101, 1, 'during the outage')");
    for (const level of ['READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE']) {
      await sql.query(`BEGIN ISOLATION LEVEL ${level}; LOCK a IN ACCESS SHARE MODE`);
      expect(await rowsOf('SELECT count(*) FROM a')).toBe('101');
      expect(await rowsOf('SELECT n, sum(id) FROM a GROUP BY n ORDER BY n LIMIT 1')).toBe('0,550');
      expect(await rowsOf('SELECT id FROM a WHERE n = 0 ORDER BY id LIMIT 2')).toBe('10 20');
      expect(await rowsOf('SELECT sum(b.id) FROM a JOIN a b ON b.id = a.n')).toBe('451');
      expect((await sql.query('SELECT * FROM a')).rows).toHaveLength(101);
      await sql.query("UPDATE a SET s = s || 'x' WHERE s LIKE '99%'");
      await sql.query('COMMIT');
    }
    expect(
      await client
        .query('FOR x IN a FOR y IN a FILTER y.id == x.n COLLECT AGGREGATE s = SUM(y.id) RETURN s')
        .all(),
    ).toEqual([451]);
    expect((await client.readChanges({ after: next, waitMs: 0 })).changes).toHaveLength(4);

    const slot = new SqlConnection(cluster, home, 'subscriber');
    let sent = '';
    slot.onCopyData = (bytes) => void (sent += Buffer.from(bytes).toString());
    await slot.logIn({ replication: 'database' });
    const streaming = slot.query(
      "START_REPLICATION SLOT s LOGICAL 0/0 (proto_version '1', publication_names 'p')",
    );
    await Promise.race([streaming, cluster.sleep(3000)]);
    slot.close();
    expect(sent).toContain('during the outage');

    for (const query of ['', `?after=${to}`])
      expect(await backUp(query)).toMatch(/during the outage[^]*\$end/);
  }));

test('without the region of a tenant, only reads of a table with a shard key fail, and the feed of another misses nothing', () =>
  withRegions(async (cluster) => {
    const [home] = cluster.in('us') as [SimServer];
    const client = cluster.clientAt(home);
    const sql = await cluster.sqlAt(home);
    const feed = (after: string, collection = 'a') =>
      client.readChanges({ after, collection, limit: 1, waitMs: 0 });
    // The tenant gets the lower shard number, so its changes come first in a transaction.
    await cluster.place({ shard_key: 7, home: 'eu' });
    await cluster.place({ default: true, home: 'us', survive: 'region' });
    await sql.query(`CREATE TABLE a (id int PRIMARY KEY);
      CREATE TABLE b (tenant int, id int, PRIMARY KEY (tenant, id)) WITH (shard_key = tenant)`);
    const start = await feed('now');
    await sql.query('INSERT INTO a VALUES (1), (2); INSERT INTO b VALUES (7, 1), (7, 2)');
    const first = await feed(start.next);
    for (const server of cluster.in('eu')) server.stop('power failure');
    await cluster.sleep(8000);
    expect((await feed(first.next)).changes).toHaveLength(1);
    await expect(feed(start.next, 'b')).rejects.toMatchObject({ code: 'NO_LEADER' });
    for (const from of ['b', 'a JOIN b ON b.id = a.id'])
      await expect(sql.query(`SELECT count(*) FROM ${from}`)).rejects.toThrow(/leader/);
  }));

test('with --only, a tenant moves during writes and a failover, and its marker is in no file of another region', () =>
  withRegions(async (cluster) => {
    const marker = 'zqvmarkerxjw';
    const home = cluster.in('eu')[0]!;
    const sql = await cluster.sqlAt(home, namespace);
    await sql.query(
      `INSERT INTO t (n, s) SELECT 0, i || '${marker}' FROM generate_series(1, 200) i`,
    );
    await sql.query('UPDATE t SET n = 1 WHERE id < 9; DELETE FROM t WHERE id = 9; ANALYZE t');
    const orders = await cluster.client().createCollection({ name: 'orders', shardKey: 'tenant' });
    await orders.createIndex({ fields: ['text'] });
    await orders.put('4711:0', { tenant: 4711, text: marker });
    await orders.put('other:0', { tenant: 'other', text: 'unplaced' });
    await orders.put(`4711:${marker}`, { tenant: 4711 });
    await orders.delete(`4711:${marker}`);
    const importing = (idempotencyKey: string): Promise<unknown> =>
      orders.import(
        `{"_key": "other:1", "tenant": "other"}\n{"_key": "${marker}", "tenant": 4711}`,
        { idempotencyKey },
      );
    expect(JSON.stringify(await importing('before'))).toContain(marker);
    // The tenant has too few of these rows for its departure to cause a merge of their segments.
    const shared = await cluster.sqlAt(home);
    const uuid = 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11';
    await shared.query(`CREATE TABLE posts (tenant uuid, id int, text text, PRIMARY KEY (tenant, id)) WITH (shard_key = tenant);
      INSERT INTO posts SELECT md5(i::text)::uuid, i, 'plain' FROM generate_series(1, 60) i;
      INSERT INTO posts VALUES ('${uuid.toUpperCase()}', 0, '${marker}')`);
    await cluster
      .client()
      .collection('posts')
      .createIndex({ type: 'text', fields: ['text'] });
    await shared.query('UPDATE posts SET text = text');
    await cluster.sleep(500);
    expect(await cluster.copiesOf(marker, cluster.in('ap'))).toEqual(
      expect.arrayContaining(
        [/key 0000000108/, /key 80000001/, /state.runs/].map((each) => expect.stringMatching(each)),
      ),
    );
    await expect(cluster.setPolicy({ shard_key: uuid.toUpperCase(), home: 'eu' })).rejects.toThrow(
      `stores this value as ${uuid}`,
    );
    await cluster.setPolicy({ shard_key: uuid, home: 'eu', only: ['eu'] });

    const writer = { count: 1, isDone: false };
    const writing = (async () => {
      for (; !writer.isDone; await cluster.sleep(500))
        await orders.put(`4711:${writer.count++}`, { tenant: 4711, text: marker });
    })();
    await cluster.setPolicy({ namespace, home: 'eu', only: ['eu'] });
    await cluster.setPolicy({ shard_key: 4711, home: 'eu', only: ['eu'] });
    await cluster.sleep(2500);
    const { leader } = await cluster
      .client()
      .request<{ leader: number }>('GET', '/api/admin/cluster');
    cluster.servers[leader - 1]!.stop('kill');
    cluster.servers[leader - 1]!.start();
    while (
      !(await cluster.policies()).every(({ problem = 'purged' }) => problem.includes('purged'))
    )
      await cluster.sleep(500);
    writer.isDone = true;
    await writing;
    const down = cluster.in('ap')[2]!;
    down.stop('kill');
    expect((await cluster.policies())[0]!.problem).toContain('9 (not responding)');
    down.start();
    await cluster.untilMet();
    const abroad = await cluster.sqlAt(cluster.in('us')[0]!, namespace);
    await abroad.query(`INSERT INTO t (n, s) VALUES (0, '${marker}'); ANALYZE t`);

    expect(await importing('before')).toMatchObject({ created: 1, failed: 1, errors: [] });
    expect(JSON.stringify(await importing('after'))).toContain(marker);
    expect(await importing('after')).toMatchObject({ created: 0, failed: 2, errors: [] });

    const listener = await cluster.sqlAt(cluster.in('ap')[0]!);
    await listener.query('LISTEN c');
    await shared.query(`CREATE FUNCTION announce() RETURNS trigger LANGUAGE plpgsql AS
        $$ BEGIN PERFORM pg_notify('c', row_to_json(NEW)::text); RETURN NEW; END $$;
      CREATE TRIGGER announce BEFORE INSERT ON posts FOR EACH ROW EXECUTE FUNCTION announce();
      CREATE TRIGGER announce AFTER UPDATE ON orders FOR EACH ROW WHEN (NEW._key = '4711:0') EXECUTE FUNCTION announce()`);
    await shared.query(`INSERT INTO posts VALUES ('${uuid}', 1, '${marker}'); NOTIFY c, 'plain';
      SET LOCAL themis.shard_key = 4711; NOTIFY c, '${marker}'; NOTIFY ${marker}`);
    await orders.put('4711:0', { tenant: 4711, text: `${marker} over HTTP` });
    await cluster.sleep(3000);
    expect(listener.notifications).toEqual([
      `{"tenant":"${uuid}","id":1,"text":"${marker}"}`,
      'plain',
      marker,
      expect.stringContaining(`${marker} over HTTP`),
    ]);

    const quoting = (key: string, options: object): Promise<unknown> =>
      cluster.client().request('POST', '/query/aql', {
        headers: { 'idempotency-key': key },
        json: {
          query:
            'FOR o IN orders FILTER o.tenant == 4711 UPDATE o WITH {} IN orders RETURN NEW.text',
          options,
        },
      });
    expect(JSON.stringify(await quoting('anywhere', {}))).toContain(marker);
    await expect(quoting('anywhere', {})).rejects.toThrow('already executed');
    expect(await quoting('near', { shardKey: 4711 })).toEqual(
      await quoting('near', { shardKey: 4711 }),
    );
    const touch = 'UPDATE orders SET doc = doc WHERE doc IS NOT NULL RETURNING *';
    for (const query of [`BEGIN; ${touch}; COMMIT`, `NOTIFY d; TABLE orders; TABLE orders`]) {
      const headers = { 'idempotency-key': `script-${query.length}` };
      const send = (): Promise<unknown> =>
        cluster.client().request('POST', '/query/sql', { headers, json: { query } });
      expect(JSON.stringify(await send())).toContain(marker);
      await expect(send()).rejects.toThrow('already executed');
    }
    // The view hides the write, so the script is routed as a read. It must not follow its data after its commit.
    await shared.query(`CREATE TABLE visits (n int);
      CREATE FUNCTION visit() RETURNS int LANGUAGE sql AS 'INSERT INTO visits VALUES (1) RETURNING n';
      CREATE VIEW visiting AS SELECT visit()`);
    await cluster.client({ urls: [urlOf(cluster.in('us')[0]!.id)] }).request('POST', '/query/sql', {
      json: { query: `BEGIN; TABLE visiting; COMMIT; SELECT 1 FROM orders WHERE _key = '4711:0'` },
    });
    expect((await cluster.client().sql('TABLE visits')).rows).toHaveLength(1);
    await shared.query('CREATE MATERIALIZED VIEW whole WITH (shard_key = tenant) AS TABLE posts');
    for (const kind of ['MATERIALIZED VIEW', 'TABLE'])
      await expect(shared.query(`CREATE ${kind} ids AS TABLE posts`)).rejects.toThrow(
        '"ids" has no shard key',
      );

    expect(await cluster.policies()).toMatchObject([
      { shards: ['shard-002'] },
      { shards: ['shard-002'] },
      { shards: ['shard-002'] },
    ]);
    expect(await cluster.copiesOf(marker, cluster.outside('eu'))).toEqual([]);
    await cluster
      .client()
      .request('POST', '/api/v1/reshard/split', { json: { from: 'shard-002' } });
    let job = { state: 'running' };
    for (let polls = 0; polls < 30 && job.state === 'running'; polls++) {
      await cluster.sleep(1000);
      ({ job } = await cluster
        .client()
        .request<{ job: typeof job }>('GET', '/api/admin/rebalance'));
    }
    expect(job, JSON.stringify(job)).toMatchObject({ type: 'split', state: 'done' });
    const owners = (await cluster.policies()).flatMap(({ shards }) => shards);
    expect([...new Set(owners)].sort()).toEqual(['shard-002', 'shard-003']);
    await cluster.untilMet();
    expect(await cluster.copiesOf(marker, cluster.outside('eu'))).toEqual([]);
    for (const server of cluster.servers) server.stop('power failure');
    for (const server of cluster.servers) server.start();
    await cluster.sleep(5000);
    expect(await cluster.client().query('FOR o IN orders RETURN 1').all()).toHaveLength(
      writer.count + 2,
    );
    await expect(orders.createIndex({ fields: ['number'], global: true })).rejects.toThrow(
      'must stay in eu',
    );
    const ddl = await cluster.sqlAt(home);
    await expect(
      ddl.query(
        "CREATE TABLE u (tenant int, id int, mail text UNIQUE, PRIMARY KEY (tenant, id)) WITH (shard_key = 'tenant')",
      ),
    ).rejects.toThrow('add "tenant" to its fields');
  }));

test('with --only, whole tables and a namespace that had data leave no marker in another region', () => {
  const cluster = new RegionCluster();
  return cluster.run(async () => {
    await cluster.start();
    const markers = { [namespace]: 'zqvmarkerxjw', default: 'wjxrekramvqz' };
    for (const [name, marker] of Object.entries(markers)) {
      const client = cluster.client({ namespace: name });
      await client.sql(
        'CREATE TABLE t (id int PRIMARY KEY, s text UNIQUE) WITH (placement = whole)',
      );
      await client.sql(
        `INSERT INTO t SELECT i, i || '${marker}' FROM generate_series(1, 30) i RETURNING s`,
      );
    }
    const client = cluster.client({ namespace });
    await client.colocate();
    await cluster.setPolicy({ namespace, home: 'eu', only: ['eu'] });
    await cluster.place({ default: true, home: 'ap', only: ['ap'] });
    const refused = await client
      .collection('t')
      .import(`{"id": "${markers[namespace]}"}\n{"id": 0}`, { idempotencyKey: 'import' });
    expect(JSON.stringify(refused)).toContain(markers[namespace]);
    await cluster.client().sql('ALTER TABLE t SET (placement = divided)');
    expect(await cluster.copiesOf(markers[namespace], cluster.outside('eu'))).toEqual([]);
    expect(await cluster.copiesOf(markers.default, cluster.outside('ap'))).toEqual([]);
  });
});

/** Each begins to read the table `other`, and returns the function that ends the read. */
const longReads: Record<
  string,
  (cluster: RegionCluster, backups: MemoryBackups) => Promise<() => unknown>
> = {
  async 'a transaction'(cluster) {
    const { leader } = await cluster
      .client()
      .request<{ leader: number }>('GET', '/api/admin/cluster');
    const sql = await cluster.sqlAt(cluster.servers[leader - 1]!);
    await sql.query('BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE other');
    return () => sql.query('COMMIT');
  },
  async 'an SQL cursor in another region'(cluster) {
    const sql = await cluster.sqlAt(cluster.in('ap')[0]!);
    await sql.query('BEGIN; DECLARE c CURSOR FOR TABLE other; FETCH 1 FROM c');
    return () => sql.query('CLOSE c');
  },
  async 'an AQL cursor'(cluster) {
    const pages = cluster.client().query('FOR o IN other RETURN o', {}, { batchSize: 1 }).pages();
    await pages.next();
    return () => pages.return!();
  },
  async 'a backup'(cluster, backups) {
    let resume = (): void => {};
    const resumed = new Promise<void>((resolve) => (resume = resolve));
    const write = backups.write.bind(backups);
    backups.write = (name, chunks) => resumed.then(() => write(name, chunks));
    await cluster.client().backup({ full: true });
    return resume;
  },
};

test.each(Object.keys(longReads))(
  'a purge waits for %s that can still read the former copies, but not for later scans',
  (name) => {
    const backups = new MemoryBackups();
    return withRegions(async (cluster) => {
      const scanner = await cluster.sqlAt(cluster.in('us')[0]!);
      await scanner.query('CREATE TABLE other AS SELECT generate_series(1, 9) AS n');
      const end = await longReads[name]!(cluster, backups);
      await cluster.setPolicy({ namespace, home: 'eu', only: ['eu'] });
      const problemAfter = async (seconds: number): Promise<string | undefined> => {
        for (let second = 0; second < seconds; second++) {
          await scanner.query('TABLE other');
          await cluster.sleep(1000);
        }
        return (await cluster.policies())[0]!.problem;
      };
      expect(await problemAfter(40)).toContain('have not yet purged');
      await end();
      expect(await problemAfter(10)).toBeUndefined();
    }, backups);
  },
);

test('bad policies and moves are refused, and a policy that must wait says why', () =>
  withRegions(async (cluster) => {
    const client = cluster.client();
    const users = await client.createCollection({ name: 'users', shardKey: 'tenant' });
    await users.createIndex({ fields: ['mail'], unique: true });
    const down = cluster.in('ap')[2]!;
    down.stop('kill');
    await cluster.setPolicy({ namespace, home: 'ap' });
    const refused: [PlacementRequest, string][] = [
      [{ namespace, home: 'mars' }, 'region "mars"; the regions are ap, eu, us'],
      [{ namespace, home: 'eu', only: ['us'] }, '--only us contradicts --home eu'],
      [
        { namespace, home: 'eu', only: ['eu'], read_replicas: ['us'] },
        'contradicts --read-replicas us',
      ],
      [{ namespace, home: 'eu', only: ['eu'], survive: 'region' }, 'at least three regions'],
      [
        { namespace: 'other', home: 'eu' },
        'does not exist; create it with themisdb colocate other',
      ],
      [{ namespace: 'default', home: 'eu' }, 'not co-located'],
      [{ shard_key: namespace, home: 'eu' }, 'namespace "acme" has the same token range'],
      [{ shard_key: 7, home: 'eu', only: ['eu'] }, 'stores its values on any shard'],
      [{ shard_key: '', home: 'eu' }, '1 to 128 bytes'],
      [{ shard_key: 7, remove: true }, 'there is no policy for shard key "7"'],
      [{ namespace, default: true, home: 'eu' }, 'exactly one of'],
      [{ namespace }, '--home is required'],
    ];
    for (const [request, message] of refused)
      await expect(cluster.setPolicy(request)).rejects.toThrow(message);
    expect((await cluster.policies())[0]!.problem).toContain('node 9 is not responding');
    down.start();
    await cluster.untilMet();
    // The job ends shortly after its data has arrived.
    await cluster.sleep(2000);
    const post = (path: string, json: object): Promise<unknown> =>
      client.request('POST', path, { json });
    await expect(
      post('/api/v1/reshard/merge', { from: 'shard-002', to: 'shard-001' }),
    ).rejects.toThrow('does not meet the placement policy');
    await expect(
      post('/api/v1/reshard/merge', { from: 'shard-001', to: 'shard-002' }),
    ).rejects.toThrow('is dedicated');
    await expect(post('/api/admin/members', { type: 'remove', id: 9 })).rejects.toThrow(
      'add a node to the region',
    );
    expect(await post('/api/admin/rebalance', { dry_run: true })).toMatchObject({ ranges: [] });

    await cluster.place({ default: true, home: 'us' });
    await cluster.place({ namespace, remove: true });
    await cluster.place({ default: true, home: 'eu' });
    await cluster.sleep(2000);
    expect(await cluster.policies()).toMatchObject([{ type: 'default', shards: ['shard-003'] }]);
    await expectRoundTrips(
      cluster,
      (await requestsAt(cluster, cluster.in('eu')[0]!)).http,
      0,
      'eu',
    );
  }));
