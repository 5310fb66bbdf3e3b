'use client';

import { eq } from 'drizzle-orm';
import { useMemo, useState, type FormEvent } from 'react';
import { useLiveQuery } from 'themisdb/react';
import { authClient } from '../auth-client';
import { people, taskList } from '../db/queries';
import { tasks } from '../db/schema';
import { connect } from './connect';

interface Props {
  url: string;
  token: string;
  /** The rows that the server has rendered. */
  initial: {
    tasks: Awaited<ReturnType<typeof taskList>>;
    people: Awaited<ReturnType<typeof people>>;
  };
}

export function Tasks({ url, token, initial }: Props) {
  const { client, db } = useMemo(() => connect(url, token), [url, token]);
  const list = useLiveQuery(client, taskList(db), { initialRows: initial.tasks });
  const assignees = useLiveQuery(client, people(db), { initialRows: initial.people });
  const [refusal, setRefusal] = useState<Error>();
  const write = (statement: Promise<unknown>) =>
    statement.then(() => setRefusal(undefined), setRefusal);

  function add(event: FormEvent<HTMLFormElement>) {
    event.preventDefault();
    const form = new FormData(event.currentTarget);
    event.currentTarget.reset();
    const title = form.get('title') as string;
    const assigneeId = form.get('assignee') as string;
    const assignee = assignees.rows?.find(({ id }) => id === assigneeId)?.name ?? '';
    // A negative id marks a task that is not saved yet.
    const preview = { id: -Math.random(), title, author: 'you', assignee, createdAt: new Date() };
    const insert = () => db.insert(tasks).values({ title, assigneeId });
    void write(list.optimistic(insert, (rows) => [...rows, preview]));
  }

  async function logOut() {
    await authClient.signOut();
    location.assign('/login');
  }

  return (
    <>
      <form onSubmit={add}>
        <input name="title" aria-label="Task" required />
        <select name="assignee" aria-label="Assignee">
          {assignees.rows?.map(({ id, name }) => (
            <option key={id} value={id}>
              {name}
            </option>
          ))}
        </select>
        <button>Add</button>
      </form>
      <p role="alert">{(list.error ?? refusal)?.message}</p>
      {list.status === 'reconnecting' && <p role="status">Reconnecting …</p>}
      {list.rows?.length === 0 && <p>Nothing to do.</p>}
      <ul>
        {list.rows?.map(({ id, title, author, assignee, createdAt }) => (
          <li key={id}>
            <b>{title}</b> from {author} for {assignee}, since{' '}
            {createdAt.toISOString().slice(0, 10)}{' '}
            <button
              disabled={id < 0}
              onClick={() => void write(db.delete(tasks).where(eq(tasks.id, id)))}
            >
              Done
            </button>
          </li>
        ))}
      </ul>
      <form action={logOut}>
        <button>Log out</button>
      </form>
    </>
  );
}
