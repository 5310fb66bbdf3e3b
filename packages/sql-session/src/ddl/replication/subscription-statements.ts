// CREATE, ALTER and DROP SUBSCRIPTION. The job in subscriber/ follows the definitions in the catalog.
import { databaseEntryName, type SqlSubscription, oidOfCollection } from '@themisdb/catalog';
import { formatLsn, parseLsn } from '@themisdb/pgwire';
import { sqlTree } from '@themisdb/planner';
import {
  type pg,
  quoteLiteral,
  sqlError,
  sqlstateOf,
  tryParseBoolean,
  unsupported,
} from '@themisdb/sql';
import type { RemoteConnection } from '../../replication/publisher.ts';
import {
  changeRecord,
  type SubscribedTable,
  type SubscriptionSource,
} from '../../replication/records.ts';
import { mustBeSlotName } from '../../replication/slots.ts';
import { allSubscriptions, detachedSubscription } from '../../system-catalog/publications.ts';
import { changeDatabase } from '../databases/database-statements.ts';
import { optionsOf, type Ddl } from '../ddl-context.ts';

/** The job registry runs this many jobs of a type. */
const subscriptionsMax = 16;
/** These only tune how PostgreSQL transfers and commits the same changes. */
const tuning = ['binary', 'streaming', 'synchronous_commit'];

/** Returns undefined unless the statement concerns a subscription. */
export function subscriptionChangeOf(
  tree: pg.Node,
): { readonly tag: string; run(ddl: Ddl): Promise<void> } | undefined {
  const change = (
    verb: string,
    run: (ddl: Ddl) => Promise<void>,
  ): ReturnType<typeof subscriptionChangeOf> => ({
    tag: `${verb} SUBSCRIPTION`,
    run(ddl) {
      if (!ddl.session.privileges.isSuperuser(ddl.session.caller.principal))
        throw sqlError('42501', `must be superuser to ${verb.toLowerCase()} subscriptions`);
      ddl.scope.roles.mustRunTrustedCode();
      ddl.auditAccess();
      return run(ddl);
    },
  });
  if ('CreateSubscriptionStmt' in tree)
    return change('CREATE', (ddl) => create(tree.CreateSubscriptionStmt, ddl));
  if ('AlterSubscriptionStmt' in tree)
    return change('ALTER', (ddl) => alter(tree.AlterSubscriptionStmt, ddl));
  if ('DropSubscriptionStmt' in tree)
    return change('DROP', (ddl) => drop(tree.DropSubscriptionStmt, ddl));
  if ('RenameStmt' in tree && tree.RenameStmt.renameType === 'OBJECT_SUBSCRIPTION')
    return change('ALTER', (ddl) =>
      save(
        {
          ...named(sqlTree.namesOf([tree.RenameStmt.object!])[0]!, ddl),
          name: tree.RenameStmt.newname!,
        },
        ddl,
      ),
    );
  // A subscription belongs to all superusers. Dumps have this statement.
  if ('AlterOwnerStmt' in tree && tree.AlterOwnerStmt.objectType === 'OBJECT_SUBSCRIPTION')
    return change('ALTER', (ddl) =>
      save(named(sqlTree.namesOf([tree.AlterOwnerStmt.object!])[0]!, ddl), ddl),
    );
  return undefined;
}

class Options {
  readonly given: ReadonlyMap<string, string>;

  constructor(nodes: readonly pg.Node[] | undefined, known: readonly string[]) {
    this.given = optionsOf(nodes);
    const unknown = [...this.given.keys()].find((name) => ![...known, ...tuning].includes(name));
    if (unknown !== undefined)
      throw sqlError('42601', `unrecognized subscription parameter: "${unknown}"`, {
        hint: `The parameters are ${known.join(', ')}.`,
      });
    if ((this.given.get('origin') ?? 'any') !== 'any')
      throw unsupported(
        'a subscription whose origin is not "any"',
        'Replicate in one direction only.',
      );
  }

