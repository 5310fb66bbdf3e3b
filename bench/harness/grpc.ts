import type { ClientHttp2Session } from 'node:http2';

/**
 * Calls a method of `DatabaseService` whose request has only short strings, and therefore needs no library.
 *
 * @param fields The fields of the request, from number 1 on.
 * @returns The bytes of the response, as Latin-1.
 */
export function grpcCall(
  session: ClientHttp2Session,
  method: string,
  fields: readonly string[],
): Promise<string> {
  const frame = Buffer.concat([
    Buffer.alloc(5),
    ...fields.flatMap((field, i) => {
      const length = Buffer.byteLength(field);
      const varint = length < 128 ? [length] : [128 | (length & 127), length >> 7];
      return [Buffer.from([((i + 1) << 3) | 2, ...varint]), Buffer.from(field)];
    }),
  ]);
  frame.writeUInt32BE(frame.length - 5, 1);
  return new Promise((resolve, reject) => {
    let response = '';
    let status: unknown;
    const note = (headers: Record<string, unknown>): void => void (status = headers['grpc-status']);
    session
      .request({
        ':method': 'POST',
        ':path': `/themis.v1.DatabaseService/${method}`,
        'content-type': 'application/grpc',
        te: 'trailers',
      })
      .on('response', note)
      .on('trailers', note)
      .on('data', (chunk: Buffer) => (response += chunk.toString('latin1')))
      .on('close', () => {
        if (status === '0') resolve(response);
        else reject(new Error(`${method} has the status ${String(status)}`));
      })
      .on('error', reject)
      .end(frame);
  });
}
