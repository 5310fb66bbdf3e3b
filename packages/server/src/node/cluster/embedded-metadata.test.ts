import { silentLog } from '@themisdb/base';
import { runMetadataContract } from '@themisdb/metadata/testing';
import { embedded, openData } from '../storage/open.ts';
import { EmbeddedMetadata } from './embedded-metadata.ts';

runMetadataContract('embedded', async () => {
  const database = embedded(await openData('', { engine: 'memory', shards: 3, log: silentLog }));
  return Object.assign(new EmbeddedMetadata(database), { close: () => database.close() });
});
