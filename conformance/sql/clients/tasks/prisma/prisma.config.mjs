// Prisma's native engine is not in the npm registry, so this runs its WebAssembly build, which needs a driver adapter.

import { PrismaPg } from '@prisma/adapter-pg';
import { ColumnTypeEnum } from '@prisma/driver-adapter-utils';
import { defineConfig } from 'prisma/config';

/** The adapter does not know the types `"char"` and `name` of the system tables, also on PostgreSQL. */
const missingTypes = new Map([
  [18, ColumnTypeEnum.Character],
  [19, ColumnTypeEnum.Text],
]);
const textOid = 25;

class Factory extends PrismaPg {
  async connect() {
    const adapter = await super.connect();
    const [performIO, queryRaw] = [adapter.performIO.bind(adapter), adapter.queryRaw.bind(adapter)];
    const replaced = new WeakMap();
    adapter.performIO = async (query) => {
      const result = await performIO(query);
      replaced.set(
        query,
        result.fields.map(({ dataTypeID }) => missingTypes.get(dataTypeID)),
      );
      for (const field of result.fields)
        if (missingTypes.has(field.dataTypeID)) field.dataTypeID = textOid;
      return result;
    };
    adapter.queryRaw = async (query) => {
      const result = await queryRaw(query);
      return {
        ...result,
        columnTypes: result.columnTypes.map((type, i) => replaced.get(query)[i] ?? type),
      };
    };
    return adapter;
  }
}

export default defineConfig({
  experimental: { adapter: true },
  engine: 'js',
  schema: 'schema.prisma',
  adapter: () => Promise.resolve(new Factory({ connectionString: process.env.DATABASE_URL })),
});
