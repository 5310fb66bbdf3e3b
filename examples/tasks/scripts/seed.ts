import { auth } from '../src/auth';
import { db } from '../src/db';
import { asUser } from '../src/db/users';
import { tasks } from '../src/db/schema';

const password = 'correct horse';

async function signUp(name: string): Promise<string> {
  const email = `${name}@example.com`;
  const { user } = await auth.api.signUpEmail({ body: { name, email, password } });
  console.log(`${email} has the password "${password}".`);
  return user.id;
}

const ada = await signUp('ada');
const bob = await signUp('bob');
await asUser(ada, (tx) =>
  tx.insert(tasks).values([
    { title: 'Buy a present', assigneeId: ada },
    { title: 'Book a table', assigneeId: bob },
  ]),
);
await db.$client.end();
