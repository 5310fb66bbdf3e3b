import { Readable } from 'node:stream';
import type { Owner } from '@themisdb/database';
import { errorFromProblem, type Problem, type SqlResponse } from '@themisdb/protocol';
import type { SchemaChangeRequest } from '@themisdb/sql-session';
import { decodeHead, encodeHead, type ResponseHead } from '../http/forwarding/forward-codec.ts';
import { forwardedRequestHandler } from '../http/forwarding/forwarded-transport.ts';
import type { Services } from '../http/routing/services.ts';
import type { RequestTransport } from '../http/transport/request-transport.ts';

export type HandleRequest = (transport: RequestTransport) => Promise<void>;

/**
 * Runs DDL as a request to `POST /query/sql` within this process. That route sends it to the leader of shard 1,
 * and writes the audit log.
 */
export async function changeSchema(
  { cluster, config }: Services,
  handle: HandleRequest,
  { principal, namespace, address }: Owner & { readonly address: string },
  { text, timeZone, searchPath, temporarySchema, signal }: SchemaChangeRequest,
): Promise<SqlResponse> {
  const body = Buffer.from(
    JSON.stringify({
      query: text,
      time_zone: timeZone,
      search_path: searchPath,
      temporary_schema: temporarySchema,
    }),
  );
  const headers = {
    host: 'localhost',
    'content-type': 'application/json',
    'content-length': String(body.length),
    'x-themis-namespace': namespace,
  };
  const request = encodeHead(
    { method: 'POST', url: '/query/sql', headers, principal, address },
    body,
  );
  const peer = {
    nodeId: cluster.nodes.nodeId,
    clusterId: config.cluster.id,
    role: 'SQL connection on node',
  };
  const response = await forwardedRequestHandler(handle)(request, Readable.from([]), {
    peer,
    signal,
    remainingMs: () => undefined,
  });
  const { head, body: first } = decodeHead<ResponseHead>(response.head);
  const parts = [first];
  for await (const chunk of response.chunks) parts.push(chunk);
  const result: unknown = JSON.parse(Buffer.concat(parts).toString());
  if (head.status === 200) return result as SqlResponse;
  throw errorFromProblem(result as Problem, head.status);
}
