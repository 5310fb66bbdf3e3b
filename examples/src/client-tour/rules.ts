import { isThemisError, type ThemisClient } from '@themisdb/client';

// Schema validation, unique constraints and error handling.

export async function schema(client: ThemisClient): Promise<void> {
  const rule = { type: 'object', required: ['name'] };
  const people = await client.createCollection({
    name: 'people',
    schema: { rule, level: 'strict' },
  });
  try {
    await people.put('ada', { born: 1815 });
  } catch (error) {
    if (isThemisError(error)) console.log(error.code);
  }
}

export async function uniqueValues(client: ThemisClient): Promise<void> {
  const users = await client.createCollection({ name: 'users' });
  await users.createIndex({ fields: ['email'], unique: true });
  await users.put('ada', { email: 'ada@example.org' });
  try {
    await users.put('eve', { email: 'ada@example.org' });
  } catch (error) {
    if (isThemisError(error)) console.log(error.code);
  }
}

export async function errors(client: ThemisClient): Promise<void> {
  try {
    await client.query('FOR u IN users\nRETURN u.').all();
  } catch (error) {
    if (isThemisError(error)) console.log(`${error.code} in line ${error.position?.line}`);
  }
}
