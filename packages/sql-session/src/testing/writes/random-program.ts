// Random programs of writes. No result may depend on the order in which a plan finds its rows, so:
//
// 1. An expression cannot fail. It reads what its own statement has written only if the rows have a defined order.
// 2. An update of several rows changes a unique value only by negating it. That collides in every order or in none.
// 3. A join finds at most one source row for each written row.
// 4. Two writes of one statement concern different rows, and no trigger or foreign key can tell which came first.

import { Prng } from '@themisdb/base';
import { initialRows, randomSchema, type Schema, type Table } from './random-schema.ts';

export interface Step {
  readonly text: string;
  /** The data of COPY. */
  readonly input?: string;
  /** Whether the rows have no defined order, so that the error of any of them can come first. */
  readonly isUnordered?: boolean;
}

export interface Program {
  readonly schema: readonly string[];
  readonly steps: readonly Step[];
}

export function randomProgram(seed: number, stepsMin = 50): Program {
  const prng = new Prng(seed);
  const schema = randomSchema(prng);
  const generator = new Generator(prng, schema);
  const steps: Step[] = [];
  while (steps.length < stepsMin) steps.push(...generator.transaction());
  return { schema: schema.statements, steps };
}

/** What an expression can use. */
interface Scope {
  /** The written table, which subqueries and functions prefer. */
  readonly table: Table;
  /** The names of the rows that have the columns `id` and `n`. */
  readonly rows: readonly string[];
  /** Whether the expression runs once for each row, in a defined order. */
  readonly isOrdered?: boolean;
}

type Choice<Result> = readonly [weight: number, make: () => Result];

class Generator {
  readonly #prng: Prng;
  readonly #schema: Schema;
  #names = 0;

  constructor(prng: Prng, schema: Schema) {
    this.#prng = prng;
    this.#schema = schema;
  }

  transaction(): Step[] {
    if (this.#prng.chance(0.75)) return this.#action();
    const level = this.#prng.pick([
      'READ COMMITTED',
      'READ COMMITTED',
      'REPEATABLE READ',
      'SERIALIZABLE',
    ]);
    return [
      { text: `BEGIN ISOLATION LEVEL ${level}` },
      ...this.#block(2),
      { text: this.#prng.chance(0.8) ? 'COMMIT' : 'ROLLBACK', isUnordered: true },
    ];
  }

  #block(depth: number): Step[] {
    return this.#several(2 + depth, () =>
      this.#choose<Step[]>(
        [8, () => this.#action()],
        [
          depth,
          () => [
            { text: 'SAVEPOINT s' },
            ...this.#block(depth - 1),
            { text: this.#prng.pick(['ROLLBACK TO s', 'RELEASE s']) },
          ],
        ],
        [1, () => this.#cursor()],
        [
          0.5,
          () => [
            {
              text: `SET CONSTRAINTS ALL ${this.#prng.pick(['DEFERRED', 'IMMEDIATE'])}`,
              isUnordered: true,
            },
          ],
        ],
      ),
    ).flat();
  }

  #cursor(): Step[] {
    const table = this.#table();
    return [
      { text: `DECLARE rows CURSOR FOR ${this.#select(table)} ORDER BY 1, 2, 3` },
      ...(this.#prng.chance(0.5) ? [{ text: 'FETCH 2 FROM rows' }] : []),
      this.#write(table),
      { text: 'FETCH ALL FROM rows' },
      { text: 'CLOSE ALL' },
    ];
  }

