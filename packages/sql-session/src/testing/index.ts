export { TestConnection } from './sql-connection.ts';
export { TestSql } from './sql.ts';

export { randomDdl } from './random-ddl.ts';
