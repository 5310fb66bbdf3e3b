import type { ThemisClient } from '@themisdb/client';

/** The collection that the user means, who may have written a table as SQL does: `shop.items`. */
export async function collectionNamed(client: ThemisClient, name: string): Promise<string> {
  if (!name.includes('.')) return name;
  const all = await client.collections();
  return all.find(({ sql }) => sql && `${sql.schema}.${sql.name}` === name)?.name ?? name;
}
