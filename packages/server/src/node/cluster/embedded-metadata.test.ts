import { silentLog } from '@themisdb/base';
import { EmbeddedMetadata, Leadership } from '@themisdb/cluster';
import { runMetadataContract } from '@themisdb/metadata/testing';
import { openData } from '../storage/open.ts';

runMetadataContract('embedded', async () => {
  const data = await openData('', { engine: 'memory', log: silentLog });
  const store = new EmbeddedMetadata(Leadership.of(data.replica, data.env));
  return Object.assign(store, { close: () => data.close() });
});
