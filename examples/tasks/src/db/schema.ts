import { sql } from 'drizzle-orm';
import { pgPolicy, pgRole, pgTable, serial, text, timestamp } from 'drizzle-orm/pg-core';
import { user } from './auth-schema';

export * from './auth-schema';

/** The role of everyone who has logged in. The second migration grants its privileges. */
export const member = pgRole('member');

/** The id of the user, from the token. */
const me = sql`(current_setting('request.jwt.claims', true)::jsonb ->> 'sub')`;

export const tasks = pgTable(
  'tasks',
  {
    id: serial().primaryKey(),
    title: text().notNull(),
    authorId: text()
      .notNull()
      .default(me)
      .references(() => user.id),
    assigneeId: text()
      .notNull()
      .references(() => user.id),
    createdAt: timestamp({ withTimezone: true }).notNull().defaultNow(),
  },
  () => [
    pgPolicy('involved', {
      to: member,
      using: sql`${me} IN (author_id, assignee_id)`,
      withCheck: sql`author_id = ${me}`,
    }),
  ],
);
