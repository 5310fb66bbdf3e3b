import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** The test files that take longest. Vitest would start those with the most text first. */
const longest = [
  '/seeds.test.ts',
  '/forced-seeds.search.test.ts',
  '/hostile-input.system.test.ts',
  '/sql-session/src/postgres.system.test.ts',
  '/replication.system.test.ts',
  '/cluster-tutorials.system.test.ts',
  '/upgrade.system.test.ts',
  '/pgbench.system.test.ts',
  '/sim.system.test.ts',
  '.search.test.ts',
  '/model.test.ts',
  '/scripts.test.ts',
  '/sql-clients.test.ts',
  '/splits.test.ts',
];

/** Starts the longest files first, because at the end they would leave the other workers idle. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number =>
      [...longest, ''].findIndex((end) => moduleId.endsWith(end));
    return (await super.sort(files)).sort((a, b) => rank(a) - rank(b));
  }
}
