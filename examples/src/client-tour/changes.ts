import type { ThemisClient } from '@themisdb/client';

// Transactions and the change feed.

interface Account {
  readonly euros: number;
}

export async function transfer(client: ThemisClient): Promise<void> {
  const accounts = await client.createCollection<Account>({ name: 'accounts' });
  await accounts.put('ada', { euros: 100 });
  await accounts.put('bob', { euros: 50 });
  await client.transaction(async (tx) => {
    // The callback is retried after a conflict.
    const [ada, bob] = await tx.collection<Account>('accounts').batchGet(['ada', 'bob']);
    await tx.patch('accounts/ada', { euros: ada!.euros - 30 });
    await tx.patch('accounts/bob', { euros: bob!.euros + 30 });
  });
  for (const each of await accounts.batchGet(['ada', 'bob'])) {
    console.log(`${each?._key} has ${each?.euros}`);
  }
}

export async function changeFeed(client: ThemisClient): Promise<void> {
  const users = await client.createCollection({ name: 'users' });
  await users.put('ada', { age: 36 });
  await users.patch('ada', { age: 37 });
  let token: string | undefined;
  for await (const change of client.changes({ collection: 'users' })) {
    console.log(change.operation);
    token = change.token;
    break; // otherwise the feed waits for more changes
  }
  // After a restart, resume after the last change that was handled.
  for await (const change of client.changes({ after: token, collection: 'users' })) {
    console.log(`${change.operation} to ${String(change.document?.['age'])}`);
    break;
  }
}
