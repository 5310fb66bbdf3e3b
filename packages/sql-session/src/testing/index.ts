export { followPublication } from './follow-publication.ts';
export { TestConnection } from './sql-connection.ts';
export { TestSql } from './sql.ts';

export { randomDdl } from './random-ddl.ts';
export { runTpcc, tpccSchema, tpccViolations, type TpccQuery } from './tpcc.ts';
