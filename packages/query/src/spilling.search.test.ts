import { afterAll, beforeAll, vi } from 'vitest';
import { seedsByEffort } from '@themisdb/testing/effort';

// A file that this worker has already loaded would not declare its tests again.
vi.resetModules();
const { TestDatabase } = await import('./testing/test-database.ts');

// Runs the tests of query results again, with so little memory that every operator spills every row.
await import('./engine.test.ts');
await import('./exec/analysis/analysis.prop.test.ts');
await import('./exec/gather.test.ts');
(await import('./testing/metamorphic.ts')).testRandomQueries(seedsByEffort(1, 1, 40));
await import('./script.test.ts');
// The same holds if this worker runs one of these files later.
vi.resetModules();

beforeAll(() => void (TestDatabase.limits = { spillThresholdBytes: 1 }));
afterAll(() => void (TestDatabase.limits = {}));
