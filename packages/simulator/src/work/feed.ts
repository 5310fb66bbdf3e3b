import type { Change, ResumeToken } from '@themisdb/storage';
import type { World } from '../world/world.ts';
import type { Session } from './session.ts';
import type { Workload } from './workload.ts';

/**
 * Follows the change feed, switching between nodes. The changes must be in order, without gaps or
 * repetitions, and in the end match those of the leader.
 */
export class Feed implements Workload {
  readonly collections: readonly string[] = [];
  readonly #world: World;
  readonly #readers = new Map<
    string,
    { at: ResumeToken | undefined; readonly changes: Change[] }
  >();

  constructor(world: World) {
    this.#world = world;
  }

  get size(): number {
    return [...this.#readers.values()].reduce((sum, { changes }) => sum + changes.length, 0);
  }

  async run(session: Session): Promise<void> {
    this.#readers.set(session.id, { at: undefined, changes: [] });
    while (session.isRunning) {
      await this.#world.sleep(100 + 400 * session.prng.float());
      await this.#readMore(session, session.anyNode());
    }
  }

  async check(session: Session): Promise<void> {
    const nodeId = this.#world.leader()!.node.id;
    const all = await this.#readAll(session, nodeId);
    for (const [id, reader] of this.#readers) {
      const rest = await this.#readAll(session, nodeId, reader.at);
      const read = [...reader.changes, ...rest].map(describe);
      const expected = all.map(describe);
      const at = expected.findIndex((change, i) => change !== read[i]);
      this.#world.violations.check(
        at < 0 && read.length === expected.length,
        'change feed without gaps',
        () => `${id} read ${read.length} of ${expected.length}: ${read[at]}, not ${expected[at]}`,
      );
    }
    this.#checkOrder(all);
  }

  async #readAll(session: Session, nodeId: number, from?: ResumeToken): Promise<Change[]> {
    const changes: Change[] = [];
    for (let at = from; ;) {
      const result = await session.read(nodeId, { type: 'eventual' }, ({ store }) =>
        store.readChanges({ after: at, limit: 500 }),
      );
      if (result.type !== 'ok') continue;
      changes.push(...result.value.changes);
      if (!result.value.hasMore) return changes;
      at = result.value.next;
    }
  }

  async #readMore(session: Session, nodeId: number): Promise<void> {
    const reader = this.#readers.get(session.id)!;
    const limit = session.prng.between(1, 50);
    const result = await session.read(nodeId, { type: 'eventual' }, ({ store }) =>
      store.readChanges({ after: reader.at, limit }),
    );
    if (result.type !== 'ok') return;
    const { changes, next } = result.value;
    reader.changes.push(...changes);
    reader.at = next;
  }

  /** Each change must name the version it replaced, and timestamps must rise. */
  #checkOrder(changes: readonly Change[]): void {
    const versions = new Map<string, bigint>();
    let before: Change | undefined;
    for (const change of changes) {
      const isLater = before === undefined || change.timestamp >= before.timestamp;
      const isOther = change.token !== before?.token;
      this.#world.violations.check(isLater && isOther, 'changes in order', () => describe(change));
      const { urn, previousVersion, operation } = change;
      if (urn !== undefined) {
        this.#world.violations.check(
          versions.get(urn) === previousVersion,
          'changes name what they supersede',
          () => `${describe(change)} supersedes ${previousVersion}, not ${versions.get(urn)}`,
        );
        if (operation === 'remove') versions.delete(urn);
        else versions.set(urn, change.timestamp);
      }
      before = change;
    }
  }
}

function describe({ token, timestamp, operation, collection, uuid }: Change): string {
  return `${token} ${timestamp} ${operation} ${collection} ${uuid}`;
}
