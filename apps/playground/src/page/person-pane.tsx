import { useWords } from '@themisdb/admin/parts';
import { useEffect, useState, type FormEvent, type ReactElement } from 'react';
import type { EngineClient } from '../engine/engine-client.ts';
import type { Failure, LiveUpdate } from '../engine/messages.ts';
import { FailureText } from './outcome-view.tsx';
import { addTask, liveQuery, personOf, removeTask, taskRowOf } from './tasks.ts';
import { texts } from './texts.ts';

interface PersonPaneProps {
  readonly name: string;
  /** Undefined until the tables exist. */
  readonly engine: EngineClient | undefined;
}

/** The live list of one person, and a form that writes with that person's rights. */
export function PersonPane({ name, engine }: PersonPaneProps): ReactElement {
  const text = useWords(texts);
  const [update, setUpdate] = useState<LiveUpdate>();
  const [refusal, setRefusal] = useState<Failure>();
  useEffect(() => engine?.live(liveQuery, personOf(name), setUpdate), [engine, name]);

  const rows = update !== undefined && 'rows' in update ? update.rows.map(taskRowOf) : [];
  const failure = update !== undefined && 'failure' in update ? update.failure : refusal;
  const write = async (statement: string, ...params: string[]): Promise<void> => {
    const script = { language: 'sql', text: statement, params, person: personOf(name) } as const;
    setRefusal((await engine?.run(script))?.failure);
  };
  const add = (event: FormEvent<HTMLFormElement>): void => {
    event.preventDefault();
    const { project, task } = event.currentTarget as unknown as Record<string, HTMLInputElement>;
    void write(addTask, project!.value, task!.value);
    task!.value = '';
  };

  return (
    <section className="pane person" aria-label={text.sees(name)}>
      <div className="ph">
        <h2>{text.sees(name)}</h2>
      </div>
      <ul className="plain" aria-live="polite">
        {rows
          .filter(({ id }) => id !== null)
          .map(({ id, project, title, author }) => (
            <li key={id}>
              <span className="tag">{project}</span>
              <span className="grow wrapped">
                <b>{title}</b>{' '}
                <span className="dim">
                  {text.by} {author}
                </span>
              </span>
              <button
                className="btn sm ic quiet"
                aria-label={text.remove(title!)}
                onClick={() => void write(removeTask, id!)}
              >
                ×
              </button>
            </li>
          ))}
      </ul>
      {failure !== undefined && <FailureText failure={failure} />}
      <form onSubmit={add}>
        <select name="project" aria-label={text.project} required>
          {[...new Set(rows.map(({ project }) => project))].map((project) => (
            <option key={project}>{project}</option>
          ))}
        </select>
        <input name="task" aria-label={text.newTask} placeholder={text.newTask} required />
        <button className="btn">{text.add}</button>
      </form>
    </section>
  );
}
