import type {
  CollectionInfo,
  PointRange,
  Points,
  PointsOrTotals,
  PointTotals,
  Transaction,
} from '@themisdb/storage';
import type { FoundSeries } from './find-series.ts';
import type { TimeSlicer } from './time-slicer.ts';

/** Reads one time series collection, yielding to the event loop between batches. */
export class SeriesReader {
  readonly transaction: Transaction;
  readonly collection: CollectionInfo;
  readonly slicer: TimeSlicer;

  constructor(transaction: Transaction, collection: CollectionInfo, slicer: TimeSlicer) {
    this.transaction = transaction;
    this.collection = collection;
    this.slicer = slicer;
  }

  async *read(series: FoundSeries, range: PointRange): AsyncGenerator<Points, void> {
    for await (const points of this.transaction.readPoints(this.collection, series.uuid, range)) {
      yield points;
      await this.slicer.step();
    }
  }

  /**
   * Like `read`, but where storage has precomputed totals (such as count and sum) for a group of points,
   * and `suffices` returns true for them, yields the totals instead of the points.
   */
  async *readTotals(
    series: FoundSeries,
    range: PointRange,
    suffices: (totals: PointTotals) => boolean,
  ): AsyncGenerator<PointsOrTotals, void> {
    const { transaction, collection, slicer } = this;
    for await (const piece of transaction.readTotals(collection, series.uuid, range, suffices)) {
      yield piece;
      await slicer.step();
    }
  }
}
