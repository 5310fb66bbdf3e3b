import postgres from 'postgres';

const sql = postgres(process.argv[2], { max: 3, onnotice() {} });
const show = (rows) => console.log(rows.command, rows.count, JSON.stringify(rows));

await sql`CREATE TYPE format AS ENUM ('paper', 'audio')`;
await sql`ALTER TABLE books ADD format format`;
const authors = [
  { name: 'Calvino', born: '1923-10-15' },
  { name: 'Duras', born: null },
];
show(await sql`INSERT INTO authors ${sql(authors)} RETURNING *`);
show(
  await sql`INSERT INTO books (author, title, price, added, tags, details, format)
    VALUES (${3}, ${'Palomar'}, ${9.99}, ${new Date(0)}, ${['a', 'b c']}, ${sql.json({ nested: [1, null] })}, ${'audio'}) RETURNING *`,
);
for (const ids of [[1, 3], [2]])
  show(await sql`SELECT title, tags FROM books WHERE id = ANY(${ids}) ORDER BY id`);
show(
  await sql`UPDATE books SET ${sql({ pages: 10, title: 'Other' })} WHERE id IN ${sql([2, 9])} RETURNING pages`,
);

await sql
  .begin(async (transaction) => {
    await transaction`DELETE FROM books WHERE id = 1`;
    await transaction
      .savepoint((inner) => inner`INSERT INTO authors (name) VALUES ('Austen')`)
      .catch(({ code, constraint_name }) => console.log(code, constraint_name));
    show(await transaction`SELECT count(*) FROM books`);
    throw new Error('rolled back');
  })
  .catch(({ message }) => console.log(message));
for await (const rows of sql`SELECT title FROM books ORDER BY id`.cursor(2))
  console.log(JSON.stringify(rows));
await sql.end();
