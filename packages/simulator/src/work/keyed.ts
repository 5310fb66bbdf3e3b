import { formatTimestamp } from '@themisdb/storage';
import type { Value } from '@themisdb/base';
import {
  unrestricted,
  embeddedCaller,
  Session as DatabaseSession,
  type OpenDatabase,
  type Written,
} from '@themisdb/database';
import type { World } from '../world/world.ts';
import { collectionOf, namespace, put, readOf, reading } from './documents.ts';
import type { Session } from './session.ts';
import type { Workload } from './workload.ts';

const name = 'keyed';

/**
 * Sends writes with an idempotency key and retries each until its outcome is known. Each must take
 * effect exactly once and return the result in its idempotency record.
 */
export class Keyed implements Workload {
  readonly collections: readonly string[] = [name];
  readonly #world: World;
  readonly #given = new Map<string, number[]>();
  size = 0;

  constructor(world: World) {
    this.#world = world;
  }

  async run(session: Session): Promise<void> {
    const given: number[] = [];
    this.#given.set(session.id, given);
    for (let n = 1; session.isRunning; n++) {
      await session.think();
      // Every other key is timed, and so relies on a Bloom filter.
      let prefix = n % 2 === 0 ? '' : undefined;
      let attempts = 0;
      for (let isDone = false; !isDone; attempts++) {
        const result = await session.write(
          (_, env, { database }) =>
            session.inTime(
              append(database, session.id, n, (prefix ??= timedPrefix(database))),
              env,
            ),
          { isKeyed: true },
        );
        isDone = result.type === 'ok';
        if (result.type === 'ok' && result.value.value !== n)
          this.#world.violations.report(
            'idempotency records are stable',
            `${session.id} ${n}: the stored result is ${result.value.value}`,
          );
        if (!isDone) await this.#world.sleep(50 + 100 * session.prng.float());
      }
      if (attempts > 1) this.#world.marks.hit('a keyed write was repeated');
      given.push(n);
      this.size++;
    }
  }

  async check(session: Session): Promise<void> {
    for (const [id, given] of this.#given) {
      const nodeId = this.#world.leader()!.node.id;
      const result = await session.read(nodeId, { type: 'eventual' }, (replica) =>
        reading(replica, async (t) => {
          const record = await readOf(t, collectionOf(t, name), id);
          return (record?.document()['values'] ?? []) as Value;
        }),
      );
      const found =
        result.type === 'ok'
          ? JSON.stringify(result.value)
          : `${result.type} ${String(result.error)}`;
      this.#world.violations.check(
        found === JSON.stringify(given),
        'a keyed write happens once',
        () => `${id} wrote ${JSON.stringify(given)}, there is ${found}`,
      );
    }
  }
}

/** A node that has yet to receive its data knows no commit token. */
function timedPrefix({ store: { lastCommit } }: OpenDatabase): string {
  return lastCommit === 0n ? '' : `timed-${formatTimestamp(lastCommit)}-`;
}

/** Appends `n` to the list `id` with an idempotency key, so that a retry only returns the stored result. */
function append(
  database: OpenDatabase,
  id: string,
  n: number,
  prefix: string,
): Promise<Written<number>> {
  const key = `${prefix}${id}-${n}`;
  const caller = {
    ...embeddedCaller(namespace, unrestricted),
    idempotency: { key, fingerprint: key },
  };
  return new DatabaseSession(database, caller).write(async (t) => {
    const collection = collectionOf(t, name);
    const record = await readOf(t, collection, id);
    const values = (record?.document()['values'] ?? []) as readonly Value[];
    await put(t, collection, id, { values: [...values, n] }, record);
    return () => n;
  });
}
