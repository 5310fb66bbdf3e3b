// CREATE, ALTER and DROP PUBLICATION. Each table and schema knows the publications that list it, so it can be renamed.
import {
  sqlNameOf,
  sqlSchemaOf,
  type CollectionInfo,
  type SqlPublication,
  isPublishable,
  publicationsOf,
  entryWithOid,
} from '@themisdb/catalog';
import { sqlTree } from '@themisdb/planner';
import { sqlError, unsupported, type pg } from '@themisdb/sql';
import { readRecords } from '../../replication/records.ts';
import { oidOfName } from '../../system-catalog/names/oids.ts';
import { databaseOf } from '../../system-catalog/databases.ts';
import { mustPublication } from '../../system-catalog/publications.ts';
import { changeDatabase } from '../databases/database-statements.ts';
import { anyRelation, isOn, optionsOf, type Ddl } from '../ddl-context.ts';
import { schemaCollection } from '../databases/schema-statements.ts';

const allOperations = ['insert', 'update', 'delete', 'truncate'];
const publicationsMax = 100;

interface DroppedPublication extends SqlPublication {
  /** The number of the transaction's writes at the drop, and the tables of that time. Truncation gives a table a new id. */
  readonly writes: number;
  readonly tables: readonly CollectionInfo[];
}

/** The publications that each transaction has dropped, by name. */
const dropped = new WeakMap<object, Map<string, DroppedPublication>>();

interface PublicationChange {
  readonly tag: string;
  run(ddl: Ddl): Promise<void>;
}

/** Returns undefined unless the statement concerns a publication. */
export function publicationChangeOf(tree: pg.Node): PublicationChange | undefined {
  const change = changeOf(tree);
  return change && { tag: change.tag, run: (ddl) => fencingWriters(change, ddl) };
}

/**
 * Gives a new version to each table whose publications change. A write records its event according to the catalog that
 * it sees, so it must not commit under another one.
 */
async function fencingWriters(change: PublicationChange, ddl: Ddl): Promise<void> {
  const { schema } = ddl.session;
  const before = schema.catalog();
  await change.run(ddl);
  for (const table of ddl.everyCollection) {
    await ddl.pause();
    const old = publicationsOf(before.byId(table.id) ?? table, before);
    if (JSON.stringify(old) !== JSON.stringify(publicationsOf(table, schema.catalog())))
      await schema.alterCollection(table, {});
  }
}

function changeOf(tree: pg.Node): PublicationChange | undefined {
  if ('CreatePublicationStmt' in tree)
    return { tag: 'CREATE PUBLICATION', run: (ddl) => create(tree.CreatePublicationStmt, ddl) };
  if ('DropStmt' in tree && tree.DropStmt.removeType === 'OBJECT_PUBLICATION')
    return { tag: 'DROP PUBLICATION', run: (ddl) => drop(tree.DropStmt, ddl) };
  const tag = 'ALTER PUBLICATION';
  if ('AlterPublicationStmt' in tree)
    return { tag, run: (ddl) => alter(tree.AlterPublicationStmt, ddl) };
  if ('RenameStmt' in tree && tree.RenameStmt.renameType === 'OBJECT_PUBLICATION') {
    const { object, newname } = tree.RenameStmt;
    return {
      tag,
      run: (ddl) => save({ ...named(sqlTree.namesOf([object!])[0]!, ddl), name: newname! }, ddl),
    };
  }
  // A publication belongs to the owners of its database. Dumps have this statement.
  if ('AlterOwnerStmt' in tree && tree.AlterOwnerStmt.objectType === 'OBJECT_PUBLICATION')
    return {
      tag,
      run: (ddl) => save(named(sqlTree.namesOf([tree.AlterOwnerStmt.object!])[0]!, ddl), ddl),
    };
  return undefined;
}

function named(name: string, { session }: Ddl): SqlPublication {
  return mustPublication(session.schema.catalog(), session.namespace, name);
}

function save(publication: SqlPublication, ddl: Ddl): Promise<void> {
  return changeDatabase(ddl.scope.databaseName, ddl, ({ publications = [] }) => {
    const others = publications.filter(({ id }) => id !== publication.id);
    if (others.some(({ name }) => name === publication.name))
      throw sqlError('42710', `publication "${publication.name}" already exists`);
    if (others.length >= publicationsMax)
      throw sqlError('54000', `a database can have at most ${publicationsMax} publications`);
    return { publications: [...others, publication] };
  });
}

function parametersIn(options: readonly pg.Node[] | undefined): Partial<SqlPublication> {
  const given = optionsOf(options);
  for (const name of given.keys())
    if (name !== 'publish' && name !== 'publish_via_partition_root')
      throw sqlError('42601', `unrecognized publication parameter: "${name}"`);
  const viaRoot = given.get('publish_via_partition_root');
  const operations = given
    .get('publish')
    ?.toLowerCase()
    .split(/[\s,]+/)
    .filter((each) => each !== '');
  const unknown = operations?.find((each) => !allOperations.includes(each));
  if (unknown !== undefined)
    throw sqlError('42601', `unrecognized value for publication option "publish": "${unknown}"`);
  return {
    ...(operations && { operations }),
    ...(viaRoot !== undefined && { isViaRoot: isOn(viaRoot) }),
  };
}