  flag(name: string, otherwise: boolean): boolean {
    const value = this.given.has(name) ? tryParseBoolean(this.given.get(name)!) : otherwise;
    if (value === undefined) throw sqlError('42601', `${name} requires a Boolean value`);
    return value;
  }

  slot(otherwise: string | undefined): string | undefined {
    const name = this.given.get('slot_name') ?? otherwise;
    return name === undefined || name === 'none' ? undefined : mustBeSlotName(name);
  }
}

function named(name: string, { names }: Ddl): SqlSubscription {
  const found = names.database.subscriptions?.find((each) => each.name === name);
  if (found === undefined) throw sqlError('42704', `subscription "${name}" does not exist`);
  return found;
}

function save(subscription: SqlSubscription, ddl: Ddl): Promise<void> {
  const { id, name, revision, slot, isEnabled, publications } = subscription;
  if (slot === undefined && isEnabled)
    throw sqlError('55000', 'an enabled subscription needs a slot name', {
      hint: 'Disable the subscription first.',
    });
  if (publications.length === 0)
    throw sqlError('42P17', 'cannot drop all the publications from a subscription');
  return changeDatabase(ddl.scope.databaseName, ddl, ({ subscriptions = [] }) => {
    const others = subscriptions.filter((each) => each.id !== id);
    if (others.some((each) => each.name === name))
      throw sqlError('42710', `subscription "${name}" already exists`);
    return { subscriptions: [...others, { ...subscription, revision: revision + 1 }] };
  });
}

/** Unlike its oid, the id of the entry differs in every copy of the database. */
const entryId = ({ session }: Ddl): number =>
  session.schema.catalog().find(session.namespace, databaseEntryName)!.id;

/** The record of another database, from which this one was restored or cloned, counts as absent and is left alone. */
async function changeSource(
  id: number,
  ddl: Ddl,
  change: (before: SubscriptionSource | undefined) => SubscriptionSource | undefined = (same) =>
    same,
): Promise<SubscriptionSource | undefined> {
  const isForeign = (source: SubscriptionSource | undefined): boolean =>
    source !== undefined && source.entryId !== entryId(ddl);
  const after = await changeRecord(
    ddl.session.database,
    ['source', id],
    (before) => (isForeign(before) ? before : change(before)),
    ddl.session.schemaTransaction,
  );
  return isForeign(after) ? undefined : after;
}

async function withPublisher<Result>(
  connection: string,
  ddl: Ddl,
  work: (publisher: RemoteConnection) => Promise<Result>,
): Promise<Result> {
  const connect = ddl.scope.engine.host.connectToPublisher;
  if (connect === undefined)
    throw unsupported('a subscription in an embedded database', 'Start a server.');
  const publisher = await connect(connection, ddl.session.caller.signal);
  return await work(publisher).finally(() => publisher.close());
}

/** Lists the published tables, each of which must exist here. */
async function fetchTables(
  publisher: RemoteConnection,
  publications: readonly string[],
  copies: boolean,
  ddl: Ddl,
): Promise<SubscribedTable[]> {
  const existing = (await publisher.query('SELECT pubname FROM pg_catalog.pg_publication')).flat();
  const missing = publications.find((name) => !existing.includes(name));
  if (missing !== undefined)
    throw sqlError('42704', `publication "${missing}" does not exist on the publisher`, {
      hint: 'Run CREATE PUBLICATION there.',
    });
  const rows = await publisher.query(
    `SELECT DISTINCT schemaname, tablename, c.oid FROM pg_catalog.pg_publication_tables
      JOIN pg_catalog.pg_namespace n ON nspname = schemaname JOIN pg_catalog.pg_class c ON relnamespace = n.oid AND relname = tablename
      WHERE pubname IN (${publications.map(quoteLiteral).join()}) ORDER BY 1, 2`,
  );
  return rows.map(([schema, name, remoteOid]) => {
    const local = ddl.target({ schemaname: schema!, relname: name! }, ['table'])!;
    return {
      oid: oidOfCollection(local),
      remoteOid: Number(remoteOid),
      schema: schema!,
      name: name!,
      copiedLsn: copies ? undefined : '0/0',
    };
  });
}

