import { sql } from 'drizzle-orm';
import { pgPolicy, pgRole, pgTable, serial, text } from 'drizzle-orm/pg-core';

export const member = pgRole('member');

export const tasks = pgTable(
  'tasks',
  {
    id: serial().primaryKey(),
    title: text().notNull(),
    author: text()
      .notNull()
      .default(sql`current_user`),
    assignee: text().notNull(),
  },
  () => [
    pgPolicy('involved', {
      to: member,
      using: sql`current_user IN (author, assignee)`,
      withCheck: sql`author = current_user`,
    }),
  ],
);
