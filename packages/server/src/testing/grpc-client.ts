import { connect, type ClientHttp2Session } from 'node:http2';
import { ConnectError, createClient, type Client } from '@connectrpc/connect';
import { createGrpcTransport, Http2SessionManager } from '@connectrpc/connect-node';
import { onTestFinished } from 'vitest';
import type { Problem } from '@themisdb/protocol';
import { DatabaseService } from '../grpc/generated/themis/v1/database_pb.ts';
import type { ClientTls } from './test-server.ts';

/** Returns the client of an independent gRPC library. It is closed after the test. */
export function connectGrpc(baseUrl: string, tls: ClientTls = {}): Client<typeof DatabaseService> {
  const sessionManager = new Http2SessionManager(baseUrl, {}, tls);
  onTestFinished(() => sessionManager.abort());
  return createClient(DatabaseService, createGrpcTransport({ baseUrl, sessionManager }));
}

export function connectHttp2(url: string): ClientHttp2Session {
  const session = connect(url).on('error', () => undefined);
  onTestFinished(() => session.destroy());
  return session;
}

/** Returns the JSON of all rows of a stream. */
export async function rowsOf(
  pages: AsyncIterable<{ readonly rows: Uint8Array[] }>,
): Promise<string[]> {
  const texts: string[] = [];
  for await (const { rows } of pages)
    for (const row of rows) texts.push(Buffer.from(row).toString());
  return texts;
}

export function problemOfCall(error: unknown): Problem {
  const encoded = ConnectError.from(error).metadata.get('x-themis-problem-bin');
  if (encoded === null) throw error;
  return JSON.parse(Buffer.from(encoded, 'base64').toString()) as Problem;
}
