import { sqlError, unsupported, isUtf8Name, type pg } from '@themisdb/sql';
import { isName } from '@themisdb/protocol';
import {
  databaseEntryName,
  databaseNameOf,
  isDeepEqual,
  namespaceOfDatabase,
  type CollectionSpec,
  type SqlDatabase,
} from '@themisdb/catalog';
import {
  backgroundWorker,
  Collections,
  copyNamespace,
  databaseOwner,
  embeddedCaller,
  everyCollection,
  mustBeAllowed,
  mustManageLimits,
  Session,
  systemNamespace,
} from '@themisdb/database';
import { isOn, optionsOf, type Ddl } from '../ddl-context.ts';
import {
  assignedText,
  changeableSetting,
  settingValue,
} from '../../settings/setting-definitions.ts';
import {
  builtInTemplates,
  databaseOf,
  optionPair,
  unknownDatabase,
} from '../../system-catalog/databases.ts';
import { checkedOptions, mustBeDefaultStorage } from '../tables/options.ts';
import { mustGiveTo, tryOwner } from '../access/owners.ts';
import { limitsAfter } from './database-limits.ts';

// CREATE, ALTER and DROP DATABASE. See system-catalog/databases.ts.

/** @throws 42602, and 42501 if another role's code reaches for another database. */
function mustReach(name: string, ddl: Ddl): string {
  const namespace = namespaceOfDatabase(name);
  if (!isName(namespace) || name === systemNamespace)
    throw sqlError('42602', `invalid database name "${name}"`);
  if (namespace !== ddl.session.namespace) ddl.scope.roles.mustRunTrustedCode();
  return namespace;
}

/** Returns a session in a database, if the caller may manage all its collections, or else owns it and `ownerSuffices`. */
function sessionIn(name: string, ddl: Ddl, ownerSuffices: boolean = false): Session {
  const { database, caller, privileges } = ddl.session;
  const namespace = mustReach(name, ddl);
  const other = embeddedCaller(namespace, caller.principal, caller.signal);
  const ofEntry = {
    permission: 'collection:manage',
    namespace,
    collection: databaseEntryName,
  } as const;
  if (!ownerSuffices || !privileges.isAllowed(caller.principal, ofEntry))
    mustBeAllowed(other, 'collection:manage', database.isAllowed, everyCollection);
  return new Session(database, other);
}

function exists({ database, namespace }: Session): boolean {
  return database.store.catalog().namespaces().includes(namespace);
}

export function entryOf(database: SqlDatabase): CollectionSpec {
  return {
    name: databaseEntryName,
    model: 'relational',
    columns: [],
    sql: { name: '', schema: 'pg_catalog', kind: 'schema', database },
  };
}

function propertiesOf(given: ReadonlyMap<string, string>): SqlDatabase {
  // An option with the value DEFAULT reads as `true`.
  const encoding = given.get('encoding') ?? 'true';
  if (!isUtf8Name(encoding) && encoding !== '6' && encoding !== 'true')
    throw unsupported('an encoding other than UTF8', 'Leave the option out.');
  if (given.get('tablespace') !== 'true') mustBeDefaultStorage(given.get('tablespace'));
  return {
    ...(given.has('is_template') && { isTemplate: isOn(given.get('is_template')) }),
    ...(given.has('allow_connections') && {
      refusesConnections: !isOn(given.get('allow_connections')),
    }),
  };
}

/** A tenant must not change its limits, not even through code that an administrator runs. @throws 42501 */
function mustSetLimits({ session: { caller, privileges }, scope }: Ddl): void {
  mustManageLimits(caller, privileges.isAllowed);
  scope.roles.mustRunTrustedCode();
}

/** Returns the name of the caller's role if it needs CREATEDB to create a database, and has it. */
function creatorOf(
  namespace: string,
  { session: { caller, privileges } }: Ddl,
): string | undefined {
  const { principal } = caller;
  const request = {
    permission: 'collection:manage',
    namespace,
    collection: everyCollection,
  } as const;
  return principal.type === 'user' &&
    !privileges.isAllowed(principal, request) &&
    privileges.hasAttribute({ principal, namespace }, 'createsDatabases')
    ? principal.name
    : undefined;
}

