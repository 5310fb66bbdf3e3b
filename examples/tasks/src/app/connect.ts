import { drizzle } from 'drizzle-orm/pg-proxy';
import { drizzleProxy, ThemisClient } from 'themisdb';
import { drizzleOptions } from '../db/queries';

async function renew() {
  const response = await fetch('/token', { method: 'POST' });
  return response.status === 401 ? null : await response.text();
}

export function connect(url: string, token: string) {
  const client = new ThemisClient({ url, auth: { token, renew } });
  return { client, db: drizzle(drizzleProxy(client), drizzleOptions) };
}
