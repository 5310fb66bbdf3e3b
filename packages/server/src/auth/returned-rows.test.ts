// Outside SQL, a write that returns more than the key needs the rights of RETURNING.
import { afterAll, expect, test } from 'vitest';
import { startTenants } from '../testing/tenants.ts';

const { server, root, ann } = await startTenants();
afterAll(() => server.stop());
const columns = `(id int PRIMARY KEY, reader text, code text DEFAULT 'SECRET')`;
const policies = (
  t: string,
): string => `GRANT ALL ON ${t} TO ann; ALTER TABLE ${t} ENABLE ROW LEVEL SECURITY;
  CREATE POLICY reads ON ${t} FOR SELECT USING (reader = current_user); CREATE POLICY adds ON ${t} FOR INSERT WITH CHECK (true);
  CREATE POLICY changes ON ${t} FOR UPDATE USING (true); CREATE POLICY removes ON ${t} FOR DELETE USING (true)`;
await root.sql(`CREATE TABLE blind ${columns}; GRANT INSERT, UPDATE, DELETE ON blind TO ann;
  CREATE TABLE guarded ${columns}; ${policies('guarded')};
  CREATE TABLE parted ${columns} PARTITION BY RANGE (id); CREATE TABLE part PARTITION OF parted DEFAULT; ${policies('parted')}`);

type Call = [route: string, body?: object];
const aql = (query: string, options?: object): Call => ['POST /query/aql', { query, options }];
const send = async (call: Call): Promise<string> => (await ann.http(...call)).text;
let lastId = 0;

const inserts: Record<string, (t: string, id: number, reader: string) => Call> = {
  'RETURN NEW': (t, id, reader) =>
    aql(`INSERT { id: ${id}, reader: "${reader}" } INTO ${t} RETURN NEW`),
  'a filter on NEW': (t, id, reader) =>
    aql(
      `INSERT { id: ${id}, reader: "${reader}" } INTO ${t} FILTER NEW.code == "SECRET" RETURN "SECRET"`,
    ),
  'NEW in a subquery': (t, id, reader) =>
    aql(
      `RETURN (INSERT { id: ${id}, reader: "${reader}" } INTO ${t} RETURN (RETURN NEW[CONCAT("co", "de")]))`,
    ),
  'NEW in COLLECT INTO': (t, id, reader) =>
    aql(
      `INSERT { id: ${id}, reader: "${reader}" } INTO ${t} LET row = NEW COLLECT one = 1 INTO rows RETURN rows`,
    ),
  return_new: (t, id, reader) => [`POST /entity/${t}?return_new=true`, { id, reader }],
  GraphQL: (t, id, reader) => [
    'POST /graphql',
    {
      query: `mutation { insert_${t}(objects: [{ id: ${id}, reader: "${reader}" }]) { returning { code } } }`,
    },
  ],
};
const upserts: typeof inserts = {
  UPSERT: (t, id, reader) =>
    aql(
      `UPSERT { id: ${id} } INSERT { id: ${id}, reader: "${reader}" } UPDATE {} IN ${t} RETURN NEW`,
    ),
  overwriteMode: (t, id, reader) =>
    aql(
      `INSERT { id: ${id}, reader: "${reader}" } INTO ${t} OPTIONS { overwriteMode: "replace" } RETURN NEW`,
    ),
  PUT: (t, id, reader) => [`PUT /entity/${t}/${id}?return_new=true`, { id, reader }],
};

test.each(Object.entries({ ...inserts, ...upserts }))(
  '%s returns only a row that its writer may read',
  async (name, insert) => {
    for (const table of name in inserts ? ['blind', 'guarded', 'parted'] : ['blind', 'guarded']) {
      const id = ++lastId;
      expect(await send(insert(table, id, 'bob')), table).toContain('PERMISSION_DENIED');
      expect(await root.sql(`SELECT count(*) FROM ${table} WHERE id = ${id}`)).toBe('0');
      expect(await send(insert(table, id, 'ann')), table).toContain(
        table === 'blind' ? 'PERMISSION_DENIED' : 'SECRET',
      );
    }
  },
);

test.each(['blind', 'guarded', 'parted'])('an insert into %s may return the key', async (t) => {
  const calls: Call[] = [
    aql(`INSERT { id: ${++lastId} } INTO ${t}`, { optimizer: { rules: ['-all'] } }),
    aql(`INSERT { id: ${++lastId} } INTO ${t} RETURN [NEW._key, NEW._id, NEW._rev]`),
    [`POST /entity/${t}`, { id: ++lastId }],
    ['POST /batch/put', { items: [{ collection: t, entity: { id: ++lastId } }] }],
    [
      'POST /graphql',
      { query: `mutation { insert_${t}(objects: [{ id: ${++lastId} }]) { affected_rows } }` },
    ],
  ];
  for (const call of calls) expect(await send(call)).not.toMatch(/error|SECRET/);
});

test.each(['blind', 'guarded'])('no change of %s returns a hidden row', async (t) => {
  const [hidden, own] = [++lastId, ++lastId];
  await root.sql(`INSERT INTO ${t} VALUES (${hidden}, 'bob'), (${own}, 'ann')`);
  const changes = (id: number): Call[] => [
    aql(`UPDATE "${id}" WITH { reader: "bob" } IN ${t} RETURN NEW`),
    aql(`REPLACE "${id}" WITH { id: ${id}, reader: "bob" } IN ${t} RETURN NEW`),
    aql(
      `INSERT { id: ${id}, reader: "bob" } INTO ${t} OPTIONS { overwriteMode: "update" } RETURN [OLD, NEW]`,
    ),
    [`PATCH /entity/${t}/${id}?return_new=true`, { reader: 'bob' }],
    [`PUT /entity/${t}/${id}?return_old=true`, { id, reader: 'bob' }],
  ];
  const removals: Call[] = [
    aql(`REMOVE "${hidden}" IN ${t} RETURN OLD`),
    [`DELETE /entity/${t}/${hidden}?return_old=true`],
  ];
  for (const call of [...changes(hidden), ...changes(own), ...removals])
    expect(await send(call)).toMatch(/PERMISSION_DENIED|ENTITY_NOT_FOUND|KEY_EXISTS/);
});

test('removing a point returns it only to a reader of the time series', async () => {
  await root.http('POST /collections', { name: 'cpu', model: 'timeseries' });
  await root.http(...aql('INSERT { time: 1000, value: 77 } INTO cpu'));
  await root.sql('GRANT DELETE ON cpu TO ann');
  expect(await send(aql('REMOVE { time: 1000 } IN cpu RETURN OLD'))).toContain('PERMISSION_DENIED');
});
