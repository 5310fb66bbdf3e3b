import type { TransactionOptions } from '@themisdb/storage';
import { DistributedView, type DistributedViewDeps } from './distributed-view.ts';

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
