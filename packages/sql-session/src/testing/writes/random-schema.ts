import type { Prng } from '@themisdb/base';

/** Every table has the columns `id`, `r` (a reference), `u` (sometimes unique), `n` and `s`. */
export interface Table {
  readonly name: string;
  /** The table to which `r` refers. */
  readonly parent: string | undefined;
  /** Whether `id` is the primary key. Otherwise, several rows can have the same. */
  readonly hasKey: boolean;
  readonly partitionKey: 'id' | 'r' | undefined;
}

export interface Schema {
  readonly tables: readonly Table[];
  /**
   * What the triggers and defaults can notice: the state of a table at the end of a statement, or also the order of its
   * insertions. The more they notice, the fewer statements have a defined result.
   */
  readonly observes: 'nothing' | 'statements' | 'rows';
  readonly hasPolicies: boolean;
  readonly statements: readonly string[];
}

/** The rows of each table at the start have the ids from 1 to this. */
export const initialRows = 12;

export function randomSchema(prng: Prng): Schema {
  const observes = prng.pick(['nothing', 'nothing', 'statements', 'rows', 'rows'] as const);
  const hasPolicies = prng.chance(0.3);
  // Fast writers serve only tables with few rules.
  const density = prng.pick([0.1, 0.25, 0.5]);
  const some = (...texts: string[]): string[] => texts.filter(() => prng.chance(density));

  const tables: Table[] = [];
  for (const name of ['a', 'b', 'c']) {
    const isPartitioned = name !== 'a' && prng.chance(0.3);
    // A cascade moves the rows that are partitioned by `r` in no particular order.
    const column = observes !== 'rows' && prng.chance(0.4) ? 'r' : 'id';
    const partitionKey = isPartitioned ? column : undefined;
    const hasKey =
      partitionKey !== 'r' && (name !== 'c' || observes === 'rows' || prng.chance(0.8));
    const parents = [
      ...tables,
      ...(observes === 'nothing' && name === 'c' ? [{ name, hasKey, partitionKey }] : []),
    ].filter((each) => each.hasKey && each.partitionKey === undefined);
    const parent = parents.length > 0 && prng.chance(0.8) ? prng.pick(parents).name : undefined;
    tables.push({ name, parent, hasKey, partitionKey });
  }

  const statements = [
    'CREATE TABLE log (entry text)',
    // A later GRANT would end the block of values that the node has leased, and leave a gap.
    'CREATE SEQUENCE counter; GRANT ALL ON counter TO writer',
    'CREATE DOMAIN amount AS int CHECK (VALUE <> 47)',
    "CREATE DOMAIN label AS varchar(4) DEFAULT 'dom' CHECK (VALUE <> 's53')",
    "CREATE FUNCTION note(x bigint) RETURNS bigint LANGUAGE sql AS $$ INSERT INTO log VALUES ('note ' || x) RETURNING x $$",
    ...tables.flatMap((table) => [
      ...definitionOf(table, observes, prng, some),
      ...functionsOf(table, prng),
      ...some(...triggersOf(table, observes)),
    ]),
    ...(hasPolicies ? policiesOf(tables, prng) : []),
  ];
  return { tables, observes, hasPolicies, statements };
}

function definitionOf(
  { name, parent, hasKey, partitionKey }: Table,
  observes: Schema['observes'],
  prng: Prng,
  some: (...texts: string[]) => string[],
): string[] {
  const action = (): string =>
    prng.pick([
      'CASCADE',
      'CASCADE',
      'CASCADE',
      'SET NULL',
      'SET DEFAULT',
      'NO ACTION',
      'RESTRICT',
    ]);
  const timing = (): string => prng.pick(['', '', '', ' DEFERRABLE', ' INITIALLY DEFERRED']);
  const columns = [
    hasKey ? 'id int PRIMARY KEY' : 'id int NOT NULL',
    ['r int', ...some('DEFAULT 1')].join(' '),
    'u int',
    ['n', some('amount')[0] ?? 'int', ...some('NOT NULL', 'CHECK (n <> 43)'), 'DEFAULT 5'].join(
      ' ',
    ),
    `s ${some('label', 'varchar(4)', "text DEFAULT 'def'")[0] ?? 'text'}`,
    ...some('g int GENERATED ALWAYS AS (2 * n + id) STORED'),
    ...(observes === 'rows'
      ? some("q bigint DEFAULT nextval('counter'), p bigint DEFAULT currval('counter')")
      : []),
    ...(partitionKey === undefined ? some(`UNIQUE (u)${timing()}`) : []),
    ...(parent === undefined
      ? []
      : [
          `FOREIGN KEY (r) REFERENCES ${parent} ON DELETE ${action()} ON UPDATE ${action()}${timing()}`,
        ]),
  ];
  const table = `CREATE TABLE ${name} (${columns.join(', ')})`;
  const bounds = [
    'FOR VALUES FROM (MINVALUE) TO (0)',
    'FOR VALUES FROM (0) TO (7)',
    prng.chance(0.8) ? 'DEFAULT' : 'FOR VALUES FROM (7) TO (55)',
  ];
  return [
    ...(partitionKey === undefined
      ? [table]
      : [
          `${table} PARTITION BY RANGE (${partitionKey})`,
          ...bounds.map((bound, i) => `CREATE TABLE ${name}${i} PARTITION OF ${name} ${bound}`),
        ]),
    ...some('(r)', '(n)', '(s, n)', '((n % 5)) WHERE u > 3').map(
      (key) => `CREATE INDEX ON ${name} ${key}`,
    ),
    `INSERT INTO ${name} (id, r, u, n, s) SELECT i, 1 + i / 2, i, i * ${prng.between(2, 9)} % 20, 's' || i % 5 FROM generate_series(1, ${initialRows}) i`,
  ];
}

