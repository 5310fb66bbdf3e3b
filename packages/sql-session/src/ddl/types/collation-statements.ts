// CREATE, ALTER and DROP COLLATION.

import {
  type CollectionInfo,
  type SqlCollation,
  type SqlName,
  entryOfCollation,
} from '@themisdb/catalog';
import { sqlTree, findCollation, mustCollation } from '@themisdb/planner';
import {
  type pg,
  sqlError,
  tryParseBoolean,
  unsupported,
  tryIcuCollation,
  isBuiltInCollation,
} from '@themisdb/sql';
import { type Ddl, relationNameOf, optionsOf } from '../ddl-context.ts';
import { dropObjects } from '../drop-objects.ts';

const { itemsOf, namesOf, nodeAs, nodesAs } = sqlTree;
type Rules = Omit<SqlCollation, 'name'>;

/** No index depends on the order of a collation, so `version` has no effect. */
const attributes = ['provider', 'locale', 'lc_collate', 'lc_ctype', 'deterministic', 'version'];

export async function createCollation(
  { defnames, definition = [], if_not_exists }: pg.DefineStmt,
  ddl: Ddl,
): Promise<void> {
  const written = relationNameOf(namesOf(defnames));
  const name = written.relname!;
  const { schema } = ddl.place({ ...written, relname: entryName(name) });
  const rules = rulesOf(definition, ddl);
  if (if_not_exists === true && findCollation([schema, name], ddl.schema) !== undefined)
    return ddl.notice(`collation "${name}" already exists, skipping`, '42710');
  await ddl.create(mustBeNew({ schema, name }, ddl), {
    model: 'relational',
    columns: [],
    sql: { kind: 'collation', collation: { ...rules, name } },
  });
}

function entryName(name: string): string {
  return `${name}(collation)`;
}

/** Returns the name of the entry. @throws 42710 */
function mustBeNew({ schema, name }: SqlName, ddl: Ddl): SqlName {
  if (findCollation([schema, name], ddl.schema) !== undefined)
    throw sqlError('42710', `collation "${name}" already exists`);
  const stored = { schema, name: entryName(name) };
  ddl.isNew(stored);
  return stored;
}

function rulesOf(definition: readonly pg.Node[], ddl: Ddl): Rules {
  const { defname, arg } = nodesAs(definition, 'DefElem')[0] ?? {};
  if (defname === 'from' && definition.length === 1)
    return copiedRules(namesOf(nodeAs(arg, 'TypeName')?.names ?? itemsOf(arg)), ddl);
  const given = optionsOf(definition);
  for (const name of given.keys())
    if (!attributes.includes(name))
      throw sqlError('42601', `collation attribute "${name}" not recognized`);
  if (
    given.size < definition.length ||
    (given.has('locale') && (given.has('lc_collate') || given.has('lc_ctype')))
  )
    throw sqlError('42601', 'conflicting or redundant options');
  const provider = given.get('provider')?.toLowerCase() ?? 'libc';
  if (provider !== 'icu' && provider !== 'libc')
    throw sqlError('42P17', `unrecognized collation provider: ${provider}`);
  const isDeterministic = tryParseBoolean(given.get('deterministic') ?? 'true');
  if (isDeterministic === undefined)
    throw sqlError('42601', 'deterministic requires a Boolean value');
  if (!isDeterministic)
    throw unsupported('a nondeterministic collation', 'To ignore case, use the type citext.');
  const required = (name: string): string => {
    const value = given.get('locale') ?? given.get(name);
    if (value === undefined) throw sqlError('42P17', `parameter "${name}" must be specified`);
    return value;
  };
  return provider === 'icu'
    ? icuRules(required('locale'))
    : libcRules(required('lc_collate'), required('lc_ctype'));
}

function icuRules(locale: string): Rules {
  const builtIn = tryIcuCollation(locale);
  if (builtIn !== undefined) return { provider: 'icu', locale, builtIn };
  throw unsupported(
    `the locale "${locale.slice(0, 80)}"`,
    'Use a language that ICU knows, with no other options than co, kf and kn.',
  );
}

function libcRules(locale: string, ofCharacters: string): Rules {
  if (locale !== ofCharacters)
    throw unsupported('a collation whose lc_ctype differs from its lc_collate', 'Give one locale.');
  if (/^(C|POSIX|[a-z]+_[A-Z]+)(\.|$)/.test(locale) && isBuiltInCollation(locale))
    return { provider: 'libc', locale, builtIn: locale };
  throw sqlError('22023', `could not create locale "${locale.slice(0, 80)}"`, {
    hint: 'Use a name such as de_DE.utf8.',
  });
}

function copiedRules(parts: readonly string[], { schema }: Ddl): Rules {
  const source = mustCollation(parts, schema);
  if (typeof source === 'object')
    return entryOfCollation(source, schema.catalog, schema.namespace)!.sql!.collation!;
  if (source === 'default') throw sqlError('42P17', 'collation "default" cannot be copied');
  if (source === 'unicode') return icuRules('und');
  if (source.endsWith('-x-icu')) return icuRules(source.slice(0, -'-x-icu'.length));
  return { provider: 'libc', locale: source === 'ucs_basic' ? 'C' : source, builtIn: source };
}

/** Finds a collation that the statement changes. @throws 42704, 42501 */
export function targetCollation(object: pg.Node, ddl: Ddl): CollectionInfo {
  const { schema } = ddl;
  const found = mustCollation(namesOf(itemsOf(object)), schema);
  if (typeof found === 'string')
    throw sqlError('42501', `permission denied: "${found}" is a built-in collation`);
  const entry = entryOfCollation(found, schema.catalog, schema.namespace)!;
  ddl.mustManage(entry.name);
  return entry;
}

export async function moveCollation(old: CollectionInfo, to: SqlName, ddl: Ddl): Promise<void> {
  await ddl.redefine(
    old,
    { sql: { kind: 'collation', collation: { ...old.sql!.collation!, name: to.name } } },
    mustBeNew(to, ddl),
  );
}

export function dropCollations(
  { objects, behavior, missing_ok }: pg.DropStmt,
  ddl: Ddl,
): Promise<void> {
  const given = objects!.flatMap((object) => {
    const parts = namesOf(itemsOf(object));
    if (missing_ok !== true || findCollation(parts, ddl.schema) !== undefined)
      return targetCollation(object, ddl);
    ddl.notice(`collation "${parts.join('.')}" does not exist, skipping`);
    return [];
  });
  return dropObjects(given, behavior === 'DROP_CASCADE', ddl);
}
