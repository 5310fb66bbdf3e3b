// An issue tracker. It is written for PostgreSQL, and has no code for ThemisDB.

import { arrayContains, count, desc, eq, sql } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/node-postgres';
import * as schema from './schema.js';

const { comments, issues, users } = schema;

export class Tracker {
  #db;

  constructor(url) {
    this.#db = drizzle(url, { schema });
  }

  /** Adds a user, or changes the name of the one with this address. */
  async signUp(email, name) {
    const [user] = await this.#db
      .insert(users)
      .values({ email, name })
      .onConflictDoUpdate({ target: users.email, set: { name } })
      .returning();
    return user;
  }

  async report(fields) {
    const [issue] = await this.#db.insert(issues).values(fields).returning();
    return issue;
  }

  /** Adds a comment and counts it, atomically. */
  comment(issueId, authorId, body) {
    return this.#db.transaction(async (tx) => {
      await tx
        .update(issues)
        .set({ commentCount: sql`${issues.commentCount} + 1` })
        .where(eq(issues.id, issueId));
      await tx.insert(comments).values({ issueId, authorId, body });
    });
  }

  /** Assigns the most urgent open issue to a user. Concurrent callers get different issues. */
  startNext(assigneeId) {
    return this.#db.transaction(async (tx) => {
      const [next] = await tx
        .select({ id: issues.id })
        .from(issues)
        .where(eq(issues.status, 'open'))
        .orderBy(desc(issues.priority), issues.id)
        .limit(1)
        .for('update', { skipLocked: true });
      if (next === undefined) return undefined;
      const [started] = await tx
        .update(issues)
        .set({ status: 'started', assigneeId })
        .where(eq(issues.id, next.id))
        .returning();
      return started;
    });
  }

  /** Returns an issue with its assignee and its comments. */
  issue(id) {
    const name = { columns: { name: true } };
    return this.#db.query.issues.findFirst({
      where: eq(issues.id, id),
      with: {
        assignee: name,
        comments: { columns: { body: true }, orderBy: comments.id, with: { author: name } },
      },
    });
  }

  /** Counts the issues with a label by priority, beginning with the most urgent. */
  summary(label) {
    return this.#db
      .select({ priority: issues.priority, count: count() })
      .from(issues)
      .where(arrayContains(issues.labels, [label]))
      .groupBy(issues.priority)
      .orderBy(desc(issues.priority));
  }

  async clear() {
    await this.#db.delete(issues);
    await this.#db.delete(users);
  }

  close() {
    return this.#db.$client.end();
  }
}
