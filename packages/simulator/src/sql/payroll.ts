import type { Outcome, SqlClient, SqlWorkload } from './client.ts';
import { largeRows } from './loads.ts';

/** Ways for stored code to add one to every balance. Each writes enough rows to be staged. */
const payments = [
  `UPDATE balances SET amount = -amount - 1;
    IF (SELECT max(amount) FROM balances) < 0 THEN UPDATE balances SET amount = -amount; END IF`,
  `FOR i IN 1..${largeRows} LOOP PERFORM credit(i); END LOOP`,
  'PERFORM credit(id) FROM balances ORDER BY id',
  `BEGIN UPDATE balances SET amount = amount + 1000; RAISE 'undone'; EXCEPTION WHEN raise_exception THEN NULL; END;
    UPDATE balances SET amount = amount + 1`,
];

const schema = `CREATE TABLE balances (id int PRIMARY KEY, amount int DEFAULT 0, n int);
  CREATE TABLE receipts (id int PRIMARY KEY, account int, method int, n int);
  INSERT INTO balances SELECT generate_series(1, ${largeRows});
  CREATE OR REPLACE FUNCTION credit(account int) RETURNS void LANGUAGE sql
    AS 'UPDATE balances SET amount = amount + 1 WHERE id = account';
  CREATE OR REPLACE FUNCTION pay(method int) RETURNS int LANGUAGE plpgsql AS $$
  BEGIN
    CASE method ${payments.map((text, i) => `WHEN ${i} THEN ${text};`).join('\n')} END CASE;
    RETURN NULL;
  END $$;
  CREATE OR REPLACE FUNCTION pay_receipt() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pay(NEW.method); RETURN NEW; END';
  CREATE TRIGGER early BEFORE INSERT ON receipts FOR EACH ROW WHEN (NEW.method >= 0 AND NEW.id % 2 = 0) EXECUTE FUNCTION pay_receipt();
  CREATE TRIGGER late AFTER INSERT ON receipts FOR EACH ROW WHEN (NEW.method >= 0 AND NEW.id % 2 = 1) EXECUTE FUNCTION pay_receipt()`;

/**
 * Functions and triggers stage a payment to all accounts, while other sessions pay into single ones. Every payment leaves
 * a receipt, so each balance equals the number of its receipts in every snapshot.
 */
export class Payroll implements SqlWorkload {
  readonly tables: readonly string[] = ['balances', 'receipts'];
  readonly schema: string = schema;
  readonly #receipts = new Map<number, Outcome>();

  async operate(client: SqlClient): Promise<void> {
    const { prng, cluster } = client;
    if (prng.chance(0.25)) return this.check(client);
    const id = this.#receipts.size + 1;
    const paysAll = prng.chance(0.3);
    const pay = (): Promise<unknown> =>
      paysAll
        ? client.sql(
            `INSERT INTO receipts (id, method) VALUES ($1, ${prng.pick(['$2', 'pay($2)'])})`,
            id,
            prng.below(payments.length),
          )
        : client.sql(
            'WITH r AS (INSERT INTO receipts (id, account) VALUES ($1, $2)) UPDATE balances SET amount = amount + 1 WHERE id = $2',
            id,
            prng.between(1, largeRows),
          );
    this.#receipts.set(id, 'unknown');
    const outcome = await (prng.chance(0.5)
      ? client.outcomeOf(pay)
      : client.transaction(prng.pick(['READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE']), pay));
    this.#receipts.set(id, outcome);
    if (paysAll) cluster.marks.hit(`SQL: a staged payment ended as ${outcome}`);
  }

  async check(client: SqlClient): Promise<void> {
    const { violations } = client.cluster;
    const ended = [...this.#receipts].filter(([, outcome]) => outcome !== 'unknown');
    const { rows: wrong } = await client.sql(
      `SELECT i, count(r.id) FROM generate_series(1, ${largeRows}) i LEFT JOIN receipts r ON coalesce(account, i) = i GROUP BY i
      EXCEPT SELECT id, amount FROM balances`,
    );
    violations.check(
      wrong.length === 0,
      'balances agree with receipts',
      () => `these accounts lack their balance: ${wrong.join('; ')}`,
    );
    const { rows } = await client.sql('SELECT id FROM receipts');
    const present = new Set(rows.map(([id]) => Number(id)));
    for (const [id, outcome] of ended)
      violations.check(
        present.has(id) === (outcome === 'committed'),
        'a payment is atomic and durable',
        () => `receipt ${id} (${outcome})`,
      );
  }
}
