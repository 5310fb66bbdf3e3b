import { seedsByEffort } from '@themisdb/testing/effort';
import { testRandomQueries } from './testing/metamorphic.ts';

testRandomQueries(seedsByEffort(1, 2, 40));
