import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { themisError } from '@themisdb/protocol';

/** About the round trip between Frankfurt and Virginia. */
export const roundTripMs = 80;

/** Opens a proxy that delays the traffic from other regions to a node. It does not keep the process alive. */
export async function openDistantLink(port: number, targetPort: number): Promise<void> {
  const server = createServer((near) => {
    const far = connect(targetPort, '127.0.0.1');
    relay(near, far);
    relay(far, near);
  });
  try {
    await once(server.unref().listen(port, '127.0.0.1'), 'listening');
  } catch (cause) {
    throw themisError('CONFIG_INVALID', {
      message: `cannot listen on port ${port} for the traffic between regions: choose another --peer-port`,
      cause,
    });
  }
}

function relay(from: Socket, to: Socket): void {
  from
    .unref()
    .setNoDelay()
    .on('data', (bytes) => setTimeout(() => to.write(bytes), roundTripMs / 2))
    .on('error', () => from.destroy())
    .on('close', () => setTimeout(() => to.destroySoon(), roundTripMs / 2));
}
