// The tables and statements of an issue tracker. They run unchanged on PostgreSQL, and with other placeholders on SQLite.

export const projects = 100;
const users = 500;
export const pageRows = 20;
export const batchRows = 1000;
export const longResultRows = 2000;

export type Query = (text: string, params?: readonly unknown[]) => Promise<readonly unknown[]>;

/** @param serial The type of a primary key that numbers its rows. */
export async function createTracker(query: Query, rows: number, serial = 'serial'): Promise<void> {
  const numbers = (count: number): string =>
    `WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ${count})`;
  for (const text of [
    'CREATE TABLE users (id int PRIMARY KEY, name text NOT NULL)',
    'CREATE TABLE projects (id int PRIMARY KEY, name text NOT NULL, changes int NOT NULL)',
    `CREATE TABLE issues (id ${serial} PRIMARY KEY, project_id int NOT NULL REFERENCES projects,
      author_id int NOT NULL REFERENCES users, title text NOT NULL, status text NOT NULL, created int NOT NULL)`,
    ...['project_id, created', 'author_id, status', 'status', 'created'].map(
      (columns, n) => `CREATE INDEX issues_${n} ON issues (${columns})`,
    ),
    `${numbers(users)} INSERT INTO users SELECT n, 'User ' || n FROM numbers`,
    `${numbers(projects)} INSERT INTO projects SELECT n, 'Project ' || n, 0 FROM numbers`,
    `${numbers(rows)} INSERT INTO issues (${insertedColumns})
      SELECT 1 + n % ${projects}, 1 + n * 7 % ${users}, 'Issue ' || n, 'open', n FROM numbers`,
    'ANALYZE',
  ])
    await query(text);
}

const insertedColumns = 'project_id, author_id, title, status, created';

function insertOf(rows: number): string {
  const row = (n: number): string => `(${[1, 2, 3, 4, 5].map((i) => `$${5 * n + i}`).join(', ')})`;
  const values = Array.from({ length: rows }, (_, n) => row(n)).join(', ');
  return `INSERT INTO issues (${insertedColumns}) VALUES ${values} RETURNING id`;
}

export const statements: Record<
  'read' | 'page' | 'insert' | 'batch' | 'countChange' | 'longResult',
  string
> = {
  read: 'SELECT * FROM issues WHERE id = $1',
  page: `SELECT i.id, i.title, p.name AS project, u.name AS author FROM issues i
    JOIN projects p ON p.id = i.project_id JOIN users u ON u.id = i.author_id
    WHERE i.project_id = $1 ORDER BY i.created DESC LIMIT ${pageRows}`,
  insert: insertOf(1),
  batch: insertOf(batchRows),
  countChange: 'UPDATE projects SET changes = changes + 1 WHERE id = $1',
  longResult: 'SELECT * FROM issues WHERE id BETWEEN $1 AND $2 ORDER BY id',
};

/** Spreads the numbers of requests evenly over the keys from 1 to `count`. */
export function keyFor(n: number, count: number): number {
  return 1 + ((n * 7919) % count);
}

export type NewIssue = readonly [
  project: number,
  author: number,
  title: string,
  status: string,
  created: number,
];

/** It is newer than all loaded issues, and than those with a lower number. */
export function newIssue(n: number, project: number = keyFor(n, projects)): NewIssue {
  return [project, keyFor(n, users), `New issue ${n}`, 'open', 1e8 + n];
}

export function mustHaveRows({ length }: readonly unknown[], count: number): void {
  if (length !== count) throw new Error(`a result has ${length} rows instead of ${count}`);
}
