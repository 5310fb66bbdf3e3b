import type { Transaction } from '@themisdb/storage';
import type { World } from '../world/world.ts';
import { collectionOf, put, readOf, reading, writing } from './documents.ts';
import type { Session } from './session.ts';
import type { Workload } from './workload.ts';

const name = 'packs';
const packs = 3;
const documents = 4;
const paddingMax = 1500;

/**
 * Writes several documents in one command, which may be long enough to be split into several log
 * entries. A read at any replica must see all documents of one write, and must not miss acknowledged
 * ones.
 */
export class MultiDocumentWrites implements Workload {
  readonly collections: readonly string[] = [name];
  readonly #world: World;
  /**
   * For each set of documents that is written together, the highest sequence number whose write was
   * acknowledged.
   */
  readonly #acknowledged = new Map<number, number>();
  #next = 1;
  size = 0;

  constructor(world: World) {
    this.#world = world;
  }

  async run(session: Session): Promise<void> {
    while (session.isRunning) {
      await session.think();
      const pack = session.prng.below(packs);
      if (session.prng.chance(0.6)) await this.#write(session, pack);
      else await this.#read(session, pack, session.anyNode());
      this.size++;
    }
  }

  async check(session: Session): Promise<void> {
    for (const { id } of this.#world.running())
      for (let pack = 0; pack < packs; pack++) await this.#read(session, pack, id);
  }

  async #write(session: Session, pack: number): Promise<void> {
    const padding = 'x'.repeat(session.prng.below(paddingMax));
    const result = await session.write((replica, env) => {
      const body = async (t: Transaction): Promise<number> => {
        const collection = collectionOf(t, name);
        let n: number | undefined;
        for (let i = 0; i < documents; i++) {
          const there = await readOf(t, collection, `p${pack}-${i}`);
          // The first read fixes the snapshot. A number that is drawn afterwards exceeds the one that was read, so
          // the numbers increase in commit order.
          n ??= this.#next++;
          await put(t, collection, `p${pack}-${i}`, { n, padding }, there);
        }
        return n!;
      };
      return writing(replica, 'serializable', body, (commit) => session.inTime(commit, env));
    });
    if (result.type !== 'ok') return;
    const last = this.#acknowledged.get(pack) ?? 0;
    this.#acknowledged.set(pack, Math.max(last, result.value.value));
  }

  async #read(session: Session, pack: number, nodeId: number): Promise<void> {
    const mode = session.prng.pick(['strong', 'eventual'] as const);
    const due = mode === 'strong' ? (this.#acknowledged.get(pack) ?? 0) : 0;
    const result = await session.read(nodeId, { type: mode }, (replica) =>
      reading(replica, (t) => look(t, pack)),
    );
    if (result.type !== 'ok') return;
    const { value } = result;
    this.#world.violations.check(
      new Set(value).size === 1,
      'packs are whole',
      () => `node ${nodeId}: pack ${pack} holds ${value.join(' and ')}`,
    );
    this.#world.violations.check(
      value[0]! >= due,
      'strong reads see whole packs that were acknowledged',
      () => `node ${nodeId}: pack ${pack} holds ${value[0]}, ${due} was acknowledged`,
    );
  }
}

async function look(t: Transaction, pack: number): Promise<number[]> {
  const collection = collectionOf(t, name);
  const found: number[] = [];
  for (let i = 0; i < documents; i++) {
    const record = await readOf(t, collection, `p${pack}-${i}`);
    found.push((record?.document()['n'] ?? 0) as number);
  }
  return found;
}
