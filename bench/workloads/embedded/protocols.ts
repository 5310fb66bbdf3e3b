// The read and the page of the issue tracker, through each protocol of a server.
import { connect, type ClientHttp2Session } from 'node:http2';
import { makeTransport } from '@themisdb/client';
import pg from 'pg';
import { grpcCall } from '../../harness/grpc.ts';
import { sqlUrlOf } from '../../harness/programs.ts';
import type { ThemisServer } from '../../harness/themis.ts';
import { keyFor, pageRows, projects, statements } from './tracker.ts';

export type Request = 'read' | 'page';
/** Returns the rows in any form that has their titles. */
type Send = (request: Request, key: number) => Promise<unknown>;

export interface Protocols {
  readonly byName: Readonly<Record<string, Send>>;
  close(): Promise<void>;
}

const inGraphql = {
  read: 'issues_by_pk(id: $key) { id project_id author_id title status created }',
  page: `issues(where: { project_id: { _eq: $key } }, order_by: { created: desc }, limit: ${pageRows})
    { id title project { name } author { name } }`,
};

export function throughPg(client: pg.Client | pg.Pool): Send {
  return async (request, key) => (await client.query<object>(statements[request], [key])).rows;
}

export async function connectAll(themis: ThemisServer): Promise<Protocols> {
  const { client, url: origin } = themis;
  const transport = makeTransport({ connectionsMax: 1, protocol: 'http' });
  const driver = new pg.Client(sqlUrlOf(themis));
  await driver.connect();
  let session: ClientHttp2Session | undefined;
  const post = async (path: string, json: object): Promise<unknown> => {
    const [headers, body] = [{ 'content-type': 'application/json' }, JSON.stringify(json)];
    const response = await transport.send({ origin, path, method: 'POST', headers, body });
    return JSON.parse(await response.text());
  };
  return {
    byName: {
      pg: throughPg(driver),
      'pg with literals': async (request, key) =>
        (await driver.query<object>(statements[request].replace('$1', String(key)))).rows,
      SDK: async (request, key) => (await client.sql(statements[request], [key])).rows,
      HTTP: (request, key) => post('/query/sql', { query: statements[request], params: [key] }),
      GraphQL: (request, key) =>
        post('/graphql', {
          query: `query ($key: Int!) { ${inGraphql[request]} }`,
          variables: { key },
        }),
      gRPC(request, key) {
        // The server closes a connection that is idle while the other protocols are measured.
        if (session === undefined || session.closed || session.destroyed) session = connect(origin);
        return grpcCall(session, 'Sql', [statements[request], `[${key}]`]);
      },
    },
    async close() {
      session?.destroy();
      await Promise.all([transport.close(), driver.end()]);
    },
  };
}

/** Sends requests one after the other, and checks the last result. */
export async function sendMany(
  send: Send,
  request: Request,
  count: number,
  rows: number,
): Promise<void> {
  let result: unknown;
  for (let n = 0; n < count; n++)
    result = await send(request, keyFor(n, request === 'read' ? rows : projects));
  const text = JSON.stringify(result);
  if (text.match(/Issue \d/g)?.length !== (request === 'read' ? 1 : pageRows))
    throw new Error(`the ${request} is wrong: ${text}`);
}
