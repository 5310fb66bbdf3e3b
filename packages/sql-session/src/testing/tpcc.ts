// A small TPC-C: its five transactions with the statements of go-tpc, and its consistency conditions. The columns
// that no condition uses are left out.

import type { Prng } from '@themisdb/base';

/** Runs a prepared statement. All results here are numbers. */
export type TpccQuery = (text: string, ...values: number[]) => Promise<number[][]>;

const warehouses = 2;
const districts = 2;
const customers = 20;
const items = 50;

export const tpccSchema: string = `
  CREATE TABLE warehouse (w int PRIMARY KEY, ytd numeric(12, 2) DEFAULT 0);
  CREATE TABLE district (w int, d int, ytd numeric(12, 2) DEFAULT 0, next_o int DEFAULT 1, PRIMARY KEY (w, d));
  CREATE TABLE customer (w int, d int, c int, name int, balance numeric(12, 2) DEFAULT 0, ytd numeric(12, 2) DEFAULT 0, PRIMARY KEY (w, d, c));
  CREATE INDEX ON customer (w, d, name, c);
  CREATE TABLE history (w int, d int, c int, paid_w int, amount numeric(6, 2));
  CREATE TABLE orders (w int, d int, o int, c int, lines int, carrier int, PRIMARY KEY (w, d, o));
  CREATE INDEX ON orders (w, d, c, o);
  CREATE TABLE new_order (w int, d int, o int, PRIMARY KEY (w, d, o));
  CREATE TABLE order_line (w int, d int, o int, n int, i int, amount numeric(6, 2), delivered timestamp, PRIMARY KEY (w, d, o, n));
  CREATE TABLE stock (w int, i int, sold int DEFAULT 0, PRIMARY KEY (w, i));
  INSERT INTO warehouse SELECT generate_series(1, ${warehouses});
  INSERT INTO district SELECT w, generate_series(1, ${districts}) FROM warehouse;
  INSERT INTO customer SELECT w, d, c, c / 3 FROM district, generate_series(1, ${customers}) c;
  INSERT INTO stock SELECT w, generate_series(1, ${items}) FROM warehouse`;

interface Terminal {
  readonly query: TpccQuery;
  readonly prng: Prng;
  readonly w: number;
  readonly d: number;
  readonly c: number;
}

const ofDistrict = 'WHERE w = $1 AND d = $2';
const amountOf = (prng: Prng): number => prng.between(1, 10 ** prng.between(1, 5)) / 100;

async function newOrder({ query, prng, w, d, c }: Terminal): Promise<void> {
  const o = (await query(`SELECT next_o FROM district ${ofDistrict} FOR UPDATE`, w, d))[0]![0]!;
  await query(`UPDATE district SET next_o = $3 + 1 ${ofDistrict}`, w, d, o);
  const stock = await query(
    'SELECT w, i, sold FROM stock WHERE (w, i) IN (($1, $2), ($3, $4), ($5, $6)) FOR UPDATE',
    ...[w, w, prng.between(1, warehouses)].flatMap((from) => [from, prng.between(1, items)]),
  );
  await query('INSERT INTO orders VALUES ($1, $2, $3, $4, $5)', w, d, o, c, stock.length);
  await query('INSERT INTO new_order VALUES ($1, $2, $3)', w, d, o);
  for (const [n, row] of stock.entries()) {
    await query('UPDATE stock SET sold = $3 + 1 WHERE w = $1 AND i = $2', ...row);
    const line = [w, d, o, n, row[1]!, amountOf(prng)];
    await query('INSERT INTO order_line VALUES ($1, $2, $3, $4, $5, $6)', ...line);
  }
}

async function payment({ query, prng, w, d, c }: Terminal): Promise<void> {
  const amount = amountOf(prng);
  const paidAt = prng.chance(0.15) ? prng.between(1, warehouses) : w;
  await query(`UPDATE district SET ytd = ytd + $3 ${ofDistrict}`, paidAt, d, amount);
  await query('UPDATE warehouse SET ytd = ytd + $2 WHERE w = $1', paidAt, amount);
  await query('SELECT ytd FROM warehouse WHERE w = $1', paidAt);
  await query(`SELECT c FROM customer ${ofDistrict} AND name = $3 / 3 ORDER BY c`, w, d, c);
  await query(`SELECT balance FROM customer ${ofDistrict} AND c = $3 FOR UPDATE`, w, d, c);
  const pay = `UPDATE customer SET balance = balance - $4, ytd = ytd + $4 ${ofDistrict} AND c = $3`;
  await query(pay, w, d, c, amount);
  await query('INSERT INTO history VALUES ($1, $2, $3, $4, $5)', w, d, c, paidAt, amount);
}

