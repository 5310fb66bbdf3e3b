import { connect } from 'node:http2';
import { makeTransport } from '@themisdb/client';
import { grpcCall } from '../../harness/grpc.ts';
import { inTurn, load } from '../../harness/percentiles.ts';
import { startThemis } from '../../harness/themis.ts';
import { ours, type Workload } from '../../harness/workload.ts';

const inFlight = 32;
const tables = [
  'CREATE TABLE authors (id int PRIMARY KEY, name text)',
  'CREATE TABLE books (id int PRIMARY KEY, author_id int REFERENCES authors, title text)',
  "INSERT INTO authors SELECT n, 'Author ' || n FROM generate_series(1, 1000) n",
  "INSERT INTO books SELECT n, 1 + n % 1000, 'Book ' || n FROM generate_series(1, 5000) n",
];

export const apiCost: Workload = {
  name: 'api-cost',
  title: "the server's CPU time for GraphQL against AQL, and for gRPC against HTTP",
  defaults: { seconds: 2 },
  async *run(context) {
    const themis = await startThemis(context);
    const { server, client, url: origin } = themis;
    const transport = makeTransport({ connectionsMax: inFlight, protocol: 'http' });
    const session = connect(origin);
    const http = (path: string, json?: object) => async (): Promise<void> => {
      const request = json && {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(json),
      };
      const text = await (
        await transport.send({ origin, path, method: 'GET', headers: {}, ...request })
      ).text();
      if (!text.includes('Author 7')) throw new Error(`${path} failed: ${text}`);
    };
    const graphql = (fields: string) =>
      http('/graphql', { query: `query ($id: Int!) { ${fields} }`, variables: { id: 7 } });
    const aql = (query: string) => http('/query/aql', { query, params: { id: 7 } });
    const pairs = {
      'GraphQL against AQL, one row': [
        graphql('authors_by_pk(id: $id) { id name }'),
        aql('FOR a IN authors FILTER a.id == @id RETURN { id: a.id, name: a.name }'),
      ],
      'GraphQL against AQL, 50 parents with children': [
        graphql(
          'authors(where: { id: { _gte: $id } }, order_by: { id: asc }, limit: 50) { name books { title } }',
        ),
        aql(
          'FOR a IN authors FILTER a.id >= @id SORT a.id LIMIT 50 RETURN { name: a.name, books: (FOR b IN books FILTER b.author_id == a.id RETURN { title: b.title }) }',
        ),
      ],
      'gRPC against HTTP, get': [
        async () => void (await grpcCall(session, 'Get', ['authors/7'])),
        http('/entity/authors/7'),
      ],
    };
    try {
      for (const statement of tables) await client.sql(statement);
      for (const [what, sides] of Object.entries(pairs)) {
        const [own, base] = await inTurn(sides, 3, async (send) => {
          const before = server.cpuSeconds();
          const { calls } = await load(inFlight, context.seconds, send);
          return (1e6 * (server.cpuSeconds() - before)) / calls;
        });
        yield ours(
          what,
          own! / base!,
          'times',
          `${own!.toFixed(0)} µs against ${base!.toFixed(0)} µs; target: 1.5`,
        );
      }
    } finally {
      session.destroy();
      await transport.close();
      await themis.stop();
    }
  },
};
