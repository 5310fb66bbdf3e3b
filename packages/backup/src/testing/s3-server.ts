import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, request, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '@themisdb/testing/server-process';
import { until } from '@themisdb/testing/until';
import { S3Client } from '../targets/s3-client.ts';

/** Handles a request in place of the server. `pass` forwards it after all. */
export type S3Fault = (
  incoming: IncomingMessage,
  response: ServerResponse,
  pass: () => void,
) => void;

/** A real SeaweedFS on loopback with one bucket, behind a proxy that can inject faults. */
export interface TestS3 {
  /** Returns the address of a target in the bucket. */
  address(prefix: string): string;
  readonly variables: Readonly<Record<'AWS_ACCESS_KEY_ID' | 'AWS_SECRET_ACCESS_KEY', string>>;
  readonly credentialsFile: string;
  fault: S3Fault | undefined;
  close(): Promise<void>;
}

const program = '/opt/themisdb-seaweedfs/bin/weed';
const bucket = 'backups';
const credentials = { accessKeyId: 'themis', secretAccessKey: 'a secret for tests' };

/** Starts SeaweedFS. If it is not installed, prints a notice and returns undefined. */
export async function startTestS3(): Promise<TestS3 | undefined> {
  if (!existsSync(program)) {
    process.stderr.write(
      'SeaweedFS is missing, so S3 is not tested; run scripts/install-test-servers.sh\n',
    );
    return undefined;
  }
  const folder = mkdtempSync(join(tmpdir(), 'themis-s3-'));
  const { accessKeyId: accessKey, secretAccessKey: secretKey } = credentials;
  const identities = [
    { name: 'test', credentials: [{ accessKey, secretKey }], actions: ['Admin'] },
  ];
  writeFileSync(join(folder, 's3.json'), JSON.stringify({ identities }));
  const services = ['s3', 'master', 'volume', 'filer'];
  const ports = await freePorts(2 * services.length);
  const flags = [
    ...services.flatMap((name, n) => [
      `-${name}.port=${ports[2 * n]}`,
      `-${name}.port.grpc=${ports[2 * n + 1]}`,
    ]),
    ...'-ip=127.0.0.1 -ip.bind=127.0.0.1 -dir=. -s3 -s3.config=s3.json -s3.port.iceberg=0'.split(
      ' ',
    ),
    ...'-master.peers=none -master.telemetry=false -master.volumeSizeLimitMB=64 -volume.max=30'.split(
      ' ',
    ),
    '-volume.minFreeSpace=0',
  ];
  const child = spawn(program, ['server', ...flags], { cwd: folder, stdio: 'ignore' });
  const exited = once(child, 'exit');
  const kill = (): boolean => child.kill('SIGKILL');
  process.once('exit', kill);
  const proxy = createServer((incoming, response) => {
    const pass = (): void => forward(ports[0]!, incoming, response);
    if (s3.fault === undefined) pass();
    else s3.fault(incoming, response, pass);
  }).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  const endpoint = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const s3: TestS3 = {
    address: (prefix) => `s3://${bucket}/${prefix}?endpoint=${endpoint}`,
    variables: { AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey },
    credentialsFile: join(folder, 'credentials'),
    fault: undefined,
    async close() {
      proxy.closeAllConnections();
      proxy.close();
      kill();
      await exited;
      process.off('exit', kill);
      rmSync(folder, { recursive: true, force: true });
    },
  };
  const lines = Object.entries(s3.variables).map(([name, value]) => `${name}="${value}"\n`);
  writeFileSync(s3.credentialsFile, lines.join(''), { mode: 0o600 });
  const client = new S3Client({
    bucket,
    bucketUrl: `${endpoint}/${bucket}`,
    region: 'us-east-1',
    credentials,
    retryMs: 10,
  });
  const isReady = await until(
    () => acceptsWrites(client),
    (accepts) => accepts || child.exitCode !== null,
  );
  if (!isReady) throw new Error(`SeaweedFS ended with ${child.exitCode}`);
  return s3;
}

async function acceptsWrites(client: S3Client): Promise<boolean> {
  try {
    await client.send({
      method: 'PUT',
      key: '',
      expects: ['BucketAlreadyOwnedByYou', 'BucketAlreadyExists'],
    });
    await client.send({ method: 'PUT', key: 'ready', body: new Uint8Array(100_000) });
    return true;
  } catch {
    return false;
  }
}

function forward(port: number, incoming: IncomingMessage, response: ServerResponse): void {
  const { method, url: path, headers } = incoming;
  const outgoing = request(
    { host: '127.0.0.1', port, method, path, headers, agent: false },
    (reply) => {
      reply.on('error', () => response.destroy());
      reply.pipe(response.writeHead(reply.statusCode!, reply.headers));
    },
  );
  outgoing.on('error', () => response.destroy());
  response.on('close', () => outgoing.destroy());
  incoming.pipe(outgoing);
}
