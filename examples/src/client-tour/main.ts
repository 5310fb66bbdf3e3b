import { fileURLToPath } from 'node:url';
import { ThemisClient } from '@themisdb/client';
import { changeFeed, transfer } from './changes.ts';
import {
  bulkImport,
  conditionalWrite,
  idempotentWrite,
  largeIntegers,
  manyAtOnce,
  writeAndRead,
} from './documents.ts';
import { graph, places, texts, timeSeries, vectors, wordsAndVectors } from './models.ts';
import { bindValues, timeTravel, groups, rowByRow, upsert } from './queries.ts';
import { errors, schema, uniqueValues } from './rules.ts';

const examples: Readonly<Record<string, (client: ThemisClient) => Promise<void>>> = {
  'write and read': writeAndRead,
  'many at once': manyAtOnce,
  'bulk import': bulkImport,
  'conditional write': conditionalWrite,
  'idempotent write': idempotentWrite,
  'large integers': largeIntegers,
  'bind values': bindValues,
  'row by row': rowByRow,
  groups,
  upsert,
  'time travel': timeTravel,
  graph,
  vectors,
  texts,
  'words and vectors': wordsAndVectors,
  'time series': timeSeries,
  places,
  transfer,
  'change feed': changeFeed,
  schema,
  'unique values': uniqueValues,
  errors,
};

/**
 * Runs all examples, or only the named ones: `node examples/dist/client-tour/main.js "time series"`.
 * They connect to THEMIS_URL (default http://127.0.0.1:8080), and each uses its own namespace.
 */
async function main(names: readonly string[]): Promise<void> {
  const client = new ThemisClient({ url: process.env['THEMIS_URL'] });
  try {
    for (const [name, example] of Object.entries(examples)) {
      if (names.length > 0 && !names.includes(name)) continue;
      console.log(`# ${name}`);
      await example(client.namespace(`example_${crypto.randomUUID()}`));
    }
  } finally {
    await client.close();
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await main(process.argv.slice(2));
