// The points of time series, for `@themisdb/coordinator`. Of the other packages, only tests may import this entry point.
export { decodeBlock, decodeTimes, seriesCipher, storedPointsOf, summaryOf } from './block.ts';
export {
  inOrder,
  mustHoldSeries,
  mustNotHoldSeries,
  pointsOf,
  seriesKeyOf,
  tagsOf,
  timeOf,
  valueOf,
} from './check-points.ts';
export { chunkKey, chunksEnd, dayOf, freshKey, isFresh, seriesPrefix } from './keys.ts';
export { PendingPoints, type PointWrites } from './pending-points.ts';
export { between, merge, mergeAll, noPoints, positionAfter, present, slice } from './points.ts';
