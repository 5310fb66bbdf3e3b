// Runs PostgreSQL's regression scripts on PostgreSQL and on ThemisDB, and compares each statement. See README.md.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Connection, createDatabase, withServers } from '../servers.mjs';
import { Exclusions, isRefusedByDesign } from './exclusions.mjs';
import { statementsOf } from './statements.mjs';

/** All scripts on queries, on writes and on the supported types, in the order of PostgreSQL's schedule. */
const allScripts =
  `boolean char name varchar text int2 int4 int8 oid float4 float8 numeric uuid enum strings numerology
  date time timestamp timestamptz interval horology regex comments expressions unicode copyselect copydml insert
  insert_conflict constraints select errors select_into select_distinct select_distinct_on select_implicit select_having
  subselect union case join aggregates transactions random portals arrays update delete tablesample groupingsets
  identity generated tsrf foreign_key window functional_deps json jsonb json_encoding limit copy2 temp rangefuncs
  prepare truncate sequence rowtypes returning with merge matview regproc dbsize guc drop_if_exists index_including
  bit timetz inet macaddr tstypes tsearch jsonpath jsonpath_encoding jsonb_jsonpath  gin rowsecurity async
 plpgsql triggers domain
  hstore/hstore citext/citext pg_trgm/pg_trgm uuid-ossp/uuid_ossp pgcrypto/init pgcrypto/sha2 pgcrypto/hmac-sha1
  pgcrypto/crypt-md5 pgcrypto/crypt-blowfish`.split(/\s+/);

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    source: { type: 'string', default: join(tmpdir(), 'themis-pg-regress') },
    shards: { type: 'string', default: '1' },
    failures: { type: 'string' },
  },
});
const targetRate = 0.9;
/** The types of extensions have no fixed oids either. */
const firstUserOid = 9_000;

function fetchSuite() {
  mkdirSync(options.source, { recursive: true });
  const find = () =>
    readdirSync(options.source)
      .map((name) => join(options.source, name, 'src/test/regress'))
      .find((folder) => existsSync(folder));
  if (find() === undefined)
    execFileSync('apt-get', ['source', 'postgresql-15'], { cwd: options.source, stdio: 'inherit' });
  return find();
}

/** Rows are compared without their order, and plans not at all. */
function comparable(text, { sqlstate, columns, rows, tag }) {
  if (sqlstate !== undefined || /^explain\b/i.test(text)) return [sqlstate ?? 'a plan'];
  const header = columns.map(
    ({ name, dataTypeID }) => `${name}:${dataTypeID < firstUserOid ? dataTypeID : ''}`,
  );
  return [header.join(), ...rows.map((row) => JSON.stringify(row)).sort(), tag];
}

/** Runs a statement on both servers. An error on only one of them must not spoil the rest of a transaction block. */
async function runOnBoth({ text, input }, reference, connection) {
  // A setting that is refused by design is left unchanged on PostgreSQL too, so that the following statements count.
  if (/^set datestyle/i.test(text) && connection.status === 'I') {
    const ours = await connection.run(text);
    return { ours, theirs: isRefusedByDesign(ours) ? ours : await reference.run(text) };
  }
  const theirs = await reference.run(text, input);
  const isControl =
    /^(begin|start|commit|end|abort|rollback|savepoint|release|set (session char|trans))/i.test(
      text,
    );
  const isGuarded = connection.status === 'T' && reference.status === 'T' && !isControl;
  if (isGuarded) await connection.run('SAVEPOINT before_statement');
  const ours = await connection.run(text, input);
  if (isGuarded && connection.status === 'E') await connection.run('ROLLBACK TO before_statement');
  if (isGuarded) await connection.run('RELEASE before_statement');
  if (reference.status === 'E' && connection.status === 'T') await connection.run('SELECT 1 / 0');
  if (reference.status === 'I' && connection.status !== 'I') await connection.run('ROLLBACK');
  return { ours, theirs };
}

/** A DROP of several objects fails if one is missing. The others must not stay in the way of later statements. */
async function finishDrop(text, connection) {
  const [, kind, names] = /^drop (table|view|sequence) ([\w\s,]+?)( cascade)?$/i.exec(text) ?? [];
  if (names === undefined || connection.status !== 'I') return;
  for (const name of names.split(',')) await connection.run(`DROP ${kind} ${name} CASCADE`);
}

async function runScript(statements, urls, exclusions, onFailure) {
  const connections = await Promise.all(urls.map((url) => Connection.open(url, 'regression')));
  for (const each of connections) {
    await each.must("SET statement_timeout = '20s'");
    await each.must("SET timezone = 'America/Los_Angeles'");
  }
  const counts = { equal: 0, different: 0, refused: 0, dependent: 0 };
  for (const statement of statements) {
    const { text } = statement;
    const { ours, theirs } = await runOnBoth(statement, ...connections);
    const [a, b] = [ours, theirs].map((outcome) => comparable(text, outcome));
    const verdict =
      exclusions.reasonFor(text, ours, theirs) ??
      (a.join('\n') === b.join('\n') ? 'equal' : 'different');
    counts[verdict]++;
    if (verdict !== 'equal' && theirs.sqlstate === undefined)
      await finishDrop(text, connections[1]);
    const shown = ({ message }, own, other) =>
      message === undefined ? own.find((line, i) => line !== other[i]) : `${own[0]} ${message}`;
    if (verdict !== 'equal')
      onFailure({ verdict, text, ours: shown(ours, a, b), theirs: shown(theirs, b, a) });
  }
  await Promise.all(connections.map((each) => each.close()));
  return counts;
}

function summary({ equal, different, refused, dependent }) {
  const rate = ((100 * equal) / Math.max(1, equal + different)).toFixed(1);
  return `${equal} of ${equal + different} (${rate} %); excluded: ${refused} refused, ${dependent} dependent`;
}

const suite = fetchSuite();
await withServers([options.shards], [], async (postgres, [target]) => {
  const urls = [postgres.url, target.url];
  for (const url of urls) await createDatabase(url, 'regression');
  const exclusions = new Exclusions();
  const indexes = [...statementsOf(suite, 'create_index')].filter(({ text }) =>
    /^CREATE INDEX \w+ ON (onek|tenk1|tenk2) USING btree/.test(text),
  );
  await runScript(
    [...statementsOf(suite, 'test_setup'), ...indexes],
    urls,
    exclusions,
    () => undefined,
  );
  const total = { equal: 0, different: 0, refused: 0, dependent: 0 };
  const failures = [];
  for (const script of positionals.length > 0 ? positionals : allScripts) {
    const counts = await runScript(statementsOf(suite, script), urls, exclusions, (failure) =>
      failures.push(JSON.stringify({ script, ...failure })),
    );
    for (const name of Object.keys(total)) total[name] += counts[name];
    console.log(`${script}: ${summary(counts)}`);
    if (options.failures !== undefined) writeFileSync(options.failures, `${failures.join('\n')}\n`);
  }
  console.log(`In total: ${summary(total)}`);
  if (total.equal < targetRate * (total.equal + total.different)) process.exitCode = 1;
});
