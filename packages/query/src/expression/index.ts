export * from './code.ts';
export * from './compile.ts';
export * from './constant.ts';
export type * from '../runtime/contract.ts';
export * from '../runtime/convert.ts';
export * from '../runtime/engine-value.ts';
export * from '../runtime/like.ts';
export * from '../runtime/range.ts';
