export { TestConnection } from './sql-connection.ts';
export { TestSql } from './sql.ts';