  #action(): Step[] {
    const table = this.#table();
    return this.#choose<Step[]>(
      [20, () => [this.#statement(table)]],
      [
        this.#schema.hasPolicies ? 8 : 0,
        () => [
          { text: 'SET ROLE writer' },
          ...this.#several(3, () => this.#statement(this.#table())),
          { text: 'RESET ROLE' },
        ],
      ],
      [2, () => [this.#copy(table)]],
      [1, () => [{ text: this.#select(table) }]],
      [1, () => this.#prepared(table)],
      // PostgreSQL alters no table that has pending trigger events.
      [
        1.5,
        () => [{ text: `SET CONSTRAINTS ALL IMMEDIATE; ${this.#alter(table)}`, isUnordered: true }],
      ],
      [1, () => [{ text: 'DELETE FROM log' }]],
    );
  }

  #statement(table: Table): Step {
    return this.#choose(
      [6, () => this.#write(table)],
      [4, () => this.#returning(table)],
      [2, () => this.#merge(table)],
      [2, () => this.#readWritten(table)],
      [
        this.#schema.observes === 'nothing' && table.parent !== table.name ? 3 : 0,
        () => this.#twoWrites(table),
      ],
      [1, () => this.#storedCode(table)],
    );
  }

  #write(table: Table): Step {
    return this.#choose(
      [4, () => this.#insert(table)],
      [4, () => this.#update(table)],
      [1.5, () => this.#delete(table)],
    );
  }

  #returning(table: Table): Step {
    const write = this.#write(table);
    const value = this.#value({ table, rows: ['t'], isOrdered: write.isUnordered !== true });
    return this.#choose(
      [4, () => ({ ...write, text: `${write.text} RETURNING t.*, ${value}` })],
      [
        1,
        () => ({
          ...write,
          text: `WITH old AS (SELECT sum(n) FROM ${table.name}) ${write.text} RETURNING t.id, (TABLE old)`,
        }),
      ],
    );
  }

  #insert(table: Table): Step {
    const columns = this.#columns();
    const row = (id: string, rows: string[]): string =>
      columns
        .map((column) =>
          column === 'id' ? id : this.#valueOf(column, { table, rows, isOrdered: true }),
        )
        .join(', ');
    const isUpsert = table.hasKey && this.#prng.chance(0.5);
    const id = (): number => (isUpsert ? this.#id() : this.#newId());
    const rows = this.#choose(
      [1, () => `VALUES ${this.#several(3, () => `(${row(String(id()), [])})`).join(', ')}`],
      [
        1,
        () =>
          `SELECT ${row(`x.id + ${isUpsert ? this.#prng.below(3) : id()}`, ['x'])} FROM ${this.#source(table)}`,
      ],
    );
    return {
      text: `INSERT INTO ${table.name} AS t (${columns.join(', ')}) ${rows}${isUpsert ? ` ON CONFLICT ${this.#conflictAction(table)}` : ''}`,
    };
  }

  #conflictAction(table: Table): string {
    const scope = { table, rows: ['t', 'excluded'] };
    const update = (): string =>
      `(id) DO UPDATE SET ${this.#assignments({ ...scope, isOrdered: true })}`;
    return this.#choose(
      [1, () => 'DO NOTHING'],
      [1, () => '(id) DO NOTHING'],
      [2, update],
      [1, () => `${update()} WHERE ${this.#condition(scope)}`],
    );
  }

  #update(table: Table): Step {
    const head = `UPDATE ${table.name} t SET`;
    const scope = { table, rows: ['t'] };
    const byKey = (assignments: string): string =>
      `${head} ${assignments} WHERE id = ${this.#id()}`;
    const unordered = (text: string): Step => ({ text, isUnordered: true });
    const keyed = Number(table.hasKey);
    const mayChangeKeys =
      table.parent !== table.name &&
      (table.partitionKey === undefined || this.#schema.observes !== 'rows');
    return this.#choose<Step>(
      [2 * keyed, () => ({ text: byKey(this.#assignments({ ...scope, isOrdered: true })) })],
      [keyed, () => ({ text: byKey(`n = n + ${this.#prng.below(9)}`) })],
      [
        keyed,
        () =>
          unordered(byKey(`${this.#prng.pick(['id', 'id', 'u'])} = ${this.#prng.between(-3, 25)}`)),
      ],
      [
        0.5 * keyed,
        () => ({ text: byKey(`n = n + bump_${table.name}(id + ${this.#prng.below(2)})`) }),
      ],
      [4, () => unordered(`${head} ${this.#assignments(scope)} WHERE ${this.#condition(scope)}`)],
      [
        2,
        () =>
          unordered(
            `${head} ${this.#assignments({ table, rows: ['t', 'x'] })} FROM ${this.#source(table)} WHERE ${this.#join()}`,
          ),
      ],
      [
        mayChangeKeys ? 2 : 0,
        () =>
          unordered(
            `${head} ${this.#prng.pick(['id = -id', 'id = -id, n = n + 1', 'u = -u'])} WHERE ${this.#condition(scope)}`,
          ),
      ],
    );
  }

  #delete(table: Table): Step {
    const rest = this.#choose(
      [1, () => `WHERE id = ${this.#id()}`],
      [2, () => `WHERE ${this.#share('t')} AND ${this.#condition({ table, rows: ['t'] })}`],
      [1, () => `USING ${this.#source(table)} WHERE ${this.#join()} AND ${this.#share('x')}`],
    );
    return { text: `DELETE FROM ${table.name} t ${rest}`, isUnordered: true };
  }

  #merge(table: Table): Step {
    const isOneRow = this.#schema.observes === 'rows' || table.parent === table.name;
    const source = isOneRow ? `(VALUES (${this.#id()}, 3)) x (id, n)` : this.#source(table);
    const matched = { table, rows: ['t', 'x'] };
    const missing = { table, rows: ['x'] };
    const clauses = [
      `WHEN MATCHED AND ${this.#share('t')} THEN ${this.#prng.pick(['DELETE', 'DELETE', 'DO NOTHING'])}`,
      `WHEN MATCHED AND ${this.#condition(matched)} THEN UPDATE SET ${this.#assignments(matched)}`,
      `WHEN NOT MATCHED THEN INSERT (id, r, n) VALUES (x.id, ${this.#valueOf('r', missing)}, ${this.#valueOf('n', missing)})`,
    ];
    const chosen = this.#prng.shuffle(clauses).slice(this.#prng.below(3));
    return {
      text: `MERGE INTO ${table.name} t USING ${source} ON t.id = x.id ${chosen.join(' ')}`,
      isUnordered: true,
    };
  }

  #readWritten(table: Table): Step {
    const write = this.#write(table);
    const value = this.#number({ table, rows: ['w'] });
    const reader = this.#prng.pick([
      `SELECT w.*, ${value} FROM w`,
      `SELECT w.*, o.n FROM w LEFT JOIN ${table.name} o USING (id)`,
      `SELECT count(*), sum(n) FROM ${table.name}`,
      'SELECT 1 FROM w LIMIT 1',
      `INSERT INTO log SELECT concat_ws(' ', w.id, ${value}) FROM w`,
    ]);
    return { ...write, text: `WITH w AS (${write.text} RETURNING t.id, t.n) ${reader}` };
  }

  #twoWrites(table: Table): Step {
    const { name } = table;
    const { tables } = this.#schema;
    const child = tables.find(({ parent }) => parent === name);
    const root = tables.find((each) => each !== table && each.parent === undefined);
    const value = (): string => this.#valueOf('n', { table, rows: ['t'] });
    const first = this.#prng.pick([`DELETE FROM ${name} t`, `UPDATE ${name} t SET n = ${value()}`]);
    const second = this.#choose(
      [1, () => `UPDATE ${name} t SET n = ${value()} WHERE id NOT IN (SELECT id FROM w)`],
      [
        child === undefined ? 0 : 2,
        () =>
          `UPDATE ${child!.name} t SET r = NULL ${this.#prng.pick(['WHERE r IN (SELECT id FROM w)', 'FROM w WHERE t.r = w.id'])}`,
      ],
      [
        root === undefined ? 0 : 1,
        () => `INSERT INTO ${root!.name} AS t (id, n) SELECT id + ${this.#newId()}, n FROM w`,
      ],
    );
    return {
      text: `WITH w AS (${first} WHERE ${this.#share('t')} RETURNING id, n) ${second} RETURNING t.id, ${value()}`,
      isUnordered: true,
    };
  }

  #storedCode(table: Table): Step {
    const write = (): string => this.#write(this.#prng.pick([table, this.#table()])).text;
    const handler =
      "EXCEPTION WHEN OTHERS THEN IF SQLSTATE IN ('0A000', '55000') THEN RAISE; END IF; PERFORM note(setval('counter', 500))";
    const body = this.#choose(
      [1, () => `${write()}; ${write()}`],
      [
        2,
        () =>
          `${write()}; BEGIN ${write()}; ${this.#prng.pick([write(), "RAISE 'undone'"])}; ${handler}; END`,
      ],
      [
        1,
        () =>
          `FOR item IN SELECT id, n FROM ${table.name} ORDER BY 1, 2 LIMIT 4 LOOP UPDATE ${table.name} SET n = item.n WHERE id = item.id + 1; END LOOP`,
      ],
    );
    return {
      text: `DO $$ DECLARE item record; BEGIN ${body}; PERFORM note(total_${table.name}()); END $$`,
      isUnordered: true,
    };
  }

