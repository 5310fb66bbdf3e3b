import type { RuleKind } from '@themisdb/storage';

/** A value for the column `v`. Undefined leaves the column to its default. */
export type Written = string | null | undefined;

/** One rule on the table `t (id, v)`, which starts with the row `1, 'old'`. */
export interface Rule {
  readonly name: string;
  /** The type and the constraints of `v`. Default `text`. */
  readonly column?: string;
  /** The statements before the table is created, and those after it has got its row. */
  readonly before?: string;
  readonly after?: string;
  /** The table's parameters in ThemisDB, and the statement that has the same effect in PostgreSQL. */
  readonly parameters?: string;
  readonly imitation?: string;
  /** Default: `new`, which the rule accepts, and `wrong`. */
  readonly values?: readonly Written[];
  readonly concernsDeletes?: true;
  /** Whether a partitioned table cannot have this rule. */
  readonly needsPlainTable?: true;
}

const any = 'INSERT OR UPDATE OR DELETE';
const rows = "(SELECT string_agg(id || v, '+' ORDER BY id) FROM t)";
const log = (values: string): string => `INSERT INTO log VALUES (concat_ws(' ', TG_OP, ${values}))`;

function trigger(name: string, definition: string, body: string): Rule {
  return {
    name,
    before: `CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN ${body}; RETURN coalesce(NEW, OLD); END $$`,
    after: `CREATE ${definition.includes('DEFERRED') ? 'CONSTRAINT ' : ''}TRIGGER f ${definition} EXECUTE FUNCTION f()`,
    values: ['new'],
    concernsDeletes: true,
  };
}

function withDefault(name: string, column: string, before = ''): Rule {
  return { name, column, before, values: [undefined, null] };
}

function referredTo(action: string): Rule {
  return {
    name: `a key with ${action}`,
    column: 'text UNIQUE',
    after: `INSERT INTO log VALUES ('old'); ALTER TABLE log ADD FOREIGN KEY (entry) REFERENCES t (v) ON UPDATE ${action} ON DELETE ${action}`,
    values: ['new'],
    concernsDeletes: true,
    needsPlainTable: true,
  };
}

const parent =
  "CREATE TABLE parent (v text PRIMARY KEY); INSERT INTO parent VALUES ('old'), ('new'), ('two')";
const taken = { after: "INSERT INTO t VALUES (9, 'wrong')", needsPlainTable: true } as const;

/**
 * A new kind of rule does not compile until it has an example, or names its test if no table of PostgreSQL can stand in for it.
 * Unique keys are enforced by their indexes, and the writers through a parent add the routing.
 */
