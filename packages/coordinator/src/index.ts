export { Coordinator, type CoordinatorOptions, type FirstReplica } from './coordinator.ts';
export { stepBytesMax, type MoveStep, type RangeMove } from './moves/range-mover.ts';
export type { SplitNodes } from './moves/in-place-split.ts';
export { StoreTransaction } from './transaction/transaction.ts';
export { moveOfTable, type TableMove } from './moves/table-moves.ts';
export type { TableMover } from './moves/table-placer.ts';
