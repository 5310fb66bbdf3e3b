// Stored code that locks rows, or reads and changes settings, in each place from which it can be called.

import type { Prng } from '@themisdb/base';
import { insertRow, updateRow } from './other-interfaces.ts';
import type { Statement } from './random-program.ts';

export interface StoredCode {
  /** The definitions that exist when the statements are prepared. */
  readonly schema?: readonly string[];
  readonly migration: readonly string[];
  /** Whether the sessions must take the role `writer`, to which the policies apply. */
  readonly hasPolicy?: boolean;
  /** The statements that run the code. */
  readonly statements: readonly (() => Statement)[];
}

export function randomStoredCode(prng: Prng): StoredCode {
  return prng.pick([guard, guard, guard, replaced, bypass, once, counter])(prng);
}

export function trigger(name: string, when: string, body: string, each = 'ROW'): string {
  return (
    `CREATE FUNCTION ${name}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN ${body}; END $$; ` +
    `CREATE TRIGGER ${name} ${when} FOR EACH ${each} EXECUTE FUNCTION ${name}()`
  );
}

const hotId = (prng: Prng): number => prng.pick([1, 1, 1, 1, 1, 2]);
const lockMode = (prng: Prng): string => prng.pick(['UPDATE', 'NO KEY UPDATE', 'SHARE']);
const timing = (prng: Prng): string => prng.pick(['BEFORE', 'AFTER']);

/** Locks a row that all kinds of stored code use. */
export const updateParent = (prng: Prng): Statement =>
  updateRow(prng, 'parent', hotId(prng), 'n', prng.below(3));

/** An UPDATE that does not lock first, and so is repeated after a wait. */
const searchedUpdate = (prng: Prng, returning = 'id'): Statement => ({
  text: `UPDATE parent SET n = n + 1 WHERE id + 0 = ${hotId(prng)} RETURNING ${returning}`,
});

/** A row can be added to `log` only while its parent is open, which a function checks under a lock. */
function guard(prng: Prng): StoredCode {
  const when = `${timing(prng)} INSERT ON log`;
  const refuse = (id: string): string => `IF NOT is_open(${id}) THEN RAISE 'closed'; END IF`;
  const policy =
    'ALTER TABLE log ENABLE ROW LEVEL SECURITY; CREATE POLICY open ON log USING (true) WITH CHECK (is_open(id))';
  const caller = prng.pick([
    trigger('guard', when, `${refuse('NEW.id')}; RETURN NEW`),
    // The function has the name of a built-in one.
    `CREATE SCHEMA other; GRANT USAGE ON SCHEMA other TO PUBLIC; ` +
      `CREATE FUNCTION other.log(k int) RETURNS void LANGUAGE plpgsql AS $$ BEGIN ${refuse('k')}; END $$; ` +
      trigger('guard', when, 'PERFORM other.log(NEW.id); RETURN NEW'),
    'ALTER TABLE log ADD CHECK (is_open(id))',
    'CREATE DOMAIN open_id AS int CHECK (is_open(VALUE)); ALTER TABLE log ADD checked open_id DEFAULT 1',
    'ALTER TABLE log ALTER n SET DEFAULT is_open(1)::int',
    policy,
  ]);
  const append = (): Statement => insertRow(prng, 'log', { id: hotId(prng) });
  return {
    schema: [
      `CREATE FUNCTION is_open(k int) RETURNS bool LANGUAGE sql AS 'SELECT n < 2 FROM parent WHERE id = k FOR ${lockMode(prng)}'`,
    ],
    migration: [caller],
    hasPolicy: caller === policy,
    statements: [append],
  };
}

/** A view that only reads is replaced by one that locks, or its function by one that locks or writes. */
function replaced(prng: Prng): StoredCode {
  const read = 'SELECT n FROM parent WHERE id = 1';
  const lock = `${read} FOR ${lockMode(prng)}`;
  const peek = (volatility: string, body: string): string =>
    `CREATE OR REPLACE FUNCTION peek() RETURNS int LANGUAGE sql ${volatility} AS '${body}'`;
  const query = (): Statement => ({
    text: prng.pick([
      'SELECT n FROM peeked',
      'SELECT peek()',
      'INSERT INTO log SELECT 1, n FROM peeked',
    ]),
  });
  return {
    schema: [peek('STABLE', read), 'CREATE VIEW peeked AS SELECT peek() AS n'],
    migration: [
      prng.pick([
        `CREATE OR REPLACE VIEW peeked AS ${lock}`,
        peek('VOLATILE', lock),
        peek('VOLATILE', 'UPDATE parent SET n = n + 1 WHERE id = 1 RETURNING n'),
      ]),
    ],
    statements: [query],
  };
}

/** A policy hides a row, except while a trigger writes. */
function bypass(prng: Prng): StoredCode {
  return {
    migration: [
      `ALTER TABLE parent ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON parent USING (id <> 3 OR current_setting('app.bypass', true) = 'on')`,
      trigger(
        'bypass',
        `${timing(prng)} UPDATE ON parent`,
        `SET LOCAL app.bypass = 'on'; INSERT INTO log SELECT id, 0 FROM parent WHERE id = 3; SET LOCAL app.bypass = 'off'; RETURN NEW`,
      ),
    ],
    hasPolicy: true,
    statements: [
      () => updateParent(prng),
      () => ({ text: 'UPDATE parent SET n = n + 1 WHERE id <> 2 RETURNING id', isUnordered: true }),
    ],
  };
}

/** A trigger writes only the first time that it fires in a transaction. */
function once(prng: Prng): StoredCode {
  const body =
    `IF current_setting('app.logged', true) = 'y' THEN RETURN NEW; END IF; ` +
    `PERFORM set_config('app.logged', 'y', true); INSERT INTO log VALUES (1, -1); RETURN NEW`;
  return {
    migration: [
      trigger('once', `${timing(prng)} UPDATE ON parent`, body, prng.pick(['ROW', 'STATEMENT'])),
    ],
    statements: [() => updateParent(prng), () => searchedUpdate(prng)],
  };
}

/** A trigger counts its calls in a setting of the transaction, and a function in one of the session. */
function counter(prng: Prng): StoredCode {
  const increment = (name: string, isLocal: boolean): string =>
    `set_config('${name}', concat(current_setting('${name}', true), '+'), ${isLocal})`;
  return {
    schema: [
      `CREATE FUNCTION tick() RETURNS text LANGUAGE sql AS $$ SELECT ${increment('app.ticks', false)} $$`,
    ],
    migration: [
      trigger(
        'counter',
        `${timing(prng)} UPDATE ON parent`,
        `INSERT INTO log VALUES (OLD.id, length(${increment('app.calls', true)})); RETURN NEW`,
      ),
    ],
    statements: [
      () => updateParent(prng),
      () => searchedUpdate(prng, prng.pick(['tick()', `current_setting('app.calls', true)`])),
      () => ({ text: `SELECT current_setting('app.calls', true), tick()` }),
    ],
  };
}
