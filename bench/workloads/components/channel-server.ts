import { createServer, type AddressInfo, type Socket } from 'node:net';
import { silentLog, type NetworkConnection } from '@themisdb/base';
import { openChannel, type ChannelHandlers, type ChannelOptions } from '@themisdb/channel';
import { makeNodeEnv, nodeNetwork } from '@themisdb/server/env';
import { tmpdir } from 'node:os';

/** The benchmark's server, which runs in a child process. It does nothing if started directly. */
const { clock, timers } = makeNodeEnv({ dataRoot: tmpdir(), log: silentLog });
const env: ChannelOptions['env'] = { clock, timers, log: silentLog };

let received = 0;

const handlers: ChannelHandlers = {
  call: {
    echo: (body) => body,
    later: async (body) => body,
    received: () => new TextEncoder().encode(String(received)),
    cpu: () => new TextEncoder().encode(JSON.stringify(process.cpuUsage())),
  },
  message: {
    note: () => {
      received++;
    },
  },
  stream: {
    async *bytes(body) {
      const [count, size] = JSON.parse(new TextDecoder().decode(body)) as [number, number];
      const chunk = new Uint8Array(size);
      for (let i = 0; i < count; i++) yield chunk;
    },
  },
};

export function open(
  connection: NetworkConnection,
  serve: boolean,
): ReturnType<typeof openChannel> {
  return openChannel(connection, {
    env,
    identity: { nodeId: serve ? 2 : 1, clusterId: 'bench', role: 'node' },
    handlers: serve ? handlers : {},
    limits: { messagesBytesMax: 1 << 22 },
  });
}

function echo(socket: Socket): void {
  socket.setNoDelay(true);
  socket.on('data', (bytes) => socket.write(bytes));
  socket.on('error', () => {});
}

async function serveTcp(): Promise<void> {
  const listener = await nodeNetwork.listen(
    '127.0.0.1:0',
    (connection) => void open(connection, true),
  );
  const raw = createServer(echo);
  await new Promise<void>((resolve) => raw.listen(0, '127.0.0.1', resolve));
  process.send!({ channel: listener.address, raw: (raw.address() as AddressInfo).port });
  process.on('message', () => process.send!(process.cpuUsage()));
  process.on('disconnect', () => process.exit(0));
}

if (process.env['THEMIS_BENCH_FAR'] === '1') await serveTcp();
