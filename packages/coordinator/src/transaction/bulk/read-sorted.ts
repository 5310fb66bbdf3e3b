// Two ways to read the rows of a table whose record keys come in ascending order. All of these rows must exist.
import { assert, equalBytes, thresholds, PartSize } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import { rangeOf, space } from '@themisdb/storage/format';
import { sizedScan } from '@themisdb/storage/mvcc';
import type { TransactionState } from '../state.ts';

interface Keyed {
  readonly key: Uint8Array;
}

interface Found<Target> {
  readonly target: Target;
  readonly envelope: Uint8Array;
}

const firstRowsRead = 16;
const exists = 'a locked table keeps the rows of the snapshot';

export async function* lookUp<Target extends Keyed>(
  state: TransactionState,
  batches: AsyncIterable<Target[]>,
): AsyncGenerator<Found<Target>[], void> {
  const size = new PartSize(firstRowsRead, thresholds.batchRows, thresholds.fetchedBytes);
  for await (const batch of batches)
    while (batch.length > 0) {
      const targets = batch.splice(0, size.count);
      const envelopes = await state.stored().get(targets.map(({ key }) => key));
      let bytes = 0;
      yield targets.map((target, i) => {
        const envelope = envelopes[i];
        assert(envelope !== undefined, exists);
        bytes += envelope.length;
        return { target, envelope };
      });
      size.note(targets.length, bytes);
    }
}

export async function* scanFor<Target extends Keyed>(
  state: TransactionState,
  { id }: CollectionInfo,
  batches: AsyncGenerator<Target[], void>,
): AsyncGenerator<Found<Target>[], void> {
  const range = rangeOf(state.deps.keys.owned(space.record, id));
  let targets: readonly Target[] = [];
  let next = 0;
  for await (const entries of sizedScan(state.stored(), range, {})) {
    const found: Found<Target>[] = [];
    for (const { key, value } of entries) {
      while (next === targets.length) {
        const batch = await batches.next();
        if (batch.done === true) return yield found;
        targets = batch.value;
        next = 0;
      }
      if (equalBytes(key, targets[next]!.key))
        found.push({ target: targets[next++]!, envelope: value });
    }
    yield found;
  }
  assert(next === targets.length, exists);
  for await (const rest of batches) assert(rest.length === 0, exists);
}
