import type { ThemisClient } from '@themisdb/client';
import { isName, parseTableName } from '@themisdb/protocol';

/** The collection that the user means, who may have written a table as SQL does: `shop.items`. */
export async function collectionNamed(client: ThemisClient, shown: string): Promise<string> {
  if (isName(shown)) return shown;
  const { schema, name } = parseTableName(shown);
  const all = await client.collections();
  return all.find(({ sql }) => sql?.schema === schema && sql.name === name)?.name ?? shown;
}
