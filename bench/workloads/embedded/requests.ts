// The requests of the issue tracker, written in SQL and with Drizzle.
import { loadFrom, type Driver } from './drivers.ts';
import { statements, pageRows, type NewIssue } from './tracker.ts';

type Rows = PromiseLike<readonly unknown[]>;

export interface Requests {
  read(id: number): Rows;
  page(project: number): Rows;
  insert(issues: readonly NewIssue[]): Rows;
  /** Inserts an issue, counts the change in its project, and reads another issue. */
  transaction(issue: NewIssue, id: number): Promise<void>;
}

export function inSql({ query, transaction }: Driver): Requests {
  return {
    read: (id) => query(statements.read, [id]),
    page: (project) => query(statements.page, [project]),
    insert: (issues) => query(statements[issues.length === 1 ? 'insert' : 'batch'], issues.flat()),
    transaction: (issue, id) =>
      transaction(async (inside) => {
        await inside(statements.insert, issue);
        await inside(statements.countChange, [issue[0]]);
        await inside(statements.read, [id]);
      }),
  };
}

type Method = 'select' | 'from' | 'innerJoin' | 'where' | 'orderBy' | 'limit';
type WriteMethod = 'insert' | 'values' | 'returning' | 'update' | 'set';
type Builder = { [Name in Method | WriteMethod]: (...args: unknown[]) => Builder } & Rows;
type Orm = Builder & { transaction(work: (tx: Builder) => Promise<void>): Promise<void> };
type Functions<Name extends string> = Record<Name, (...args: unknown[]) => unknown>;
type Table = <Columns>(name: string, columns: Columns) => Columns;

export async function withDrizzle(driver: Driver, libraries: string): Promise<Requests> {
  const load = (path: string): unknown => loadFrom(libraries, `drizzle-orm${path}`);
  const [adapter, client] = await driver.forDrizzle();
  const dialect = adapter === 'better-sqlite3' ? 'sqlite' : 'pg';
  const { eq, desc, sql } = load('') as Functions<'eq' | 'desc' | 'sql'>;
  const core = load(`/${dialect}-core`) as Functions<'integer' | 'text'> &
    Record<`${typeof dialect}Table`, Table>;
  const { integer, text, [`${dialect}Table` as const]: table } = core;
  const users = table('users', { id: integer(), name: text() });
  const projects = table('projects', { id: integer(), name: text(), changes: integer() });
  const issues = table('issues', {
    id: integer(),
    project_id: integer(),
    author_id: integer(),
    title: text(),
    status: text(),
    created: integer(),
  });
  const db = (load(`/${adapter}`) as Functions<'drizzle'>).drizzle(client) as Orm;

  const read = (from: Builder, id: number): Rows =>
    from.select().from(issues).where(eq(issues.id, id));
  const insert = (into: Builder, added: readonly NewIssue[]): Rows =>
    into
      .insert(issues)
      .values(
        added.map(([project_id, author_id, title, status, created]) => ({
          project_id,
          author_id,
          title,
          status,
          created,
        })),
      )
      .returning({ id: issues.id });
  // Drizzle's own transactions on better-sqlite3 take no asynchronous function.
  const transaction: Orm['transaction'] = (work) =>
    dialect === 'sqlite' ? driver.transaction(() => work(db)) : db.transaction(work);
  return {
    read: (id) => read(db, id),
    page: (project) =>
      db
        .select({ id: issues.id, title: issues.title, project: projects.name, author: users.name })
        .from(issues)
        .innerJoin(projects, eq(projects.id, issues.project_id))
        .innerJoin(users, eq(users.id, issues.author_id))
        .where(eq(issues.project_id, project))
        .orderBy(desc(issues.created))
        .limit(pageRows),
    insert: (added) => insert(db, added),
    transaction: (issue, id) =>
      transaction(async (tx) => {
        await insert(tx, [issue]);
        await tx
          .update(projects)
          .set({ changes: sql`changes + 1` })
          .where(eq(projects.id, issue[0]));
        await read(tx, id);
      }),
  };
}