async function membersIn(
  objects: readonly pg.Node[] | undefined,
  ddl: Ddl,
): Promise<CollectionInfo[]> {
  const members: CollectionInfo[] = [];
  for (const { name, pubtable } of sqlTree.nodesAs(objects, 'PublicationObjSpec')) {
    await ddl.pause();
    if ((pubtable?.whereClause ?? pubtable?.columns) !== undefined)
      throw unsupported(
        'a row filter or a column list in a publication',
        'Publish the whole table.',
      );
    const member =
      pubtable === undefined
        ? await schemaCollection(ddl.mustSchema(name ?? ddl.names.path.listed[0] ?? ''), ddl)
        : ddl.target(pubtable.relation!, anyRelation)!;
    if (pubtable !== undefined && !isPublishable(member))
      throw sqlError('22023', `cannot add relation "${sqlNameOf(member)}" to publication`, {
        detail:
          'Views, sequences, temporary tables, time series and collections that clients encrypt cannot be published.',
      });
    members.push(member);
  }
  return members;
}

async function setListed(
  members: readonly CollectionInfo[],
  id: number,
  isListed: boolean,
  ddl: Ddl,
): Promise<void> {
  for (const member of members) {
    const publications = [
      ...(member.access?.publications ?? []).filter((each) => each !== id),
      ...(isListed ? [id] : []),
    ];
    await ddl.changeAccess(member, {
      publications: publications.length > 0 ? publications : undefined,
    });
  }
}

function clear(id: number, ddl: Ddl): Promise<void> {
  return setListed(
    ddl.everyCollection.filter(({ access }) => access?.publications?.includes(id)),
    id,
    false,
    ddl,
  );
}

/**
 * A publication that one transaction drops and creates again has never been absent for a stream.
 * @throws 55000 if the transaction has written in between, which no stream could notice.
 */
async function identityOf(
  name: string,
  { session }: Ddl,
): Promise<Pick<SqlPublication, 'id' | 'createdAfter'>> {
  const { database, namespace, schemaTransaction } = session;
  const old = dropped.get(session.schema)?.get(name);
  const present = databaseOf(session.schema.catalog(), namespace).publications ?? [];
  if (old === undefined || present.some(({ id }) => id === old.id))
    return {
      id: oidOfName(`publication ${database.env.random.u32()}`),
      createdAfter: await database.store.changesEnd(),
    };
  const catalog = session.schema.catalog();
  const isReplaced = ({ id, oid, name: oldName }: CollectionInfo): boolean =>
    catalog.byId(id) === undefined &&
    (entryWithOid(catalog, namespace, oid) ?? catalog.find(namespace, oldName)) !== undefined;
  if (old.writes !== schemaTransaction?.writes || old.tables.some(isReplaced))
    for (const slot of (await readRecords(database, 'slot')).values())
      if (slot.namespace === namespace)
        throw sqlError(
          '55000',
          `replication slot "${slot.name}" would miss the writes since publication "${name}" was dropped`,
          {
            hint: 'Create the publication again before the transaction writes, or alter it instead.',
          },
        );
  return old;
}

async function create(
  { pubname, options, pubobjects, for_all_tables = false }: pg.CreatePublicationStmt,
  ddl: Ddl,
): Promise<void> {
  const { id, createdAfter } = await identityOf(pubname!, ddl);
  await save(
    {
      id,
      createdAfter,
      name: pubname!,
      hasAllTables: for_all_tables,
      operations: allOperations,
      ...parametersIn(options),
    },
    ddl,
  );
  await setListed(await membersIn(pubobjects, ddl), id, true, ddl);
  ddl.auditAccess();
}

async function alter(
  { pubname, options, pubobjects, action }: pg.AlterPublicationStmt,
  ddl: Ddl,
): Promise<void> {
  const publication = named(pubname!, ddl);
  await save({ ...publication, ...parametersIn(options) }, ddl);
  if (pubobjects === undefined) return;
  if (publication.hasAllTables)
    throw sqlError('55000', `publication "${pubname}" is defined as FOR ALL TABLES`);
  if (action === 'AP_SetObjects') await clear(publication.id, ddl);
  const [members, adds] = [await membersIn(pubobjects, ddl), action !== 'AP_DropObjects'];
  const wrong = members.find(
    ({ access }) => (access?.publications ?? []).includes(publication.id) === adds,
  );
  if (wrong !== undefined)
    throw sqlError(
      adds ? '42710' : '42704',
      `"${sqlNameOf(wrong) || sqlSchemaOf(wrong)}" is ${adds ? 'already' : 'not'} a member of publication "${pubname}"`,
    );
  await setListed(members, publication.id, adds, ddl);
}

async function drop({ objects, missing_ok }: pg.DropStmt, ddl: Ddl): Promise<void> {
  for (const name of sqlTree.namesOf(objects)) {
    if (
      missing_ok === true &&
      ddl.names.database.publications?.some((each) => each.name === name) !== true
    ) {
      ddl.notice(`publication "${name}" does not exist, skipping`);
      continue;
    }
    const publication = named(name, ddl);
    const { id } = publication;
    const { schema, schemaTransaction } = ddl.session;
    if (schemaTransaction !== undefined)
      dropped.set(
        schema,
        new Map(dropped.get(schema)).set(name, {
          ...publication,
          writes: schemaTransaction.writes,
          tables: ddl.everyCollection,
        }),
      );
    await changeDatabase(ddl.scope.databaseName, ddl, ({ publications = [] }) => ({
      publications: publications.filter((each) => each.id !== id),
    }));
    await clear(id, ddl);
  }
}
