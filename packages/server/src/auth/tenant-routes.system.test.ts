import { expect, test } from 'vitest';
import { routes } from '../http/routes/index.ts';
import { SimulatedCluster } from '../testing/simulated-cluster.ts';
import type { TestResponse } from '../testing/test-server.ts';

const admin = { authorization: `Basic ${btoa('root:correct horse')}` };
/** The namespace that each user administers. */
const users = { root: '*', tenant: 'own', secret_user: 'secret_space' };

test('no route of any node tells a tenant a name or a value of another', async () => {
  const cluster = await SimulatedCluster.start(3, { 'limits.passwordCost': 10 });
  await Promise.all(cluster.nodes.map((node) => cluster.untilReady(node)));
  const succeed = async (path: string, json: object): Promise<TestResponse> => {
    const sent = { json, headers: { ...admin, 'x-themis-namespace': 'secret_space' } };
    const response = await cluster.nodes[0]!.send('POST', path, sent);
    expect(response.status, response.text).toBeLessThan(300);
    return response;
  };
  for (const [name, namespace] of Object.entries(users)) {
    const grants = [{ role: 'admin', namespaces: [namespace] }];
    await succeed('/api/admin/users', { name, password: 'correct horse', grants });
  }
  await succeed('/query/sql', {
    query: `CREATE TABLE secret_table AS SELECT 'secret_value' AS v FROM generate_series(1, 3)`,
  });
  const query = 'FOR s IN secret_table RETURN s';
  const cursor = await succeed('/query/aql', { query, options: { batchSize: 1 } });
  const id: string = cursor.json.cursor;
  expect(id, cursor.text).toBeTypeOf('string');

  // Misspelled names invite suggestions.
  const bodies = [
    {},
    { query: 'FOR s IN secret_tabl RETURN s' },
    { collection: 'secret_tabl', query: 'x' },
    ...['secret_tabl', 'pg_roles', 'pg_database', 'pg_stat_activity', 'pg_stat_statements'].map(
      (table) => ({ query: `SELECT * FROM ${table}` }),
    ),
  ];
  const headers = {
    authorization: `Basic ${btoa('tenant:correct horse')}`,
    'x-themis-namespace': 'own',
  };
  expect((await cluster.nodes[1]!.send('GET', '/collections', { headers })).status).toBe(200);
  for (const { method, path } of routes) {
    if (/stream|notifications|^\/live$/.test(path)) continue;
    const filled = path.replace('{id}', id).replaceAll(/\{\w+\}/g, 'secret_tabl');
    for (const json of ['GET', 'DELETE'].includes(method) ? [undefined] : bodies) {
      const responses = await Promise.all(
        cluster.nodes.map((node) => node.send(method, filled, { json, headers })),
      );
      for (const { text } of responses)
        expect(text, `${method} ${path}`).not.toMatch(/secret_(table|space|user|value)/);
      if (responses.every(({ status }) => status === 403)) break;
    }
  }
  expect((await succeed(`/cursor/${id}`, {})).text).toContain('secret_value');
});
