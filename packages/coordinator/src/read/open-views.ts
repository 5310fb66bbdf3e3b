import type { Awaitable } from '@themisdb/base';
import type { TableScope, TransactionOptions } from '@themisdb/storage';
import { virtualShard } from '@themisdb/storage/format';
import { DistributedView, type DistributedViewDeps } from './distributed-view.ts';
import { catchUp } from './shard-reads.ts';
import { isOnFirstShard } from './whole-tables.ts';

/** The views that the open transactions of a coordinator hold. */
export class OpenViews {
  readonly #deps: DistributedViewDeps;
  #count = 0;

  constructor(deps: DistributedViewDeps) {
    this.#deps = deps;
  }

  get count(): number {
    return this.#count;
  }

  /** Returns a view of the present, which contacts a shard only when it first reads from it. */
  open(options: TransactionOptions): DistributedView {
    const view = new DistributedView(this.#deps, options, this.#deps.catalog());
    view.tryPin();
    return this.add(view);
  }

  /** Whether one shard has all that a statement needs, and this node leads it. */
  leadsAll(scope: TableScope | undefined): boolean {
    return this.#deps.shards.get(virtualShard)!.isLocal && isOnFirstShard(this.#deps, scope);
  }

  /** See `Store.catchUp`. */
  catchUp(scope: TableScope | undefined): Awaitable<boolean> {
    return catchUp(this.#deps, scope);
  }

  /** Counts a view that was opened in another way. */
  add(view: DistributedView): DistributedView {
    this.#count++;
    return view;
  }

  release(view: DistributedView): void {
    this.#count--;
    view.release();
  }
}