function mustBeAlone(words: string, { scope }: Ddl): void {
  if (scope.block.isExplicit)
    throw sqlError('25001', `${words} cannot run inside a transaction block`);
}

/** A standby keeps only the slots that are marked for failover, which a primary can do from version 17 on. */
const canFailOverQuery =
  "SELECT current_setting('server_version_num')::int >= 170000 AND NOT pg_is_in_recovery()";

/** The last slot that each session has created, because a statement is repeated after it has waited for a lock. */
const createdSlots = new WeakMap<object, string>();

async function create(
  { subname, conninfo = '', publication, options: nodes }: pg.CreateSubscriptionStmt,
  ddl: Ddl,
): Promise<void> {
  const options = new Options(nodes, [
    'connect',
    'create_slot',
    'enabled',
    'slot_name',
    'copy_data',
    'failover',
    'origin',
  ]);
  const [connects, slot, publications] = [
    options.flag('connect', true),
    options.slot(subname),
    sqlTree.namesOf(publication),
  ];
  const excluded = ['enabled', 'create_slot', 'copy_data'].find(
    (name) => !connects && options.flag(name, false),
  );
  if (excluded !== undefined)
    throw sqlError(
      '42601',
      `connect = false and ${excluded} = true are mutually exclusive options`,
    );
  const createsSlot = options.flag('create_slot', connects) && slot !== undefined;
  if (createsSlot) mustBeAlone('CREATE SUBSCRIPTION ... WITH (create_slot = true)', ddl);
  if (allSubscriptions(ddl.session.schema.catalog()).length >= subscriptionsMax)
    throw sqlError('53400', `a cluster can have at most ${subscriptionsMax} subscriptions`, {
      hint: 'One subscription can follow several publications.',
    });
  const id = await ddl.takeOids({ schema: 'pg_catalog', name: '' }, 1);
  await save(
    {
      id,
      name: subname!,
      publications,
      slot,
      isEnabled: options.flag('enabled', connects),
      revision: 0,
    },
    ddl,
  );
  const record = (tables: readonly SubscribedTable[]): Promise<unknown> =>
    changeSource(id, ddl, () => ({ connection: conninfo, entryId: entryId(ddl), tables }));
  if (!connects) return void (await record([]));
  await withPublisher(conninfo, ddl, async (publisher) => {
    await record(await fetchTables(publisher, publications, options.flag('copy_data', true), ddl));
    const mark = `${ddl.scope.transactionIds.own()} ${slot}`;
    if (!createsSlot || createdSlots.get(ddl.scope) === mark) return;
    const [[canFailOver] = []] = await publisher.query(canFailOverQuery);
    const failover = options.flag('failover', canFailOver === 't');
    if (failover && canFailOver !== 't')
      throw unsupported(
        'failover = true with this publisher',
        'It needs a primary server of PostgreSQL 17 or later.',
      );
    const slotOptions = failover ? "(SNAPSHOT 'nothing', FAILOVER)" : 'NOEXPORT_SNAPSHOT';
    await publisher.query(`CREATE_REPLICATION_SLOT "${slot}" LOGICAL pgoutput ${slotOptions}`);
    createdSlots.set(ddl.scope, mark);
    ddl.notice(`created replication slot "${slot}" on publisher`);
  });
}

