import { hasCode, isThemisError, type Prng } from '@themisdb/base';
import type { ThemisClient } from '@themisdb/client';
import {
  checkTransactions,
  findMissedAppend,
  type Step,
  type Transaction,
} from '../check/index.ts';
import type { ServerCluster } from './server-cluster.ts';
import { LiveClients, type List } from './live-clients.ts';

const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
const scan = 'FOR list IN lists RETURN list';
const append = `FOR list IN lists FILTER list._key IN @keys
  UPDATE list WITH { values: PUSH(list.values, @value) } IN lists RETURN OLD`;

/**
 * SDK clients that append to lists and read them. The checks are the guarantees of
 * `docs/explanation/consistency.md`:
 *
 * 1. All transactions are serializable.
 * 2. Writes, reads of one key and `strict` reads are strictly serializable.
 * 3. Every strong read sees all writes that were acknowledged before it began.
 * 4. The change feed has every append once, and those of one list in order.
 */
export class ListClients {
  readonly #cluster: ServerCluster;
  readonly #connect: (() => ThemisClient) | undefined;
  readonly #strict: Transaction[] = [];
  /** Reads that may be served from a snapshot of several shards. */
  readonly #snapshots: Transaction[] = [];
  /** The values that the change feed has reported for each list, and its position. */
  readonly #feed = new Map(keys.map((key) => [key, [] as number[]]));
  #feedPosition: string | undefined;
  #next = 1;
  #live: LiveClients | undefined;

  /** @param connect Returns the client for one operation. Default: one client for each process. */
  constructor(cluster: ServerCluster, connect?: () => ThemisClient) {
    this.#connect = connect;
    this.#cluster = cluster;
  }

  get size(): number {
    return this.#strict.length + this.#snapshots.length;
  }

  async prepare(client: ThemisClient): Promise<void> {
    await client.createCollection({ name: 'lists' }, { ifNotExists: true });
    for (const key of keys) await client.put(`lists/${key}`, { values: [] });
  }

  /** Runs one operation at a time, until `isRunning` returns false. */
  async run(process: string, thinkMs: number, isRunning: () => boolean): Promise<void> {
    const prng = this.#cluster.prng.fork();
    const client = this.#cluster.client({ timeoutMs: 8000 });
    while (isRunning()) {
      await this.#cluster.sleep(2 * thinkMs * prng.float());
      await this.#operate(process, this.#connect?.() ?? client, prng);
    }
  }

