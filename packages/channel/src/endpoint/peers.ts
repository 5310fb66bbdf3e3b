import { assert } from '@themisdb/base';
import { ConnectingPeer, type Peer, type PeerOptions } from './peer.ts';

/** Keeps one outgoing connection per address. */
export class Peers {
  readonly #options: PeerOptions;
  readonly #peers = new Map<string, Peer>();
  #isClosed = false;

  constructor(options: PeerOptions) {
    this.#options = options;
  }

  /** Returns the same peer for the same address. Connecting begins with the first call. */
  peer(address: string, { nodeId }: { readonly nodeId?: number } = {}): Peer {
    assert(!this.#isClosed, 'peer() was called after close()');
    let peer = this.#peers.get(address);
    if (peer === undefined) {
      peer = new ConnectingPeer(address, { ...this.#options, expectNodeId: nodeId });
      this.#peers.set(address, peer);
    }
    return peer;
  }

  /** Closes and forgets the peer at that address, when there is one. */
  async remove(address: string): Promise<void> {
    const peer = this.#peers.get(address);
    this.#peers.delete(address);
    await peer?.close();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#peers.keys()].map((address) => this.remove(address)));
  }
}
