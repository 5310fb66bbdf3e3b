import { failShared } from '@themisdb/base/shared-state';
import { isThemisError } from '@themisdb/base';
import type { Registration, Shard, WatchRequest, WatchResult } from '@themisdb/storage';

/** This node's registrations on one shard. See `ShardWatches` for the protocol. */
export class ShardWatcher {
  /** Set once the shard has dropped the watcher or could not be reached. */
  isLost = false;
  readonly #shard: Shard;
  readonly #onInvalid: (id: number) => void;
  readonly #ids = new Set<number>();
  readonly #opened: Promise<void>;
  #watcher: string | undefined;
  /** These are sent with the next request. */
  #removed: number[] = [];
  #polls = 0;

  constructor(shard: Shard, onInvalid: (id: number) => void) {
    this.#shard = shard;
    this.#onInvalid = onInvalid;
    this.#opened = this.#send([], false).then((result) => {
      this.#watcher = result?.watcher;
      this.poll().catch(failShared);
    });
  }

  get isIdle(): boolean {
    return this.#ids.size + this.#removed.length === 0;
  }

  async add(registration: Registration): Promise<void> {
    const { id } = registration;
    this.#ids.add(id);
    await this.#opened;
    await this.#send([registration], false);
    // A removal may have overtaken the registration.
    if (!this.#ids.has(id)) this.#removed.push(id);
  }

  remove(id: number): void {
    if (this.#ids.delete(id)) this.#removed.push(id);
  }

  /** Replaces the current poll, which also keeps the watcher alive. */
  async poll(): Promise<void> {
    if (this.#watcher === undefined) return;
    for (const poll = ++this.#polls; poll === this.#polls && !this.isLost;)
      for (const id of (await this.#send([], true))?.invalid ?? []) {
        this.#removed.push(id);
        if (this.#ids.delete(id)) this.#onInvalid(id);
      }
  }

  /** Invalidates all registrations. The shard drops them after the missed keep-alives. */
  close(): void {
    this.isLost = true;
    for (const id of this.#ids) this.#onInvalid(id);
  }

  async #send(added: WatchRequest['added'], isPoll: boolean): Promise<WatchResult | undefined> {
    if (this.isLost) return undefined;
    const removed = this.#removed;
    this.#removed = [];
    try {
      const result = await this.#shard.watch({ watcher: this.#watcher, added, removed, isPoll });
      if (result.watcher !== undefined) return result;
    } catch (error) {
      // The queries run again, and report the error if it persists.
      if (!isThemisError(error)) throw error;
    }
    this.close();
    return undefined;
  }
}