function functionsOf({ name }: Table, prng: Prng): string[] {
  const reader = (signature: string, volatility: string, query: string): string =>
    `CREATE FUNCTION ${signature} RETURNS bigint ${volatility} LANGUAGE ${prng.pick([`sql AS $$ ${query} $$`, `plpgsql AS $$ BEGIN RETURN (${query}); END $$`])}`;
  const total = `SELECT count(*) + coalesce(sum(n), 0) FROM ${name}`;
  return [
    reader(`total_${name}()`, 'STABLE', total),
    reader(
      `lookup_${name}(x bigint)`,
      'STABLE',
      `SELECT coalesce(max(n), 0) FROM ${name} WHERE id = x`,
    ),
    reader(`latest_${name}()`, 'VOLATILE', total),
    `CREATE FUNCTION bump_${name}(x int) RETURNS int LANGUAGE sql AS $$ UPDATE ${name} SET n = n + 1 WHERE id = x; SELECT 1 $$`,
  ];
}

function triggersOf({ name, parent, partitionKey }: Table, observes: Schema['observes']): string[] {
  const trigger = (title: string, events: string, options: string, body: string): string =>
    `CREATE FUNCTION ${title}_${name}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN ${body}; RETURN coalesce(NEW, OLD); END $$; ` +
    `CREATE ${options.includes('DEFERRED') ? 'CONSTRAINT ' : ''}TRIGGER ${title} ${events} ON ${name} ${options} EXECUTE FUNCTION ${title}_${name}()`;
  const log = (values: string): string =>
    `INSERT INTO log VALUES (concat_ws(' ', TG_NAME, TG_OP, TG_TABLE_NAME, ${values}))`;
  const any = 'INSERT OR UPDATE OR DELETE';
  const eachRow = 'FOR EACH ROW';
  const change = log('OLD.id, OLD.r, OLD.n, NEW.id, NEW.r, NEW.n');
  const total = observes === 'nothing' ? '0' : `total_${name}()`;
  const triggers = [
    trigger('adjust', 'BEFORE INSERT OR UPDATE', eachRow, 'NEW.n := NEW.n + 1'),
    trigger('announce', `BEFORE ${any}`, eachRow, change),
    trigger('refuse', 'BEFORE INSERT OR UPDATE', `${eachRow} WHEN (NEW.n = 59)`, "RAISE 'refused'"),
    // Skipping the action of a foreign key would leave an orphan.
    trigger(
      'skip',
      parent === undefined ? `BEFORE ${any}` : 'BEFORE INSERT',
      eachRow,
      'IF coalesce(NEW.n, OLD.n) % 7 = 3 THEN RETURN NULL; END IF',
    ),
    trigger('audit', `AFTER ${any}`, eachRow, change),
    trigger('watch', 'AFTER UPDATE OF n', `${eachRow} WHEN (OLD.n < NEW.n)`, change),
    trigger(
      'late',
      `AFTER ${any}`,
      `INITIALLY DEFERRED ${eachRow}`,
      // Once it is immediate, it fires between the levels of a cascade, whose rows have no defined order.
      log(parent === name ? 'NEW.id' : `NEW.id, total_${name}()`),
    ),
  ];
  if (parent !== name) {
    triggers.push(
      trigger(
        'opening',
        `BEFORE ${any}`,
        'FOR EACH STATEMENT',
        log(parent === undefined ? total : '0'),
      ),
    );
    triggers.push(trigger('closing', `AFTER ${any}`, 'FOR EACH STATEMENT', log(total)));
  }
  if (parent !== name && partitionKey === undefined)
    for (const [event, side] of Object.entries({ INSERT: 'NEW', UPDATE: 'NEW', DELETE: 'OLD' }))
      triggers.push(
        trigger(
          `all_${event.toLowerCase()}`,
          `AFTER ${event}`,
          `REFERENCING ${side} TABLE AS changed`,
          log('(SELECT sum(id + n) FROM changed)'),
        ),
      );
  if (observes !== 'nothing')
    triggers.push(trigger('survey', `AFTER ${any}`, eachRow, log(`OLD.id, NEW.id, ${total}`)));
  if (observes === 'rows')
    triggers.push(
      trigger('number', 'BEFORE INSERT', eachRow, `NEW.u := 100 + (SELECT count(*) FROM ${name})`),
    );
  return triggers;
}

function policiesOf(tables: readonly Table[], prng: Prng): string[] {
  return [
    'GRANT ALL ON ALL TABLES IN SCHEMA public TO writer',
    ...tables
      .filter(() => prng.chance(0.7))
      .flatMap(({ name }) => [
        `ALTER TABLE ${name} ENABLE ROW LEVEL SECURITY`,
        `CREATE POLICY own ON ${name} USING (${prng.pick(['id % 9 <> 4', 'n IS DISTINCT FROM 8', name === 'a' ? 'true' : 'r IS NULL OR r IN (SELECT id FROM a)'])})${prng.pick(['', ' WITH CHECK (n <> 61)'])}`,
        `CREATE POLICY narrow ON ${name} AS RESTRICTIVE FOR ${prng.pick(['SELECT', 'UPDATE', 'DELETE'])} USING (id % 11 <> 2)`,
      ]),
  ];
}
