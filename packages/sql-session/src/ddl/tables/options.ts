// The options that statements accept. Those of PostgreSQL's storage and planner have no effect, but any other name is
// refused, because it is probably a misspelling of one that has.

import { tryParseReferences, type SqlTuning } from '@themisdb/catalog';
import { suggest } from '@themisdb/base';
import { sqlTree } from '@themisdb/planner';
import { sqlError, tryParseBoolean, unsupported, type pg } from '@themisdb/sql';
import { optionsOf } from '../ddl-context.ts';
import { optionPair } from '../../system-catalog/databases.ts';
import { tableMethods } from '../../system-catalog/models.ts';

/** The parameters of a table that are a part of its declaration. */
export const modelOptions: readonly string[] =
  'shard_key placement disjoint urn_model retention metric graphs encryption json_schema json_schema_level json_schema_message'.split(
    ' ',
  );

/** A question mark follows the name of each boolean. */
const accepted = {
  table: `disjoint? audit? refers_to
    fillfactor toast_tuple_target parallel_workers oids? user_catalog_table? vacuum_index_cleanup
    vacuum_truncate? vacuum_max_eager_freeze_failure_rate log_autovacuum_min_duration autovacuum_enabled?
    autovacuum_vacuum_threshold autovacuum_vacuum_max_threshold autovacuum_vacuum_scale_factor
    autovacuum_vacuum_insert_threshold autovacuum_vacuum_insert_scale_factor autovacuum_analyze_threshold
    autovacuum_analyze_scale_factor autovacuum_vacuum_cost_delay autovacuum_vacuum_cost_limit autovacuum_freeze_min_age
    autovacuum_freeze_max_age autovacuum_freeze_table_age autovacuum_multixact_freeze_min_age
    autovacuum_multixact_freeze_max_age autovacuum_multixact_freeze_table_age`,
  column: 'n_distinct n_distinct_inherited',
  view: 'check_option security_barrier? security_invoker?',
  btree: 'definition global? fillfactor deduplicate_items? vacuum_cleanup_index_scale_factor',
  hash: 'global? fillfactor',
  brin: 'global? pages_per_range autosummarize?',
  gin: 'definition fastupdate? gin_pending_list_limit',
  gist: 'fillfactor buffering',
  spgist: 'fillfactor',
  ivfflat: 'lists',
  ttl: 'expire_after',
  hnsw: 'm ef_construction',
  'CREATE DATABASE': `colocation? owner template encoding strategy locale lc_collate lc_ctype builtin_locale icu_locale
    icu_rules locale_provider collation_version tablespace allow_connections connection_limit is_template oid
    disk_limit request_limit runtime_limit`,
  'ALTER DATABASE':
    'tablespace allow_connections? connection_limit is_template? disk_limit request_limit runtime_limit',
  EXPLAIN:
    'analyze? verbose? costs? settings? generic_plan? buffers? serialize wal? timing? summary? memory? format',
} as const;

export type OptionOwner = keyof typeof accepted;

/** Like `optionsOf`, for options with free names. @throws 22023 for a storage parameter, and otherwise 42601. */
export function checkedOptions(
  nodes: readonly pg.Node[] | undefined,
  owner: OptionOwner,
): Map<string, string> {
  const words = [...accepted[owner].split(/\s+/), ...(owner === 'table' ? modelOptions : [])];
  const names = words.map((word) => word.replace('?', ''));
  const [sqlstate, noun] = /^[A-Z]/.test(owner)
    ? ['42601', `${owner} option`]
    : ['22023', 'parameter'];
  const seen = new Set<string>();
  for (const { defnamespace = '', defname } of sqlTree.nodesAs(nodes, 'DefElem')) {
    if (defnamespace !== '' && (defnamespace !== 'toast' || !defname!.includes('vacuum')))
      throw sqlError(sqlstate, `unrecognized ${noun} "${defnamespace}.${defname}"`);
    if (seen.has(defnamespace + defname!) && owner !== 'EXPLAIN')
      throw sqlError(sqlstate, `${noun} "${defname}" specified more than once`);
    seen.add(defnamespace + defname!);
  }
  const options = optionsOf(nodes);
  for (const [name, value] of options) {
    if (!names.includes(name))
      throw sqlError(sqlstate, `unrecognized ${noun} "${name}"`, { hint: hintFor(name, names) });
    if (words.includes(`${name}?`) && tryParseBoolean(value) === undefined)
      throw sqlError(sqlstate, `invalid value for boolean option "${name}": ${value}`);
    if (name === 'refers_to' && tryParseReferences(value) === undefined)
      throw sqlError(sqlstate, `invalid value for parameter "${name}": ${value}`, {
        hint: "List top-level attributes with their tables, as in 'patient -> patients, doctor -> staff'.",
      });
  }
  return options;
}

function hintFor(name: string, names: readonly string[]): string | undefined {
  if (name.startsWith('ttl'))
    return "To let rows expire, use CREATE INDEX ON … USING ttl (column) WITH (expire_after = '1 day').";
  const near = suggest(name, names);
  return near && `Perhaps you meant "${near}".`;
}

/** Applies SET (…) or RESET (…) to a list of parameters. Those that have an effect are stored elsewhere. */
export function optionsAfter(
  before: readonly string[] = [],
  nodes: readonly pg.Node[] = [],
  isReset: boolean = false,
): string[] | undefined {
  const given = optionsOf(
    nodes.filter((node) => sqlTree.nodeAs(node, 'DefElem')!.defnamespace === undefined),
  );
  const added = isReset
    ? []
    : [...given].filter(([name]) => ![...modelOptions, 'global', 'oids'].includes(name));
  const all = [
    ...before.filter((each) => !given.has(optionPair(each)[0])),
    ...added.map((pair) => pair.join('=')),
  ];
  return all.length === 0 ? undefined : all;
}

export function withoutOption(command: pg.AlterTableCmd, name: string): pg.AlterTableCmd {
  const items = sqlTree
    .itemsOf(command.def)
    .filter((node) => sqlTree.nodeAs(node, 'DefElem')!.defname !== name);
  return { ...command, def: { List: { items } } };
}

/** The tuning of a new object. */
export function tuningOf(
  nodes: readonly pg.Node[] | undefined,
  name?: pg.RangeVar,
): SqlTuning | undefined {
  const [options, isUnlogged] = [
    optionsAfter([], nodes),
    name?.relpersistence === 'u' || undefined,
  ];
  return (options ?? isUnlogged) && { options, isUnlogged };
}

/** @throws 42704 for any other tablespace or table access method than the default. */
export function mustBeDefaultStorage(
  tablespace: string = 'pg_default',
  method: string = 'heap',
): void {
  if (tablespace !== 'pg_default')
    throw sqlError('42704', `tablespace "${tablespace}" does not exist`);
  if (method !== 'heap' && tableMethods.includes(method))
    throw unsupported(
      `the access method "${method}" in this statement`,
      'Create a table with it, and copy the rows with INSERT … SELECT.',
    );
  if (method !== 'heap') throw sqlError('42704', `access method "${method}" does not exist`);
}
