import { headers } from 'next/headers';
import { redirect } from 'next/navigation';
import { auth } from '../auth';
import { databaseUrl } from '../db';
import { people, taskList } from '../db/queries';
import { tokenFor } from '../db/token';
import { asUser } from '../db/users';
import { Tasks } from './tasks';

export default async function Page() {
  const session = await auth.api.getSession({ headers: await headers() });
  if (session === null) redirect('/login');
  const initial = await asUser(session.user.id, async (tx) => ({
    tasks: await taskList(tx),
    people: await people(tx),
  }));
  return (
    <main>
      <h1>Tasks of {session.user.name}</h1>
      <Tasks url={databaseUrl} token={await tokenFor(session.user.id)} initial={initial} />
    </main>
  );
}