  #prepared({ name }: Table): Step[] {
    const statement = `p${++this.#names}`;
    const text = this.#prng.pick([
      `UPDATE ${name} SET n = n + $2 WHERE id = $1 RETURNING n, total_${name}()`,
      `UPDATE ${name} SET s = 's' || $2 WHERE n < $1`,
      `INSERT INTO ${name} (id, n) VALUES ($1, $2) ON CONFLICT DO NOTHING`,
      `DELETE FROM ${name} WHERE id = $1 AND n <> $2`,
    ]);
    return [
      { text: `PREPARE ${statement} (int, int) AS ${text}` },
      ...this.#several(4, () => ({
        text: `EXECUTE ${statement} (${this.#id()}, ${this.#prng.below(64)})`,
        isUnordered: true,
      })),
    ];
  }

  #copy({ name, parent }: Table): Step {
    const prng = this.#prng;
    const columns = this.#columns();
    const first = this.#newId();
    const count = prng.pick([1, 3, 8, 20]);
    const reference = parent === name ? first + count - 1 : this.#id();
    const lines = Array.from({ length: count }, (_, i) => {
      const row = {
        id: first + i,
        r: prng.pick(['', reference]),
        u: first + i,
        n: prng.below(64),
        s: `s${prng.below(64)}`,
      };
      return `${columns.map((column) => row[column]).join(',')}\n`;
    });
    // A bulk load finds duplicates only at the end of its input.
    return {
      text: `COPY ${name} (${columns.join(', ')}) FROM STDIN (FORMAT csv)`,
      input: lines.join(''),
      isUnordered: count > 1,
    };
  }

  #alter({ name }: Table): string {
    const prng = this.#prng;
    const change = prng.pick([
      `ADD IF NOT EXISTS extra ${prng.pick(['int', 'int NOT NULL DEFAULT 7', 'label', 'amount DEFAULT 47', 'int GENERATED ALWAYS AS (id + 1) STORED'])}`,
      'DROP IF EXISTS extra',
      'DROP IF EXISTS g',
      `ALTER u TYPE ${prng.pick(['bigint', 'int USING -u'])}`,
      `ALTER s TYPE ${prng.pick(['text', 'varchar(3)', 'label'])}`,
      `ALTER n SET DEFAULT ${prng.pick([prng.below(64), `total_${name}() % 64`])}`,
      `ALTER n ${prng.pick(['SET', 'DROP'])} NOT NULL`,
      `ADD CHECK (n <> ${prng.below(64)})${prng.pick(['', ' NOT VALID'])}`,
      `${prng.pick(['DISABLE', 'ENABLE'])} TRIGGER USER`,
    ]);
    return this.#choose(
      [9, () => `ALTER TABLE ${name} ${change}`],
      [2, () => `CREATE INDEX ON ${name} (${prng.pick(['n', 'r, n', 's'])})`],
      [0.5, () => `TRUNCATE ${name} CASCADE`],
    );
  }

  #select(table: Table): string {
    const scope = { table, rows: ['t'] };
    return `SELECT id, n, ${this.#number(scope)} FROM ${table.name} t WHERE ${this.#condition(scope)}`;
  }

  /** Returns the relation `x`, whose ids are distinct and ascending. */
  #source(table: Table): string {
    const { name, hasKey } = this.#readTable(table);
    const filter = (): string => `FROM ${name} y WHERE ${this.#condition({ table, rows: ['y'] })}`;
    const query = this.#choose(
      [2, () => `SELECT i, 2 * i FROM generate_series(1, ${this.#prng.between(2, 16)}) i`],
      [2 * Number(hasKey), () => `SELECT id, n ${filter()} ORDER BY id LIMIT 12`],
      [1, () => `SELECT id, max(n) ${filter()} GROUP BY id ORDER BY id LIMIT 12`],
    );
    return `(${query}) x (id, n)`;
  }

  #join(): string {
    return this.#prng.pick(['t.id = x.id', 't.id = x.id + 1', 't.r = x.id']);
  }

  #columns(): ('id' | 'r' | 'u' | 'n' | 's')[] {
    return ['id', ...(['r', 'u', 'n', 's'] as const).filter(() => this.#prng.chance(0.6))];
  }

  #assignments(scope: Scope): string {
    const columns = this.#prng.pick([['n'], ['n'], ['s'], ['r'], ['n', 's'], ['r', 'n']] as const);
    return columns
      .map(
        (column) =>
          `${column} = ${this.#prng.chance(0.05) ? 'DEFAULT' : this.#valueOf(column, scope)}`,
      )
      .join(', ');
  }

  #valueOf(column: 'r' | 'u' | 'n' | 's', scope: Scope): string {
    if (this.#prng.chance(0.03)) return 'NULL';
    const row = scope.rows.at(-1);
    const id = row === undefined ? this.#id() : `${row}.id`;
    switch (column) {
      case 'r':
        return this.#prng.chance(0.25)
          ? String(this.#id())
          : `(SELECT max(o.id) FROM ${scope.table.parent ?? 'a'} o WHERE o.id <= ${id})`;
      case 'u':
        return `${id} + ${this.#newId()}`;
      case 'n':
        return `${this.#value(scope)} % 64`;
      case 's':
        return `'s' || ${this.#value(scope)} % ${this.#prng.chance(0.05) ? '64 * 30' : '64'}`;
    }
  }

  /** Returns a number that may have effects, for a place that is evaluated exactly once for each written row. */
  #value(scope: Scope): string {
    const ordered = Number(scope.isOrdered === true);
    return this.#choose(
      [10, () => this.#number(scope)],
      [1, () => `note(${this.#number(scope)})`],
      [1.5 * ordered, () => `latest_${scope.table.name}()`],
      [0.5 * ordered, () => "nextval('counter')"],
    );
  }

  #number(scope: Scope): string {
    const prng = this.#prng;
    const { name } = this.#readTable(scope.table);
    const plain = (): string =>
      scope.rows.length === 0
        ? String(this.#id())
        : `${prng.pick(scope.rows)}.${prng.pick(['id', 'n'])}`;
    const aggregate = prng.pick(['count(*)', 'coalesce(sum(o.n), 0)', 'coalesce(max(o.n), 0)']);
    return this.#choose(
      [2, () => String(prng.below(64))],
      [4, () => `(${plain()} + ${prng.below(9)})`],
      [1, () => `(SELECT ${aggregate} FROM ${name} o)`],
      [
        2,
        () =>
          `(SELECT ${aggregate} FROM ${name} o WHERE o.${prng.pick(['id', 'n', 'r', 'u'])} ${prng.pick(['=', '=', '<', '<>'])} ${plain()} - ${prng.below(2)})`,
      ],
      [0.5, () => `(SELECT o.n FROM ${name} o WHERE o.n >= ${plain()} ORDER BY o.n LIMIT 1)`],
      [1, () => `total_${name}()`],
      [1, () => `lookup_${name}(${plain()} - ${prng.below(2)})`],
      [
        scope.rows.length / 2,
        () => `CASE WHEN ${this.#condition(scope)} THEN ${this.#number(scope)} ELSE 1 END`,
      ],
    );
  }

  #condition(scope: Scope): string {
    const prng = this.#prng;
    const row = prng.pick(scope.rows);
    const { name } = this.#readTable(scope.table);
    const not = prng.pick(['', '', 'NOT ']);
    return this.#choose(
      [1, () => 'true'],
      [2, () => this.#share(row)],
      [
        2,
        () =>
          `${row}.${prng.pick(['id', 'n'])} ${prng.pick(['<', '>', '<>'])} ${this.#number(scope)} % 20`,
      ],
      [1, () => `${row}.id IN (${this.#several(5, () => this.#id()).join(', ')})`],
      [1, () => `${row}.id ${not}IN (SELECT o.${prng.pick(['r', 'n', 'id + 1'])} FROM ${name} o)`],
      [
        1,
        () =>
          `${not}EXISTS (SELECT FROM ${name} o WHERE o.${prng.pick(['id', 'r', 'n'])} = ${row}.id - 1)`,
      ],
      [
        1,
        () => `(${this.#condition(scope)} ${prng.pick(['AND', 'OR'])} ${this.#condition(scope)})`,
      ],
    );
  }

  #share(row: string): string {
    return `abs(${row}.id) % ${this.#prng.between(3, 5)} = ${this.#prng.below(3)}`;
  }

  #id(): number {
    return this.#prng.between(1, initialRows + 3);
  }

  #newId(): number {
    return this.#prng.between(initialRows, this.#prng.pick([50, 500]));
  }

  #table(): Table {
    return this.#prng.pick(this.#schema.tables);
  }

  #readTable(written: Table): Table {
    return this.#prng.chance(0.7) ? written : this.#table();
  }

  #several<Item>(countMax: number, make: () => Item): Item[] {
    return Array.from({ length: this.#prng.between(1, countMax) }, make);
  }

  #choose<Result>(...choices: readonly Choice<Result>[]): Result {
    let rest = this.#prng.float() * choices.reduce((sum, [weight]) => sum + weight, 0);
    for (const [weight, make] of choices) {
      if (rest < weight) return make();
      rest -= weight;
    }
    return this.#choose(...choices);
  }
}