const rulesByKind: Record<RuleKind | 'unique', readonly [Rule, ...Rule[]] | `${string}.test.ts`> = {
  'read only': 'every-writer.test.ts',
  routing: [{ name: 'no other rule', after: '', values: ['new'], concernsDeletes: true }],
  sequences: [
    {
      name: 'a serial column',
      after: 'ALTER TABLE t ADD n serial',
      values: ['new'],
      needsPlainTable: true,
    },
  ],
  columns: [
    withDefault('a constant default', "text DEFAULT 'given'"),
    withDefault('the default of a domain', 'd', "CREATE DOMAIN d AS text DEFAULT 'given'"),
  ],
  'session defaults': [
    withDefault(
      'a default from a sequence',
      "text DEFAULT 'n' || nextval('s')",
      'CREATE SEQUENCE s',
    ),
    withDefault(
      'a default from a function',
      'text DEFAULT f()',
      "CREATE FUNCTION f() RETURNS text LANGUAGE plpgsql AS $$ BEGIN INSERT INTO log VALUES ('called'); RETURN 'made'; END $$",
    ),
    withDefault(
      'a default that is too long',
      "varchar(3) DEFAULT current_setting('server_encoding')",
    ),
  ],
  'before triggers': [
    trigger(
      'a BEFORE trigger that changes',
      'BEFORE INSERT OR UPDATE ON t FOR EACH ROW',
      "NEW.v := NEW.v || '!'",
    ),
    trigger('a BEFORE trigger that skips', `BEFORE ${any} ON t FOR EACH ROW`, 'RETURN NULL'),
    trigger(
      'a BEFORE trigger that reads',
      `BEFORE ${any} ON t FOR EACH ROW`,
      log(`OLD.v, NEW.v, ${rows}`),
    ),
    trigger('a BEFORE STATEMENT trigger', `BEFORE ${any} ON t`, log(rows)),
  ],
  types: [{ name: 'a length', column: 'varchar(3)' }],
  domains: [
    { name: 'a domain', column: 'd', before: "CREATE DOMAIN d AS text CHECK (VALUE <> 'wrong')" },
    {
      name: 'a domain without null',
      column: 'd',
      before: 'CREATE DOMAIN d AS text NOT NULL',
      values: [null, undefined],
    },
  ],
  'not null': [{ name: 'NOT NULL', column: 'text NOT NULL', values: [null, undefined] }],
  'generated columns': [
    {
      name: 'a generated column',
      after: 'ALTER TABLE t ADD g varchar(4) GENERATED ALWAYS AS (id::text || v) STORED',
    },
  ],
  'checks by code': [
    {
      name: 'a check with a function',
      column: 'text CHECK (f(v))',
      before:
        "CREATE FUNCTION f(v text) RETURNS bool LANGUAGE plpgsql AS $$ BEGIN PERFORM WHERE v = 'wrong'; RETURN NOT FOUND; END $$",
    },
  ],
  checks: [
    { name: 'a check', column: "text CHECK (v <> 'wrong')" },
    {
      name: 'the bounds of a partition',
      after:
        "CREATE TABLE whole (id int, v text) PARTITION BY LIST (v); ALTER TABLE whole ATTACH PARTITION t FOR VALUES IN ('old', 'new', 'two')",
      needsPlainTable: true,
    },
  ],
  unique: [
    { name: 'a unique key', column: 'text UNIQUE', ...taken },
    { name: 'a deferred unique key', column: 'text UNIQUE INITIALLY DEFERRED', ...taken },
  ],
  'primary key': [
    {
      name: 'a primary key',
      after: `${taken.after}; ALTER TABLE t DROP CONSTRAINT t_pkey, ADD UNIQUE (id), ADD PRIMARY KEY (v)`,
      values: ['wrong'],
      needsPlainTable: true,
    },
  ],
  'json schema': [
    {
      name: 'a JSON Schema',
      parameters: `json_schema = '{"properties": {"v": {"maxLength": 3}}}'`,
      imitation: 'ALTER TABLE t ADD CHECK (length(v) <= 3)',
      after: '',
      needsPlainTable: true,
    },
  ],
  // A writer that stored plaintext would miss the duplicate.
  encryption: [
    {
      name: 'an encrypted unique key',
      column: 'text UNIQUE',
      parameters: `encryption = '{"fields": {"v": ["equality"]}}'`,
      ...taken,
    },
  ],
  publication: 'decoder.test.ts',
  'key rotation': 'key-rotation.test.ts',
  'edge ends': 'table-names.int.test.ts',
  'edge definitions': 'collection-rules.test.ts',
  'edge removal': 'collection-rules.test.ts',
  'exclusion constraints': [
    {
      name: 'an exclusion constraint',
      ...taken,
      after: `${taken.after}; ALTER TABLE t ADD EXCLUDE USING gist (int4range(ascii(v), ascii(v) + 1) WITH &&)`,
    },
  ],
  'foreign keys': [
    { name: 'a foreign key', column: 'text REFERENCES parent', before: parent },
    {
      name: 'a deferred foreign key',
      column: 'text REFERENCES parent INITIALLY DEFERRED',
      before: parent,
    },
    ...['NO ACTION', 'CASCADE', 'SET NULL'].map(referredTo),
  ],
  'after triggers': [
    trigger(
      'an AFTER trigger that reads',
      `AFTER ${any} ON t FOR EACH ROW`,
      log(`OLD.v, NEW.v, ${rows}`),
    ),
    trigger('an AFTER trigger that fails', `AFTER ${any} ON t FOR EACH ROW`, "RAISE 'refused'"),
    trigger('an AFTER STATEMENT trigger', `AFTER ${any} ON t`, log(rows)),
    trigger(
      'a deferred trigger',
      `AFTER ${any} ON t INITIALLY DEFERRED FOR EACH ROW`,
      log(`OLD.v, NEW.v, ${rows}`),
    ),
    ...['INSERT', 'UPDATE'].map((event): Rule => ({
      ...trigger(
        `the transition table of ${event}`,
        `AFTER ${event} ON t REFERENCING NEW TABLE AS t`,
        log(rows),
      ),
      needsPlainTable: true,
    })),
  ],
};

export const rules: readonly Rule[] = Object.values(rulesByKind).flatMap((each) =>
  typeof each === 'string' ? [] : each,
);
