// The points of time series, for `@themisdb/coordinator`. Of the other packages, only tests may import this entry point.
export type { PointWrites } from './pending-points.ts';
