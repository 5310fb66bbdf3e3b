/** Options that the killed process and the test that checks its data must share. */
export const killOptions = {
  groups: 12,
  wal: { directory: 'log', segmentBytes: 262_144, firstSegmentBytes: 65_536 },
  // Checkpoint often, so that some kills interrupt a checkpoint.
  store: { checkpointBytes: 50_000 },
} as const;
