import pg from 'pg';

const pool = new pg.Pool({ connectionString: process.argv[2], max: 3 });
const show = async (client, query, values) => {
  const { command, rowCount, rows } = await client.query(query, values);
  console.log(command, rowCount, JSON.stringify(rows));
};
const showError = ({ code, table, constraint, column, detail }) =>
  console.log(code, table, constraint, column, detail);

await show(pool, 'INSERT INTO authors (name, born) VALUES ($1, $2) RETURNING id, name, active', [
  'Calvino',
  '1923-10-15',
]);
await show(
  pool,
  'INSERT INTO books (author, title, price, added, tags, details) VALUES ($1, $2, $3, $4, $5, $6) RETURNING *',
  [3, 'Palomar', 9.99, new Date(0), ['a', 'b c'], { nested: [1, null] }],
);
for (const id of [1, 2, 9])
  await show(pool, { name: 'by id', text: 'SELECT * FROM books WHERE id = $1', values: [id] });
await show(pool, 'SELECT name FROM authors WHERE id = ANY($1) ORDER BY name DESC', [[1, 3]]);
await show(pool, 'UPDATE books SET price = price + $1 WHERE $2 = ANY(tags) RETURNING price', [
  1,
  'novel',
]);

const client = await pool.connect();
await client.query('BEGIN');
await show(client, 'DELETE FROM authors WHERE id = $1', [1]);
await show(client, 'SELECT count(*) FROM books');
await client.query('ROLLBACK');
client.release();
await show(pool, 'SELECT count(*) FROM books');

await pool.query('INSERT INTO authors (name) VALUES ($1)', ['Austen']).catch(showError);
await pool.query('INSERT INTO authors (id, name) VALUES (1, $1)', ['Other']).catch(showError);
await pool.query("INSERT INTO books (author, title) VALUES (99, 'x')").catch(showError);
const counters = Array.from({ length: 20 }, () =>
  pool.query('UPDATE books SET pages = pages + 1 WHERE id = 1'),
);
await Promise.all(counters);
await show(pool, 'SELECT pages FROM books WHERE id = 1');
await pool.end();
