import { testSeeds } from './testing/test-seeds.ts';

// The seeds are split over two files, so that they run in parallel.
testSeeds({ part: 2, of: 2 });