async function delivery({ query, w }: Terminal): Promise<void> {
  for (let d = 1; d <= districts; d++) {
    const oldest = `SELECT w, d, o FROM new_order ${ofDistrict} ORDER BY o LIMIT 1 FOR UPDATE`;
    const [order] = await query(oldest, w, d);
    if (order === undefined) continue;
    const ofOrder = `${ofDistrict} AND o = $3`;
    await query(`DELETE FROM new_order ${ofOrder}`, ...order);
    const [customer] = await query(
      `UPDATE orders SET carrier = 1 ${ofOrder} RETURNING w, d, c`,
      ...order,
    );
    await query(`UPDATE order_line SET delivered = now() ${ofOrder}`, ...order);
    const [total] = await query(`SELECT sum(amount) FROM order_line ${ofOrder}`, ...order);
    const charge = `UPDATE customer SET balance = balance + $4 ${ofDistrict} AND c = $3`;
    await query(charge, ...customer!, ...total!);
  }
}

async function orderStatus({ query, w, d, c }: Terminal): Promise<void> {
  const latest = `SELECT w, d, o FROM orders ${ofDistrict} AND c = $3 ORDER BY o DESC LIMIT 1`;
  for (const order of await query(latest, w, d, c))
    await query(`SELECT i, amount FROM order_line ${ofDistrict} AND o = $3`, ...order);
}

async function stockLevel({ query, w, d }: Terminal): Promise<void> {
  const [district] = await query(`SELECT w, d, next_o FROM district ${ofDistrict}`, w, d);
  await query(
    `SELECT count(DISTINCT i) FROM order_line JOIN stock USING (w, i) ${ofDistrict} AND o >= $3 - 20 AND sold > 2`,
    ...district!,
  );
}

/** Deliveries are more frequent than in the standard, so that short runs have concurrent ones. */
const mix = [
  [newOrder, 10],
  [payment, 9],
  [delivery, 4],
  [orderStatus, 1],
  [stockLevel, 1],
] as const;
const deck = mix.flatMap(([body, count]) => Array.from({ length: count }, () => body));

/** Runs a random transaction, and returns whether it has committed a new order. */
export async function runTpcc(query: TpccQuery, prng: Prng): Promise<boolean> {
  const body = prng.pick(deck);
  await query('BEGIN');
  await body({
    query,
    prng,
    w: prng.between(1, warehouses),
    d: prng.between(1, districts),
    c: prng.between(1, customers),
  });
  const isCommitted = !prng.chance(0.02);
  await query(isCommitted ? 'COMMIT' : 'ROLLBACK');
  return isCommitted && body === newOrder;
}

const sameDistrict = 'WHERE (w, d) = (t.w, t.d)';
const sameOrder = `${sameDistrict} AND o = t.o`;
const deliveredAmount = `(SELECT coalesce(sum(amount), 0) FROM order_line JOIN orders USING (w, d, o)
  ${sameDistrict} AND c = t.c AND delivered IS NOT NULL)`;

/**
 * The conditions of clause 3.3.2, each for every row `t` of a table. The eleventh holds only before the first delivery, and
 * is replaced by one on the stock.
 */
const conditions = [
  ['warehouse', 'ytd = (SELECT sum(ytd) FROM district WHERE w = t.w)'],
  [
    'district',
    `next_o - 1 = (SELECT coalesce(max(o), 0) FROM orders ${sameDistrict})
    AND next_o = (SELECT coalesce(max(o) + 1, next_o) FROM new_order ${sameDistrict})`,
  ],
  [
    'district',
    `(SELECT coalesce(max(o) - min(o) + 1, 0) = count(*) FROM new_order ${sameDistrict})`,
  ],
  [
    'district',
    `(SELECT coalesce(sum(lines), 0) FROM orders ${sameDistrict}) = (SELECT count(*) FROM order_line ${sameDistrict})`,
  ],
  ['orders', `(carrier IS NULL) = EXISTS (SELECT FROM new_order ${sameOrder})`],
  ['orders', `lines = (SELECT count(*) FROM order_line ${sameOrder})`],
  ['order_line', `(delivered IS NULL) = (SELECT carrier IS NULL FROM orders ${sameOrder})`],
  ['warehouse', 'ytd = (SELECT coalesce(sum(amount), 0) FROM history WHERE paid_w = t.w)'],
  [
    'district',
    'ytd = (SELECT coalesce(sum(amount), 0) FROM history WHERE (paid_w, d) = (t.w, t.d))',
  ],
  [
    'customer',
    `balance = ${deliveredAmount} - (SELECT coalesce(sum(amount), 0) FROM history ${sameDistrict} AND c = t.c)`,
  ],
  ['(SELECT sum(sold) AS sold FROM stock)', 'sold = (SELECT count(*) FROM order_line)'],
  ['customer', `balance + ytd = ${deliveredAmount}`],
] as const;

/** Returns the numbers of the consistency conditions that do not hold. */
export async function tpccViolations(query: TpccQuery): Promise<number[]> {
  const violated = [];
  for (const [i, [table, condition]] of conditions.entries())
    if ((await query(`SELECT 1 FROM ${table} t WHERE (${condition}) IS NOT TRUE`)).length > 0)
      violated.push(i + 1);
  return violated;
}
