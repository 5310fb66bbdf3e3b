export * from './datadriven.ts';
export * from './sim/index.ts';
export * from './thresholds.ts';