export async function createDatabase(
  { dbname, options }: pg.CreatedbStmt,
  ddl: Ddl,
): Promise<void> {
  const { database, caller } = ddl.session;
  const namespace = mustReach(dbname!, ddl);
  const creator = creatorOf(namespace, ddl);
  // Such a role has no rights in the database until it owns it.
  const session =
    creator === undefined
      ? sessionIn(dbname!, ddl)
      : new Session(database, embeddedCaller(namespace, backgroundWorker, caller.signal));
  const { store } = database;
  const given = checkedOptions(options, 'CREATE DATABASE');
  const limits = limitsAfter(undefined, given);
  if (limits !== undefined) mustSetLimits(ddl);
  const properties = { ...propertiesOf(given), ...(limits && { limits }) };
  const duplicate = (): Error => sqlError('42P04', `database "${dbname}" already exists`);
  if (exists(session) || builtInTemplates.includes(dbname!)) throw duplicate();
  // The owner of the database could drop whatever those users store in it.
  if (
    creator !== undefined &&
    database.privileges.isAssignedToOthers({ principal: caller.principal, namespace })
  )
    throw sqlError('42501', `permission denied to create database "${dbname}"`, {
      detail: 'Other users already have roles in this namespace.',
      hint: 'Choose another name, or let a superuser create it with OWNER.',
    });
  const from = given.get('template') ?? 'true';
  const template =
    from === 'true' || builtInTemplates.includes(from) ? undefined : sessionIn(from, ddl);
  if (template !== undefined && !exists(template))
    throw sqlError('3D000', `template database "${from}" does not exist`);
  const locale = given.get('icu_locale') ?? given.get('lc_collate') ?? given.get('locale') ?? 'C';
  if (!/^(C|POSIX|C\.utf-?8|true)$/i.test(locale))
    throw unsupported(
      `the collation "${locale}" for a whole database`,
      'Leave the locale out, and declare the collation on the columns that need it, as in name text COLLATE "en-US-x-icu".',
    );
  const rolename = given.get('owner') ?? 'true';
  const owner = (rolename === 'true' ? undefined : await tryOwner({ rolename }, ddl)) ?? creator;
  const access = owner === undefined || owner === databaseOwner ? undefined : { owner };
  if ((access ?? creator) !== undefined) mustGiveTo(owner!, ddl);
  if (access !== undefined) await ddl.scope.roles.dependOn([access.owner]);
  const collections = new Collections(session);
  const isColocated = given.has('colocation')
    ? isOn(given.get('colocation'))
    : template && store.catalog().isColocated(template.namespace);
  if (isColocated === true) await collections.setColocated(true);
  const { extensions, publications } =
    template === undefined ? {} : databaseOf(store.catalog(), template.namespace);
  // A copy that a crash has interrupted accepts no connections, and can only be dropped.
  const first = entryOf(template === undefined ? properties : { refusesConnections: true });
  const { collection: entry, isNew } = await collections.create(
    { ...first, access },
    { ifNotExists: true },
  );
  if (!isNew) throw duplicate();
  if (template === undefined) return;
  try {
    await copyNamespace(template, session);
    await store.alterCollection(store.catalog().byId(entry.id)!, {
      sql: entryOf({ extensions, publications, ...properties }).sql,
    });
  } catch (error) {
    await store.dropNamespace(session.namespace).catch(() => undefined);
    throw error;
  }
}

/** The properties that the owner of a database can change. The others concern the tables of all roles. */
const ownersProperties: ReadonlySet<string> = new Set<keyof SqlDatabase>([
  'comment',
  'settings',
  'extensions',
  'isTemplate',
  'refusesConnections',
]);

/** Changes the properties of a database, as part of the session's transaction. */
export async function changeDatabase(
  name: string,
  ddl: Ddl,
  change: (before: SqlDatabase) => SqlDatabase,
): Promise<void> {
  const { database, caller, namespace } = sessionIn(name, ddl, true);
  // The entry is hidden even from its owner.
  const session = new Session(database, embeddedCaller(namespace, backgroundWorker, caller.signal));
  if (!exists(session) && session.namespace !== ddl.session.namespace) throw unknownDatabase(name);
  session.schemaTransaction = ddl.session.schemaTransaction;
  const collections = new Collections(session, { handlesDependents: false });
  const before = session.schema.catalog().find(session.namespace, databaseEntryName)?.sql?.database;
  const changed = change(before ?? {});
  if (Object.keys(changed).some((each) => !ownersProperties.has(each))) sessionIn(name, ddl);
  const entry = entryOf({ ...before, ...changed });
  await (before === undefined
    ? collections.create(entry)
    : collections.alter(entry.name, { sql: { definition: entry.sql! } }));
}

