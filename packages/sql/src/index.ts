export type * as pg from '@pgsql/types';
export type * from './contract.ts';
export { sqlError, sqlstateOf, toSqlError, unsupported } from './errors.ts';
export { loadSqlParser } from './parser.ts';
