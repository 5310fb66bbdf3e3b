import { toHex, tryFromHex, type Env } from '@themisdb/base';
import type { ShardSnapshot } from '@themisdb/storage';
import type { ShardCalls } from '../nodes/shard-calls.ts';
import * as c from '../shards/codecs.ts';
import { NodeCalls } from '../shards/node-calls.ts';
import { RemoteState } from '../shards/remote-state.ts';
import { stateHandle } from '../shards/shard-rpc.ts';
import type { ShardServer } from '../shards/shard-server.ts';

const handles = c.list(c.struct({ shard: c.count, handle: stateHandle }));

/** Lets a process read the pinned states of another process of its node, as a node reads those of a leader. */
export class SnapshotLoans {
  readonly #server: ShardServer;
  readonly #calls: NodeCalls;

  constructor(peers: ShardCalls, server: ShardServer, env: Pick<Env, 'timers' | 'tracer'>) {
    this.#server = server;
    this.#calls = new NodeCalls(peers, env.timers, env);
  }

  /**
   * Returns the text that the borrower passes to `borrow`.
   * @param states By shard. They must stay open until `onReturned` is called, which happens also if the borrower ends.
   */
  lend(
    states: ReadonlyMap<number, ShardSnapshot>,
    borrower: number,
    onReturned: () => void,
  ): string {
    let lentCount = states.size;
    const returned = (): void => {
      if (--lentCount === 0) onReturned();
    };
    const lent = [...states].map(([shard, state]) => ({
      shard,
      handle: this.#server.lend(state, borrower, returned),
    }));
    return toHex(c.encode(handles, lent));
  }

  /** Returns the states by shard. The caller must release each. */
  borrow(node: number, loan: string): Map<number, ShardSnapshot> {
    const calls = this.#calls;
    const states = new Map<number, ShardSnapshot>();
    for (const { shard, handle } of c.decode(handles, tryFromHex(loan)!)) {
      calls.retain(node, handle.state);
      states.set(shard, new RemoteState({ calls, lender: this.#server, node, shard, handle }));
    }
    return states;
  }
}
