import { formatTimestamp } from '@themisdb/storage';
import { hasCode, type Value } from '@themisdb/base';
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

interface KeyedWrite {
  readonly n: number;
  /** The start of the key. That of a timed key is chosen at the first attempt. */
  prefix: string | undefined;
  isAcknowledged: boolean;
}

/**
 * Sends writes with an idempotency key and retries each until its outcome is known. Each must take
 * effect exactly once and return the result in its idempotency record. Earlier writes are also repeated long
 * after their response, when the node may have restarted, the record moved, or the key expired.
 */
export class Keyed implements Workload {
  readonly collections: readonly string[] = [name];
  readonly #world: World;
  readonly #given = new Map<string, KeyedWrite[]>();
  size = 0;

  constructor(world: World) {
    this.#world = world;
  }

  async run(session: Session): Promise<void> {
    const given: KeyedWrite[] = [];
    this.#given.set(session.id, given);
    for (let n = 1; session.isRunning; n++) {
      await session.think();
      // Every other key is timed, and so relies on a Bloom filter.
      given.push({ n, prefix: n % 2 === 0 ? '' : undefined, isAcknowledged: false });
      await this.#send(session, given.at(-1)!);
      const earlier = session.prng.pick(given);
      if (earlier.isAcknowledged && session.prng.chance(0.5)) await this.#send(session, earlier);
      this.size++;
    }
  }

  /** Retries a write until it succeeds or its key has expired. */
  async #send(session: Session, write: KeyedWrite): Promise<void> {
    const { marks, violations, settings } = this.#world;
    const { n } = write;
    for (;;) {
      const result = await session.write(
        (_, env, { database }) =>
          session.inTime(
            append(database, session.id, n, (write.prefix ??= timedPrefix(database))),
            env,
          ),
        { isKeyed: true },
      );
      if (result.type === 'ok') {
        write.isAcknowledged = true;
        return violations.check(
          result.value.value === n,
          'idempotency records are stable',
          () => `${session.id} ${n}: the stored result is ${result.value.value}`,
        );
      }
      const isExpired =
        hasCode(result.error, 'UNKNOWN_OUTCOME') && result.error.details['expired'] === true;
      if (isExpired && settings.clockLeap > 0) return marks.hit('an expired key was refused');
      marks.hit('a keyed write was repeated');
      await this.#world.sleep(50 + 100 * session.prng.float());
    }
  }

  async check(session: Session): Promise<void> {
    for (const [id, given] of this.#given) {
      const nodeId = this.#world.leader()!.node.id;
      const result = await session.read(nodeId, { type: 'eventual' }, (replica) =>
        reading(replica, async (t) => {
          const record = await readOf(t, collectionOf(t, name), id);
          return (record?.document()['values'] ?? []) as number[];
        }),
      );
      // A write whose key expired before any response may have happened.
      const expected = given
        .filter(
          ({ n, isAcknowledged }) =>
            isAcknowledged || (result.type === 'ok' && result.value.includes(n)),
        )
        .map(({ n }) => n);
      const found =
        result.type === 'ok'
          ? JSON.stringify(result.value)
          : `${result.type} ${String(result.error)}`;
      this.#world.violations.check(
        found === JSON.stringify(expected),
        'a keyed write happens once',
        () => `${id} wrote ${JSON.stringify(expected)}, there is ${found}`,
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
