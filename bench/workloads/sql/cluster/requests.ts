// The requests of `cluster-sql`, as applications send them through node-postgres.
import { readFileSync } from 'node:fs';
import type pg from 'pg';
import { benchPath } from '../../../harness/paths.ts';
import { psql, run } from '../../../harness/programs.ts';
import type { Sent } from '../applications/statements.ts';
import { pathOf } from '../transactions.ts';

export interface Request {
  readonly name: string;
  readonly isWrite: boolean;
  /** @param client The number of the connection. Each has a warehouse of its own. */
  send(connection: pg.Client, client: number, n: number): Promise<unknown>;
}

export async function createTables(url: string, warehouses: number): Promise<void> {
  for (const path of [pathOf('orm-schema.sql'), benchPath('workloads/sql/cluster/schema.sql')])
    await run('psql', '-Xv', 'ON_ERROR_STOP=1', '-v', `warehouses=${warehouses}`, '-f', path, url);
}

/** Divides the tables of TPC-C by warehouse. The items stay whole. */
export async function addShardKeys(url: string): Promise<void> {
  const tables = ['district', 'customer', 'history', 'orders', 'new_order', 'order_line', 'stock'];
  await psql(
    url,
    'ALTER TABLE warehouse SET (shard_key = id)',
    ...tables.map((table) => `ALTER TABLE ${table} SET (shard_key = warehouse)`),
    'ANALYZE',
  );
}

/** Returns a number from 1 to `count`. */
const pick = (client: number, n: number, count: number): number =>
  1 + ((client * 7919 + n * 104_729) % count);

const statementNames = new Map<string, string>();

async function prepared(
  connection: pg.Client,
  text: string,
  ...values: unknown[]
): Promise<Record<string, unknown>[]> {
  if (!statementNames.has(text)) statementNames.set(text, `s${statementNames.size}`);
  const name = statementNames.get(text)!;
  return (await connection.query<Record<string, unknown>>({ name, text, values })).rows;
}

export const lookup: Request = {
  name: 'lookup',
  isWrite: false,
  send: (connection, client, n) =>
    prepared(connection, 'SELECT name FROM app_user WHERE id = $1', pick(client, n, 10_000)),
};

export const joinPage: Request = {
  name: 'page with joins',
  isWrite: false,
  send: (connection, client, n) =>
    connection.query(
      `SELECT u.name, o.id, o.total, i.name FROM app_user u JOIN app_order o ON o.user_id = u.id
       LEFT JOIN item i ON i.id = o.total::int WHERE u.email = $1 ORDER BY o.id DESC LIMIT 5`,
      [`user${pick(client, n, 10_000)}@example.org`],
    ),
};

/** Sends the recorded statements of an application in turn. */
export function pagesOf(statements: readonly Sent[]): Request {
  return {
    name: 'pages',
    isWrite: false,
    send: (connection, client, n) => {
      const { text, values } = statements[pick(client, n, statements.length) - 1]!;
      return connection.query({ text, values, rowMode: 'array' });
    },
  };
}

const ormStatements = readFileSync(pathOf('orm.sql'), 'utf8').match(/^[A-Z].*/gm)!;

export const ormRequest: Request = {
  name: 'ORM request',
  isWrite: true,
  async send(connection, client, n) {
    const values = { user: pick(client, n, 10_000), total: pick(client, n, 500), day: 10 };
    for (const text of ormStatements)
      await connection.query(
        text.replaceAll(/:(user|total|day)/g, (_, name: keyof typeof values) => `${values[name]}`),
      );
  },
};

type Sql = (text: string, ...values: unknown[]) => Promise<Record<string, unknown>[]>;

interface Customer {
  readonly warehouse: number;
  readonly district: number;
  readonly id: number;
}

function transaction(
  name: string,
  body: (sql: Sql, customer: Customer, n: number) => Promise<unknown>,
): Request {
  return {
    name,
    isWrite: true,
    async send(connection, client, n) {
      const customer = { warehouse: 1 + client, district: 1 + (n % 10), id: 1 + (n % 30) };
      await connection.query('BEGIN');
      await body((text, ...values) => prepared(connection, text, ...values), customer, n);
      await connection.query('COMMIT');
    },
  };
}

const ofCustomer = 'warehouse = $1 AND district = $2 AND id = $3';

/** The statements are in the order of go-tpc, as are those of `newOrder`. */
const payment = transaction('payment', async (sql, { warehouse, district, id }) => {
  const key = [warehouse, district, id];
  await sql(
    'UPDATE district SET ytd = ytd + 5 WHERE warehouse = $1 AND id = $2',
    warehouse,
    district,
  );
  await sql('SELECT name FROM district WHERE warehouse = $1 AND id = $2', warehouse, district);
  await sql('UPDATE warehouse SET ytd = ytd + 5 WHERE id = $1', warehouse);
  await sql('SELECT name FROM warehouse WHERE id = $1', warehouse);
  await sql(`SELECT name, balance FROM customer WHERE ${ofCustomer} FOR UPDATE`, ...key);
  await sql(`UPDATE customer SET balance = balance - 5 WHERE ${ofCustomer}`, ...key);
  await sql('INSERT INTO history VALUES ($1, $2, $3, now(), 5)', ...key);
});

const lines = Array.from({ length: 10 }, (_, line) => line);
const listOf = (each: (line: number) => string): string => lines.map(each).join(', ');

const newOrder = transaction('new order', async (sql, { warehouse, district, id }, n) => {
  const place = [warehouse, district];
  const items = lines.map((line) => 100 * line + pick(warehouse, n, 100));
  await sql(
    `SELECT discount, c.name, tax FROM customer c, warehouse w
     WHERE w.id = $1 AND c.warehouse = w.id AND district = $2 AND c.id = $3`,
    ...place,
    id,
  );
  const ofDistrict = 'WHERE warehouse = $1 AND id = $2';
  const [row] = await sql(
    `SELECT next_order, tax FROM district ${ofDistrict} FOR UPDATE`,
    ...place,
  );
  const order = [...place, row!['next_order']];
  await sql(`UPDATE district SET next_order = $3 + 1 ${ofDistrict}`, ...order);
  await sql('INSERT INTO orders VALUES ($1, $2, $3, $4, now())', ...order, id);
  await sql('INSERT INTO new_order VALUES ($1, $2, $3)', ...order);
  await sql(`SELECT price, name FROM item WHERE id IN (${listOf((i) => `$${i + 1}`)})`, ...items);
  await sql(
    `SELECT item, quantity FROM stock WHERE (warehouse, item) IN (${listOf((i) => `($1, $${i + 2})`)}) FOR UPDATE`,
    warehouse,
    ...items,
  );
  for (const item of items)
    await sql(
      'UPDATE stock SET quantity = $3, orders = orders + 1 WHERE warehouse = $1 AND item = $2',
      warehouse,
      item,
      10 + (n % 90),
    );
  await sql(
    `INSERT INTO order_line VALUES ${listOf((i) => `($1, $2, $3, ${i + 1}, $${i + 4}, 5)`)}`,
    ...order,
    ...items,
  );
});

const tenUpdates: Request = {
  name: 'function with ten updates',
  isWrite: true,
  send: (connection, client, n) =>
    prepared(connection, 'SELECT restock($1, $2)', 1 + client, pick(client, n, 990)),
};

export const warehouseTransactions: readonly Request[] = [payment, newOrder, tenUpdates];

export const transactions: readonly Request[] = [ormRequest, ...warehouseTransactions];
