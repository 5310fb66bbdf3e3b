import { andThen, type Awaitable, type Numeric } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';

export type DrawnValue = readonly [sequenceId: number, version: number, value: Numeric];

/** Further values are not reused, and leave a gap in their sequence. */
const drawnMax = 10_000;

/** The sequence values of one attempt of a statement. It first uses those of the attempt that it replaces. */
export class Draws {
  readonly values: DrawnValue[] = [];
  /** By the id of the sequence, with the next value last. */
  readonly #unused = new Map<number, DrawnValue[]>();

  constructor(earlier: readonly DrawnValue[] = []) {
    this.#keep(earlier);
  }

  readonly next = (
    { id, schemaVersion: version }: CollectionInfo,
    draw: () => Awaitable<Numeric>,
  ): Awaitable<Numeric> => {
    const earlier = this.#unused.get(id)?.pop();
    // A restart changes the version.
    return andThen(earlier?.[1] === version ? earlier[2] : draw(), (value) => {
      if (this.values.length < drawnMax) this.values.push([id, version, value]);
      return value;
    });
  };

  /** Makes all but the first `count` values available to another attempt. */
  rewind(count: number): void {
    this.#keep(this.values.splice(count));
  }

  #keep(values: readonly DrawnValue[]): void {
    for (const value of values.toReversed()) {
      const [id] = value;
      if (!this.#unused.has(id)) this.#unused.set(id, []);
      this.#unused.get(id)!.push(value);
    }
  }
}