async function alter(
  { kind, subname, conninfo = '', publication, options: nodes }: pg.AlterSubscriptionStmt,
  ddl: Ddl,
): Promise<void> {
  const old = named(subname!, ddl);
  if (kind === 'ALTER_SUBSCRIPTION_ENABLED')
    return await save(
      { ...old, isEnabled: new Options(nodes, ['enabled']).flag('enabled', true) },
      ddl,
    );
  if (kind === 'ALTER_SUBSCRIPTION_OPTIONS') {
    const options = new Options(nodes, ['slot_name', 'failover', 'origin']);
    const changed = { ...old, slot: options.slot(old.slot) };
    await save(changed, ddl);
    if (options.given.has('failover'))
      await setFailover(changed, options.flag('failover', true), ddl);
    return;
  }
  if (kind === 'ALTER_SUBSCRIPTION_SKIP') {
    const lsn = new Options(nodes, ['lsn']).given.get('lsn') ?? 'none';
    return await save(
      { ...old, skippedLsn: lsn === 'none' ? undefined : formatLsn(parseLsn(lsn)) },
      ddl,
    );
  }
  const source = await changeSource(old.id, ddl);
  if (source === undefined) throw detachedSubscription(old.name);
  const given = sqlTree.namesOf(publication);
  const others =
    kind === 'ALTER_SUBSCRIPTION_SET_PUBLICATION'
      ? []
      : old.publications.filter((name) => !given.includes(name));
  const publications =
    kind === 'ALTER_SUBSCRIPTION_DROP_PUBLICATION' ? others : [...others, ...given];
  await save({ ...old, publications }, ddl);
  if (kind === 'ALTER_SUBSCRIPTION_CONNECTION')
    return void (await changeSource(old.id, ddl, (now) => ({ ...now!, connection: conninfo })));
  const options = new Options(nodes, ['refresh', 'copy_data']);
  if (!options.flag('refresh', true)) return;
  const tables = await withPublisher(source.connection, ddl, (publisher) =>
    fetchTables(publisher, publications, options.flag('copy_data', true), ddl),
  );
  await changeSource(old.id, ddl, (now) => ({
    ...now!,
    tables: tables.map((table) => ({
      ...table,
      copiedLsn: (now!.tables.find(({ oid }) => oid === table.oid) ?? table).copiedLsn,
    })),
  }));
}

async function setFailover(
  { id, name, slot, isEnabled }: SqlSubscription,
  failover: boolean,
  ddl: Ddl,
): Promise<void> {
  if (isEnabled || slot === undefined)
    throw sqlError('55000', 'only a disabled subscription with a slot can change "failover"');
  mustBeAlone('ALTER SUBSCRIPTION ... SET (failover)', ddl);
  const source = await changeSource(id, ddl);
  if (source === undefined) throw detachedSubscription(name);
  await withPublisher(source.connection, ddl, (publisher) =>
    publisher.query(`ALTER_REPLICATION_SLOT "${slot}" (FAILOVER ${failover})`),
  );
}

async function drop({ subname, missing_ok }: pg.DropSubscriptionStmt, ddl: Ddl): Promise<void> {
  if (
    missing_ok === true &&
    ddl.names.database.subscriptions?.some(({ name }) => name === subname) !== true
  )
    return ddl.notice(`subscription "${subname}" does not exist, skipping`);
  const { id, slot } = named(subname!, ddl);
  await changeDatabase(ddl.scope.databaseName, ddl, ({ subscriptions = [] }) => ({
    subscriptions: subscriptions.filter((each) => each.id !== id),
  }));
  const source = await changeSource(id, ddl);
  if (source === undefined) return;
  for (const kind of ['source', 'origin', 'status'] as const)
    await changeRecord(
      ddl.session.database,
      [kind, id],
      () => undefined,
      ddl.session.schemaTransaction,
    );
  if (slot === undefined) return;
  mustBeAlone('DROP SUBSCRIPTION', ddl);
  try {
    await withPublisher(source.connection, ddl, async (publisher) => {
      // The job holds the slot until this transaction commits.
      await publisher.query(
        `SELECT pg_catalog.pg_terminate_backend(active_pid) FROM pg_catalog.pg_replication_slots WHERE slot_name = '${slot}' AND active`,
      );
      await publisher.query(`DROP_REPLICATION_SLOT "${slot}" WAIT`);
    });
    ddl.notice(`dropped replication slot "${slot}" on publisher`);
  } catch (error) {
    if (sqlstateOf(error) === '42704') return;
    throw sqlError(
      sqlstateOf(error),
      `could not drop replication slot "${slot}" on publisher: ${(error as Error).message}`,
      {
        hint: 'To drop only the subscription, first run ALTER SUBSCRIPTION ... DISABLE and ALTER SUBSCRIPTION ... SET (slot_name = NONE).',
      },
    );
  }
}
