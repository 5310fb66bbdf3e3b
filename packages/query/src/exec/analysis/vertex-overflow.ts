import type { Value } from '@themisdb/base';
import { Columns } from '@themisdb/columnar';
import type { Execution } from '../operator.ts';
import { ascending, Sorter } from '../spill/sorter.ts';
import { Spool } from '../spill/spool.ts';
import type { EdgeList } from './edge-list.ts';

/**
 * Numbers the vertices whose ids no longer fit in memory. Each occurrence of such an id gets a position. The occurrences
 * are sorted by id to find the first one, then by that to assign the numbers, and finally by position to complete the edges.
 */
export class VertexOverflow {
  readonly #known: ReadonlyMap<Value, number>;
  readonly #run: Execution;
  readonly #nodeId: number;
  readonly #byId: Sorter;
  /** The endpoints of edges: a vertex number, or null for the next occurrence. */
  readonly #ends: Spool;
  #position = 0;
  /** The positions below this one belong to vertices, and the others to edges. */
  #firstEnd = 0;

  constructor(known: ReadonlyMap<Value, number>, run: Execution, nodeId: number) {
    this.#known = known;
    this.#run = run;
    this.#nodeId = nodeId;
    this.#byId = new Sorter([ascending(0)], run, nodeId);
    this.#ends = new Spool(run, nodeId);
  }

  /** Must not be called after `addEdges`. */
  async addVertices(ids: readonly Value[]): Promise<void> {
    await this.#addUnknown(ids);
    this.#firstEnd = this.#position;
  }

  /** @param ends The start and the end of each edge. */
  async addEdges(ends: readonly Value[]): Promise<void> {
    await this.#addUnknown(ends);
    await this.#ends.add(ends.map((id) => [this.#known.get(id) ?? null]));
  }

  /** Passes the new ids to `addIds` in the order of their numbers, which begin at `count`, and adds the edges. */
  async finish(
    count: number,
    addIds: (ids: readonly Value[]) => Promise<unknown>,
    edges: EdgeList,
  ): Promise<void> {
    await this.#ends.finish();
    const byPosition = await this.#assignNumbers(await this.#findFirst(), count, addIds);
    let [next, from] = [0, -1];
    const addEnd = (vertex: number): void => {
      if (next++ % 2 === 0) from = vertex;
      else edges.add(from, vertex);
    };
    const cursor = this.#ends.cursor(0);
    const addKnownEnds = async (): Promise<void> => {
      while (next < this.#ends.length) {
        if (!cursor.has(next)) await edges.spillIfNeeded();
        const vertex = cursor.has(next) ? cursor.at(next) : await cursor.load(next);
        if (vertex === null) return;
        addEnd(vertex as number);
      }
    };
    for await (const entries of await byPosition.finish())
      for (const [, vertex] of entries.rows()) {
        await addKnownEnds();
        addEnd(vertex as number);
      }
    await addKnownEnds();
    byPosition.close();
    this.#ends.close();
  }

  #addUnknown(ids: readonly Value[]): Promise<void> {
    const unknown = ids.filter((id) => !this.#known.has(id));
    return this.#byId.add(Columns.of(unknown.map((id) => [id, this.#position++])));
  }

  /** Returns sorted rows `[first position of the id, position, id]`. Only the first row of an id contains it. */
  async #findFirst(): Promise<Sorter> {
    const byFirst = new Sorter([ascending(0)], this.#run, this.#nodeId);
    let first: Value[] | undefined;
    for await (const entries of await this.#byId.finish()) {
      const rows = entries.rows().map((row) => {
        if (first === undefined || first[0] !== row[0]) first = row;
        return [first[1]!, row[1]!, first === row ? row[0]! : null];
      });
      await byFirst.add(Columns.of(rows));
    }
    this.#byId.close();
    return byFirst;
  }

  /** Returns the vertex number of each endpoint, sorted by position. */
  async #assignNumbers(
    byFirst: Sorter,
    count: number,
    addIds: (ids: readonly Value[]) => Promise<unknown>,
  ): Promise<Sorter> {
    const byPosition = new Sorter([ascending(0)], this.#run, this.#nodeId);
    const ids: Value[] = [];
    let vertex = count - 1;
    for await (const entries of await byFirst.finish()) {
      const ends: Value[][] = [];
      for (const row of entries.rows()) {
        const [, position, id] = row as [number, number, Value];
        if (id !== null) {
          ids.push(id);
          vertex++;
        }
        if (position >= this.#firstEnd) ends.push([position, vertex]);
      }
      if (ids.length >= 1000) await addIds(ids.splice(0));
      await byPosition.add(Columns.of(ends));
    }
    await addIds(ids);
    byFirst.close();
    return byPosition;
  }
}