export function alterDatabase({ dbname, options }: pg.AlterDatabaseStmt, ddl: Ddl): Promise<void> {
  const given = checkedOptions(options, 'ALTER DATABASE');
  const properties = propertiesOf(given);
  if (
    properties.refusesConnections === true &&
    namespaceOfDatabase(dbname!) === ddl.session.namespace
  )
    throw sqlError('22023', 'cannot disallow connections for current database');
  return changeDatabase(dbname!, ddl, (before) => {
    const limits = limitsAfter(before.limits, given);
    if (isDeepEqual(limits, before.limits)) return properties;
    mustSetLimits(ddl);
    return { ...properties, limits };
  });
}

const settingsMax = 100;

export function setForDatabase(
  { dbname, setstmt }: pg.AlterDatabaseSetStmt,
  ddl: Ddl,
): Promise<void> {
  return changeDatabase(dbname!, ddl, ({ settings = [] }) => ({
    settings: settingsAfter(settings, setstmt!, ddl),
  }));
}

/** Applies SET or RESET to the settings with which the sessions of a database or a role start. */
export function settingsAfter(
  before: readonly string[],
  setstmt: pg.VariableSetStmt,
  ddl: Ddl,
): string[] {
  const { kind, name = '' } = setstmt;
  if (kind === 'VAR_RESET_ALL') return [];
  const text = kind === 'VAR_SET_CURRENT' ? ddl.scope.setting(name) : assignedText(setstmt);
  const definition = changeableSetting(name);
  if (definition.isRestricted === true)
    throw unsupported(
      `a default of ${name} for a database or a role`,
      'Run SET in the sessions that need it.',
    );
  const added = text === undefined ? [] : [`${definition.name}=${settingValue(definition, text)}`];
  const settings = [...before.filter((each) => optionPair(each)[0] !== definition.name), ...added];
  if (settings.length > settingsMax)
    throw sqlError('54000', `a database or a role can have at most ${settingsMax} settings`);
  return settings;
}

export async function dropDatabase(
  { dbname, missing_ok, options }: pg.DropdbStmt,
  ddl: Ddl,
): Promise<void> {
  if (namespaceOfDatabase(dbname!) === ddl.session.namespace)
    throw sqlError('55006', 'cannot drop the currently open database');
  const session = sessionIn(dbname!, ddl, true);
  const { namespace, database } = session;
  if (
    builtInTemplates.includes(dbname!) ||
    databaseOf(database.store.catalog(), namespace).isTemplate === true
  )
    throw sqlError('42809', 'cannot drop a template database');
  if (databaseOf(database.store.catalog(), namespace).limits !== undefined) mustSetLimits(ddl);
  await awaitUnused(namespace, optionsOf(options).has('force'), ddl);
  if (exists(session))
    await ddl.scope.audited([{ namespace, operation: 'drop' }], () =>
      new Collections(session).dropAll(),
    );
  else if (missing_ok === true) ddl.notice(`database "${dbname}" does not exist, skipping`);
  else throw sqlError('3D000', `database "${dbname}" does not exist`);
}

const closing = { pollMs: 100, polls: 50 };

/** Gives the connections to a database some time to end, and with `isForced` closes them. @throws 55006 */
async function awaitUnused(
  namespace: string,
  isForced: boolean,
  { scope: { monitor }, session: { caller, database } }: Ddl,
): Promise<void> {
  for (let poll = 0; ; poll++) {
    const pids = await caller.wait(monitor.pidsIn(namespace));
    if (pids.length === 0) return;
    if (poll === closing.polls)
      throw sqlError(
        '55006',
        `database "${databaseNameOf(namespace)}" is being accessed by other users`,
        { hint: 'Close their connections, or add WITH (FORCE).' },
      );
    if (isForced) for (const pid of pids) await monitor.signal(pid, 'terminate');
    await caller.wait(database.env.timers.sleep(closing.pollMs));
  }
}
