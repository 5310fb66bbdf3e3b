// A program with a database, which performs the tasks that `program.ts` sends it.
import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { drivers, type Place } from './drivers.ts';
import { inSql, withDrizzle } from './requests.ts';
import * as tracker from './tracker.ts';

export interface Setup extends Place {
  /** The number of issues that are loaded. */
  readonly rows: number;
  /** The folder in which Drizzle is installed, if the requests use it. */
  readonly drizzle?: string | undefined;
}

export type Task =
  | 'load'
  | 'read'
  | 'page'
  | 'occasional insert'
  | 'transaction'
  | 'batch'
  | 'long result'
  | 'loop'
  | 'subscribe to own pages'
  | 'subscribe to one page'
  | 'watched insert';

const { batchRows, keyFor, longResultRows, mustHaveRows, newIssue, pageRows, projects } = tracker;
const setup = JSON.parse(process.argv[2]!) as Setup;
const driver = await drivers[setup.system](setup);
const { query } = driver;
const requests =
  setup.drizzle === undefined ? inSql(driver) : await withDrizzle(driver, setup.drizzle);
let serial = 0;
let subscribers: { project: number; next(): Promise<unknown> }[] = [];
let subscriptions = new AbortController();

/** Without live queries, a program that knows which page has changed reads that page once. */
async function subscribe(projectOf: (n: number) => number): Promise<void> {
  subscriptions.abort();
  const { signal } = (subscriptions = new AbortController());
  setMaxListeners(projects, signal);
  const all = Array.from({ length: projects }, (_, n) => projectOf(n));
  subscribers = (driver.live ? all : [...new Set(all)]).map((project) => {
    const results = driver.live?.(tracker.statements.page, [project], { signal });
    return { project, next: async () => await (results?.next() ?? requests.page(project)) };
  });
  await Promise.all(subscribers.map(({ next }) => next()));
}

const insert = async (count: number): Promise<void> =>
  mustHaveRows(
    await requests.insert(Array.from({ length: count }, () => newIssue(serial++))),
    count,
  );

const tasks: Record<Task, (n: number) => Promise<unknown>> = {
  load: () =>
    tracker.createTracker(query, setup.rows, setup.system === 'SQLite' ? 'integer' : 'serial'),
  read: async (n) => mustHaveRows(await requests.read(keyFor(n, setup.rows)), 1),
  page: async (n) => mustHaveRows(await requests.page(keyFor(n, projects)), pageRows),
  'occasional insert': () => sleep(200).then(() => insert(1)),
  transaction: (n) => requests.transaction(newIssue(serial++), keyFor(n, setup.rows)),
  batch: () => insert(batchRows),
  async 'long result'(n) {
    const first = keyFor(n, setup.rows - longResultRows);
    const bounds = [first, first + longResultRows - 1];
    mustHaveRows(await query(tracker.statements.longResult, bounds), longResultRows);
  },
  loop: () =>
    query(
      `DO $$ BEGIN FOR n IN 1..${projects} LOOP UPDATE projects SET changes = changes + 1 WHERE id = n; END LOOP; END $$`,
    ),
  'subscribe to own pages': () => subscribe((n) => n + 1),
  'subscribe to one page': () => subscribe(() => 1),
  async 'watched insert'(n) {
    const { project } = subscribers[n % subscribers.length]!;
    const updates = subscribers.filter((each) => each.project === project);
    await requests.insert([newIssue(serial++, project)]);
    await Promise.all(updates.map(({ next }) => next()));
  },
};

let done = 0;
async function perform([task, count]: [Task, number]): Promise<void> {
  for (let n = 0; n < count; n++) await tasks[task](done++);
  process.send!('done');
}

process.on('message', (message: [Task, number]) => void perform(message));
process.on('disconnect', () => void driver.close());
process.send!('ready');
