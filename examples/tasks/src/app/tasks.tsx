'use client';

import { eq } from 'drizzle-orm';
import { useEffect, useMemo, useState, type FormEvent } from 'react';
import { hasCode, writeFailureOf } from 'themisdb';
import { useLiveQuery } from 'themisdb/react';
import { authClient, failureOf } from '../auth-client';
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
  const [problem, setProblem] = useState<string>();
  // The user may also have logged out in another tab.
  const isLoggedOut = hasCode(list.error, 'UNAUTHENTICATED');
  useEffect(() => void (isLoggedOut && location.assign('/login')), [isLoggedOut]);

  async function write(what: string, statement: PromiseLike<unknown>, onFailure?: () => void) {
    setProblem(undefined);
    try {
      await statement;
    } catch (error) {
      const { reason, mayBeSaved } = writeFailureOf(error);
      setProblem(`${what} ${mayBeSaved ? 'may or may not have been' : 'was not'} saved: ${reason}`);
      onFailure?.();
    }
  }

  function add(event: FormEvent<HTMLFormElement>) {
    event.preventDefault();
    const input: HTMLInputElement = event.currentTarget.task;
    const title = input.value;
    const assigneeId: string = event.currentTarget.assignee.value;
    input.value = '';
    const assignee = assignees.rows?.find(({ id }) => id === assigneeId)?.name ?? '';
    // A negative id marks a task that is not saved yet.
    const preview = { id: -Math.random(), title, author: 'you', assignee, createdAt: new Date() };
    const insert = () => db.insert(tasks).values({ title, assigneeId });
    const saving = list.optimistic(insert, (rows) => [...rows, preview]);
    void write(`"${title}"`, saving, () => (input.value ||= title));
  }

  async function logOut() {
    const failure = await failureOf(authClient.signOut());
    if (failure !== undefined) return setProblem(`You are still logged in. ${failure}`);
    client.logOut();
    location.assign('/login');
  }

  return (
    <>
      <form onSubmit={add}>
        <input name="task" aria-label="Task" required />
        <select name="assignee" aria-label="Assignee">
          {assignees.rows?.map(({ id, name }, _, all) => (
            <option key={id} value={id}>
              {all.some((other) => other.name === name && other.id !== id)
                ? `${name} (${id.slice(0, 4)})`
                : name}
            </option>
          ))}
        </select>
        <button>Add</button>
      </form>
      <p role="alert">{list.error?.message ?? problem}</p>
      {list.status === 'reconnecting' && <p role="status">Reconnecting …</p>}
      {list.rows?.length === 0 && <p>Nothing to do.</p>}
      <ul>
        {list.rows?.map(({ id, title, author, assignee, createdAt }) => (
          <li key={id}>
            <b>{title}</b> from {author} for {assignee}, since{' '}
            {createdAt.toISOString().slice(0, 10)}{' '}
            <button
              disabled={id < 0}
              onClick={() => void write('The change', db.delete(tasks).where(eq(tasks.id, id)))}
            >
              Done
            </button>
          </li>
        ))}
      </ul>
      <button onClick={() => void logOut()}>Log out</button>
    </>
  );
}
