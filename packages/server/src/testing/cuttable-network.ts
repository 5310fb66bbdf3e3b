import type { Network, NetworkConnection } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { nodeNetwork } from '../env/index.ts';

/**
 * A node's TCP network that can be partitioned: all connections break, and new ones fail until it is
 * healed.
 */
export class CuttableNetwork implements Network {
  #isCut = false;
  readonly #open = new Set<NetworkConnection>();

  cut(): void {
    this.#isCut = true;
    for (const connection of this.#open) connection.destroy();
    this.#open.clear();
  }

  heal(): void {
    this.#isCut = false;
  }

  listen: Network['listen'] = (address, onConnection) =>
    nodeNetwork.listen(address, (connection) => {
      if (this.#isCut) return connection.destroy();
      this.#open.add(connection);
      onConnection(connection);
    });

  connect: Network['connect'] = async (address, options) => {
    if (this.#isCut) throw themisError('CONNECTION_FAILED', { message: `${address}: cut` });
    const connection = await nodeNetwork.connect(address, options);
    this.#open.add(connection);
    return connection;
  };
}
