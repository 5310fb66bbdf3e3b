import { effort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { describe } from 'vitest';
import { serversFixtures, testStoredData, unpacked } from './servers-fixture.ts';

describe.each(serversFixtures)(
  'what the servers of $name have stored',
  needs('full effort, as in npm run suite -- upgrade', effort === 'full'),
  (filled) =>
    testStoredData(
      async () => ({ site: await unpacked(filled.name), filled }),
      filled.layout.versions.data,
    ),
);
