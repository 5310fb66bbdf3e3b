import { hasCode, type Prng } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { ReadMode } from '@themisdb/replication';
import type { NodeEnv } from '../world/node-env.ts';
import { stackOf } from '../world/violation.ts';
import type { NodeRequest, Work } from '../world/service.ts';
import type { World } from '../world/world.ts';

/**
 * - `ok`: the node returned a result.
 * - `failed`: the request certainly had no effect.
 * - `unknown`: no response arrived, or the node does not know the outcome.
 */
export type RequestOutcome<T> =
  | { readonly type: 'ok'; readonly value: T }
  | { readonly type: 'failed'; readonly error?: unknown }
  | { readonly type: 'unknown'; readonly error?: unknown };

const certain = [
  'NOT_LEADER',
  'NO_LEADER',
  'WRITE_CONFLICT',
  'DISK_FULL',
  'TOO_MANY_REQUESTS',
  'PRECONDITION_FAILED',
  'KEY_EXISTS',
  'SHUTTING_DOWN',
  'COLLECTION_NOT_FOUND',
  'INDEX_NOT_FOUND',
  'REQUEST_TIMEOUT',
  // A deadlock, or the timeout of a lock.
  'SQL_INVALID_STATE',
] as const;
const readTimeoutMs = 3000;
const graceMs = 500;
const uncertain = ['UNKNOWN_OUTCOME', 'STORE_FAILED'] as const;

/** A client that sends one request at a time to a node and waits for the response. */
export class Session {
  readonly id: string;
  readonly world: World;
  readonly prng: Prng;
  #nodeId = 1;

  constructor(world: World, id: string) {
    this.world = world;
    this.id = id;
    this.prng = world.prng(`session ${id}`);
  }

  get nowMs(): number {
    return this.world.nowMs;
  }

  /** True while faults still occur; after that every session ends with its current operation. */
  get isRunning(): boolean {
    return !this.world.isCalm;
  }

  think(): Promise<void> {
    return this.world.sleep(-Math.log(1 - this.prng.float()) * this.world.settings.thinkMs);
  }

  anyNode(): number {
    return this.prng.pick([...this.world.nodes.keys()]);
  }

  /**
   * Sends a write to the connected node, which may forward it. Sometimes, and after every
   * failure, the session connects to another node.
   */
  async write<T>(
    work: Work<T>,
    options: Pick<Partial<NodeRequest<T>>, 'isKeyed' | 'place'> = {},
  ): Promise<RequestOutcome<T>> {
    if (this.prng.chance(0.3)) this.#nodeId = this.anyNode();
    const timeoutMs = this.prng.pick([300, 1000, 5000]);
    // Pick the shard at random. Routing by the first key is only an optimization, so any node must be
    // able to run the write.
    const place = { shard: this.prng.pick([...this.world.shards, undefined]) };
    const result = await this.call(this.#nodeId, { place, work, timeoutMs, ...options });
    if (result.type === 'ok') return result;
    this.#nodeId = this.anyNode();
    if (hasCode(result.error, 'UNKNOWN_OUTCOME')) this.world.marks.hit('a commit ended as unknown');
    return result;
  }

  /** Sends a schema change, which runs on the leader of shard 1. */
  changeSchema<T>(work: Work<T>): Promise<RequestOutcome<T>> {
    return this.write(work, { place: 'leader' });
  }

  /** Reads at the given node. */
  read<T>(nodeId: number, mode: ReadMode, work: Work<T>): Promise<RequestOutcome<T>> {
    return this.call(nodeId, { place: mode, work, timeoutMs: readTimeoutMs });
  }

  /** Waits for a commit, but no longer than a server would for a request. */
  async inTime<T>(commit: Promise<T>, { timers }: NodeEnv): Promise<T> {
    const { cutCommitPercent } = this.world.settings;
    if (cutCommitPercent === 0 || !this.prng.chance(cutCommitPercent / 100)) return commit;
    const late = timers.sleep((this.prng.chance(0.5) ? 2 : 50) * this.prng.float()).then(() => {
      this.world.marks.hit('a commit was not waited for');
      throw themisError('UNKNOWN_OUTCOME', { message: 'the request timed out' });
    });
    return Promise.race([commit, late]);
  }

  async call<T>(nodeId: number, request: NodeRequest<T>): Promise<RequestOutcome<T>> {
    const { world, prng } = this;
    const { delayMs, lossPercent } = world.settings;
    const isLossy = lossPercent > 0 && !world.isCalm;
    return new Promise((resolve) => {
      let isOver = false;
      const settle = (result: RequestOutcome<T>): void => {
        if (isOver) return;
        isOver = true;
        timer.cancel();
        resolve(result);
      };
      // Wait a little longer than the node does, because its response is more informative than a timeout.
      const clientTimeoutMs = request.timeoutMs + graceMs;
      const timer = world.scheduler.at(clientTimeoutMs, () => settle({ type: 'unknown' }));
      const back = (result: RequestOutcome<T>): void => {
        if (isLossy && prng.chance(0.01)) return;
        world.scheduler.at(delayMs * prng.float(), () => settle(result));
      };
      world.scheduler.at(delayMs * prng.float(), () => this.#deliver(nodeId, request, back));
    });
  }

  #deliver<T>(
    nodeId: number,
    request: NodeRequest<T>,
    back: (result: RequestOutcome<T>) => void,
  ): void {
    const node = this.world.nodes.get(nodeId);
    if (node?.service === undefined) return back({ type: 'failed' });
    const { life } = node;
    node.env.scheduler.at(0, () => {
      const { service } = node;
      if (life !== node.life || service === undefined) return;
      const isOver = this.world.requests.begin(node, `${this.id} at ${this.nowMs}`);
      service
        .handle(request)
        .finally(isOver)
        .then(
          (value) => back({ type: 'ok', value }),
          (error: unknown) => back(this.#judge(error)),
        );
    });
  }

  #judge(error: unknown): RequestOutcome<never> {
    if (hasCode(error, ...certain)) return { type: 'failed', error };
    if (!hasCode(error, ...uncertain))
      this.world.violations.report('requests end in known ways', stackOf(error));
    return { type: 'unknown', error };
  }
}