  /** Follows the change feed until `isRunning` returns false. `check` continues from there. */
  async follow(isRunning: () => boolean): Promise<void> {
    const client = this.#cluster.client({ timeoutMs: 8000 });
    for (; isRunning(); await this.#cluster.sleep(300))
      await this.#readFeed(this.#connect?.() ?? client).catch(ignoreUnavailable);
  }

  /** Follows the lists with live queries until `check`. */
  subscribe(): void {
    const cluster = this.#cluster;
    this.#live = new LiveClients(cluster, cluster.client({ timeoutMs: 8000 }), this.#snapshots);
  }

  async check(client: ThemisClient): Promise<void> {
    const { violations } = this.#cluster;
    await this.#live?.check(client);
    const call = this.#cluster.nowMs;
    const lists = await client.query<List>(scan).all();
    const returned = this.#cluster.nowMs;
    const steps = lists.map(readOf);
    this.#strict.push({ process: 'last', call, returned, outcome: 'committed', steps });
    violations.check(lists.length === keys.length, 'no list is lost', () => JSON.stringify(lists));
    for (const [history, level] of [
      [[...this.#strict, ...this.#snapshots], 'serializable'],
      [this.#strict, 'strict-serializable'],
    ] as const) {
      const { type, text } = checkTransactions(history, level);
      violations.check(type === 'valid', `${level} transactions`, () => text);
    }
    const missed = findMissedAppend([...this.#strict, ...this.#snapshots]);
    if (missed !== undefined) violations.report('a strong read sees acknowledged writes', missed);
    await this.#checkFeed(client, lists);
  }

  async #operate(process: string, client: ThemisClient, prng: Prng): Promise<void> {
    const [first, second] = prng.shuffle([...keys]) as [string, string];
    const value = this.#next++;
    const appendTo = (key: string): Step => ({ type: 'append', key, value });
    const record = (into: Transaction[], writes: Step[], run: () => Promise<Step[]>) =>
      this.#record(into, process, writes, run);
    switch (prng.pick(['skew', 'skew', 'query', 'get', 'batch', 'scan', 'strict'] as const)) {
      case 'skew':
        return record(this.#strict, [appendTo(second)], () =>
          client.transaction(async (transaction) => {
            const read = (await transaction.get<List>(`lists/${first}`))!;
            const written = (await transaction.get<List>(`lists/${second}`))!;
            await transaction.put(`lists/${second}`, { values: [...written.values, value] });
            return [readOf(read), readOf(written), appendTo(second)];
          }),
        );
      case 'query':
        return record(this.#strict, [first, second].map(appendTo), async () => {
          const old = await client.query<List>(append, { keys: [first, second], value }).all();
          return [...old.map(readOf), appendTo(first), appendTo(second)];
        });
      case 'get':
        return record(this.#strict, [], async () => [
          readOf((await client.get<List>(`lists/${first}`))!),
        ]);
      case 'batch':
        return record(this.#snapshots, [], async () =>
          (await client.batchGet<List>([`lists/${first}`, `lists/${second}`])).map((list) =>
            readOf(list!),
          ),
        );
      case 'scan':
        return record(this.#snapshots, [], async () =>
          (await client.query<List>(scan).all()).map(readOf),
        );
      case 'strict':
        return record(this.#strict, [], async () =>
          (await client.query<List>(scan, {}, { consistency: 'strict' }).all()).map(readOf),
        );
    }
  }

  async #record(
    history: Transaction[],
    process: string,
    writes: readonly Step[],
    run: () => Promise<Step[]>,
  ): Promise<void> {
    const cluster = this.#cluster;
    const call = cluster.nowMs;
    try {
      const steps = await run();
      history.push({ process, call, returned: cluster.nowMs, outcome: 'committed', steps });
      cluster.note(`${process} committed`);
    } catch (error) {
      if (!isThemisError(error) || error.kind === 'invalid' || error.kind === 'not-found')
        if (!hasCode(error, 'TRANSACTION_NOT_FOUND', 'TRANSACTION_ENDED')) throw error;
      cluster.note(`${process} ${error.code}`);
      // An earlier attempt of the SDK may have taken effect.
      if (writes.length > 0)
        history.push({ process, call, returned: Infinity, outcome: 'unknown', steps: writes });
    }
  }

  async #readFeed(client: ThemisClient): Promise<void> {
    for (let hasMore = true; hasMore;) {
      const after = this.#feedPosition;
      const page = await client.readChanges({ collection: 'lists', after, waitMs: 0 });
      for (const { document } of page.changes) {
        const { _key, values } = document as unknown as List;
        this.#feed.get(_key)!.push(...values.slice(-1));
      }
      [this.#feedPosition, hasMore] = [page.next, page.has_more];
    }
  }

  async #checkFeed(client: ThemisClient, lists: readonly List[]): Promise<void> {
    await this.#readFeed(client);
    const appended = this.#feed;
    for (const { _key, values } of lists)
      this.#cluster.violations.check(
        String(appended.get(_key)) === String(values),
        'the change feed has every change once',
        () => `${_key} is ${values.join()}, but the feed has ${appended.get(_key)!.join()}`,
      );
  }
}

function readOf({ _key: key, values }: List): Step {
  return { type: 'read', key, values };
}

/** Rethrows an error unless a fault explains it, in which case the request may be repeated. */
export function ignoreUnavailable(error: unknown): void {
  const isFault = isThemisError(error) && error.kind !== 'invalid' && error.kind !== 'not-found';
  if (!isFault && !hasCode(error, 'CURSOR_NOT_FOUND', 'TRANSACTION_ENDED')) throw error;
}
