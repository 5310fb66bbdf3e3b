import { allOrFirstError } from '@themisdb/base';
import { emptyWriteSet, keyText } from '@themisdb/storage';
import { rangeOf, space } from '@themisdb/storage/format';
import { partsOf } from '../../read/shard-reads.ts';
import type { DistributedView } from '../../read/distributed-view.ts';
import type { TransactionDeps } from '../deps.ts';

/** @throws WRITE_CONFLICT if one of the tables has been written since the view `old`. `next` must be pinned. */
export async function mustBeUnchanged(
  { keys, shards }: TransactionDeps,
  tableIds: readonly number[],
  old: DistributedView,
  next: DistributedView,
): Promise<void> {
  const ranges = tableIds
    .flatMap((id) => [keys.owned(space.record, id), keys.owned(space.series, id)])
    .map((prefix) => rangeOf(prefix))
    .flatMap(({ gte, lt }) =>
      partsOf(next.catalog, next.fixed!.map, { gte: keyText(gte), lt: keyText(lt) }),
    );
  await allOrFirstError(
    [...new Set(ranges.map(({ shard }) => shard))].map((shard) =>
      shards.get(shard)!.validate({
        ...emptyWriteSet,
        since: old.since(shard),
        reads: { keys: [], ranges: ranges.filter((range) => range.shard === shard) },
      }),
    ),
  );
}
