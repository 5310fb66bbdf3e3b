import { Agent, request } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { Latencies } from '../../harness/percentiles.ts';
import { sqlUrlOf } from '../../harness/programs.ts';
import { startThemis } from '../../harness/themis.ts';
import { ours, type Result, type Workload } from '../../harness/workload.ts';

const connections = 200;
/** A browser opens this many to one server. */
const browserConnections = 6;
const lookupIntervalMs = 20;
const rows = 10_000;
const password = 'only-for-this-run';

const doubling = Array.from(
  { length: 20 },
  (_, i) => `c${i + 1} AS NOT MATERIALIZED (TABLE c${i} UNION ALL TABLE c${i})`,
);

/** Each connection of the hostile person repeats one of these, whatever its outcome. */
const attacks = {
  'endless queries':
    'SELECT count(*) FROM notes a, notes b, notes c WHERE (a.id + b.id + c.id) % 7 = 3',
  'endless stored code': 'SELECT spin()',
  'costly binding': `WITH c0 AS NOT MATERIALIZED (SELECT 1), ${doubling.join()} TABLE c20`,
  'large responses': 'SELECT id, repeat(body, 30) FROM notes',
  'large writes': 'UPDATE drafts SET n = n + 1',
  lookups: 'SELECT body FROM notes WHERE id = 1',
};

const schema = `CREATE USER web;
  CREATE TABLE notes (id int PRIMARY KEY, body text);
  INSERT INTO notes SELECT i, md5(i::text) FROM generate_series(1, ${rows}) i;
  CREATE TABLE drafts (id int PRIMARY KEY, n int);
  INSERT INTO drafts SELECT id, 0 FROM notes;
  CREATE FUNCTION spin() RETURNS void LANGUAGE plpgsql AS 'BEGIN LOOP END LOOP; END';
  GRANT SELECT ON notes TO web; GRANT ALL ON drafts TO web`;

export const hostilePerson: Workload = {
  name: 'hostile-person',
  title: `the 99th percentile of one person's lookups, beside another with ${connections} connections`,
  defaults: { seconds: 5 },
  async *run(context) {
    const themis = await startThemis(context);
    const admin = new pg.Client(sqlUrlOf(themis).replace('postgres@', `root:${password}@`));
    const signIn = async (sub: string, socketsMax: number): Promise<Person> => {
      const sign = `SELECT themis_token('web', $1) AS token`;
      const signed = await admin.query<{ token: string }>(sign, [{ sub }]);
      return new Person(themis.url, signed.rows[0]!.token, socketsMax);
    };
    try {
      // Without an administrator, PostgreSQL's protocol would admit everybody, and ignore the tokens.
      await fetch(`${themis.url}/api/admin/users`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({
          name: 'root',
          password,
          grants: [{ role: 'admin', namespaces: ['*'] }],
        }),
      });
      await admin.connect();
      await admin.query(schema);
      const ann = await signIn('ann', browserConnections);
      await lookUp(ann, 2);
      yield resultOf('alone', await lookUp(ann, context.seconds));
      for (const [name, statement] of Object.entries(attacks)) {
        const eve = await signIn(name, connections);
        await eve.attack(statement);
        const latencies = await lookUp(ann, context.seconds).finally(() => eve.close());
        yield resultOf(`beside ${name}`, latencies);
        await sleep(500);
      }
      ann.close();
    } finally {
      await admin.end();
      await themis.stop();
    }
  },
};

function resultOf(what: string, latencies: Latencies): Result {
  const note = `median ${latencies.percentile(50).toFixed(1)} ms, longest ${latencies.percentile(100).toFixed(0)} ms`;
  return ours(what, latencies.percentile(99), 'ms', note);
}

/** Sends lookups at a fixed rate, and times each from when it was due. A stall thus counts for all lookups that fall into it. */
async function lookUp(person: Person, seconds: number): Promise<Latencies> {
  const latencies = new Latencies();
  const startMs = performance.now();
  const lookups = Array.from({ length: (1000 * seconds) / lookupIntervalMs }, async (_, i) => {
    const dueMs = startMs + i * lookupIntervalMs;
    await sleep(Math.max(0, dueMs - performance.now()));
    const status = await person.post('SELECT body FROM notes WHERE id = $1', [1 + (i % rows)]);
    if (status !== 200) throw new Error(`a lookup has failed with the status ${status}`);
    latencies.add(performance.now() - dueMs);
  });
  await Promise.all(lookups);
  return latencies;
}

/** The holder of a signed token. */
class Person {
  readonly #url: string;
  readonly #token: string;
  readonly #agent: Agent;
  readonly #clients: pg.Client[] = [];
  #isClosed = false;

  constructor(url: string, token: string, maxSockets: number) {
    this.#agent = new Agent({ keepAlive: true, maxSockets });
    this.#url = url;
    this.#token = token;
  }

  /** Returns the status, or 0 if the connection has failed. */
  post(query: string, params: readonly number[] = []): Promise<number> {
    const headers = { authorization: `Bearer ${this.#token}`, 'content-type': 'application/json' };
    return new Promise((resolve) => {
      request(`${this.#url}/query/sql`, { method: 'POST', headers, agent: this.#agent })
        .on('response', (response) =>
          response.resume().on('close', () => resolve(response.statusCode!)),
        )
        .on('error', () => resolve(0))
        .end(JSON.stringify({ query, params }));
    });
  }

  /** Repeats a statement until `close`. Half of the connections use HTTP, and half PostgreSQL's protocol. */
  async attack(statement: string): Promise<void> {
    const { hostname: host, port } = new URL(this.#url);
    const login = {
      host,
      port: Number(port),
      database: 'postgres',
      user: 'token',
      password: this.#token,
    };
    while (this.#clients.length < connections / 2) {
      const client = new pg.Client(login).on('error', () => undefined);
      this.#clients.push(client);
      await client.connect();
    }
    for (const client of this.#clients) {
      void this.#repeat(() => client.query(statement));
      void this.#repeat(() => this.post(statement));
    }
  }

  async #repeat(send: () => Promise<unknown>): Promise<void> {
    while (!this.#isClosed) await send().catch(() => sleep(0));
  }

  close(): void {
    this.#isClosed = true;
    this.#agent.destroy();
    for (const client of this.#clients) client.connection.stream.destroy();
  }
}
