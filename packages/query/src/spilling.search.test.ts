import { afterAll, beforeAll } from 'vitest';
import { TestDatabase } from './testing/test-database.ts';

// Runs the tests of query results again, with so little memory that every operator spills every row.
import './engine.test.ts';
import './exec/analysis/analysis.prop.test.ts';
import './exec/gather.test.ts';
import './metamorphic.prop.test.ts';
import './script.test.ts';

beforeAll(() => void (TestDatabase.limits = { spillThresholdBytes: 1 }));
afterAll(() => void (TestDatabase.limits = {}));
