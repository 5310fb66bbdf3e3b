// CREATE, ALTER and DROP SCHEMA. The schema `public` always exists: DROP SCHEMA empties it, and closes it to all roles.

import {
  collectionNameOf,
  isTemporary,
  sqlKindOf,
  type CollectionInfo,
  type ObjectAccess,
  bySchema,
} from '@themisdb/catalog';
import {
  actingAs,
  backgroundWorker,
  grantsOf,
  mustBeAllowed,
  publicSchemaName,
} from '@themisdb/database';
import { sqlTree } from '@themisdb/planner';
import { quoteIdentifier, sqlError, sqlTokens, type ParsedStatement, type pg } from '@themisdb/sql';
import { publicSchemaComment } from '../../system-catalog/tables/descriptions.ts';
import { qualifiedNameOf, type Ddl } from '../ddl-context.ts';
import { dependedOn, ownersOf } from '../dependencies.ts';
import { dropObjects } from '../drop-objects.ts';
import { creatorOf, grantsOfNew, ownership } from '../access/access-lists.ts';
import { giveTo, mustBeRealRole } from '../access/owners.ts';
import { move } from '../rename.ts';
import { moveExtensions } from './extension-statements.ts';

function contentsOf(schema: string, ddl: Ddl): readonly CollectionInfo[] {
  return ddl.lookup(bySchema, schema);
}

/** Returns the collection that stands for a schema, which has its comment. It is created if necessary. */
export async function schemaCollection(schema: string, ddl: Ddl): Promise<CollectionInfo> {
  ddl.mustManage(collectionNameOf('', schema));
  const found = contentsOf(schema, ddl).find(({ sql }) => sql?.kind === 'schema');
  return (
    found ??
    ddl.create(
      { schema, name: '' },
      {
        model: 'relational',
        columns: [],
        sql: { kind: 'schema', ...(schema === 'public' && { comment: publicSchemaComment }) },
      },
    )
  );
}

/** Only the `public` of a new database is open to every role, so a closed one replaces it when it is dropped or renamed. */
export async function closePublic(ddl: Ddl): Promise<void> {
  await ddl.scope.roles.as(backgroundWorker, async () =>
    ddl.changeAccess(await schemaCollection('public', ddl), { grants: [] }),
  );
}

/** Gives the caller a schema that takes or leaves the name `public`, unless it has an owner. */
function claimed({ access }: CollectionInfo, { session }: Ddl): ObjectAccess | undefined {
  if ((access?.owner ?? access?.creator) !== undefined) return undefined;
  return ownership({ name: publicSchemaName }, creatorOf(session), session);
}

function isClosedPublic({ name, access }: CollectionInfo): boolean {
  return (
    name === publicSchemaName &&
    access?.grants?.length === 0 &&
    (access.owner ?? access.creator) === undefined &&
    access.defaults === undefined
  );
}

/** Returns whether a new schema can have a name, and then makes room for it. */
async function claimName(name: string, ddl: Ddl, mayExist: boolean = false): Promise<boolean> {
  ddl.mustManage(collectionNameOf('', name));
  if (name.startsWith('pg_'))
    throw sqlError('42939', `unacceptable schema name "${name}"`, {
      detail: 'The prefix "pg_" is reserved for system schemas.',
    });
  const contents = contentsOf(name, ddl);
  if (name !== 'information_schema' && contents.every(isClosedPublic)) {
    if (name === 'public' && mayExist) return false;
    if (contents.length > 0) await dropObjects(contents, false, ddl);
    return true;
  }
  if (!mayExist) throw sqlError('42P06', `schema "${name}" already exists`);
  ddl.notice(`schema "${name}" already exists, skipping`, '42P06');
  return false;
}

export async function createSchema(
  { schemaname, authrole, schemaElts, if_not_exists }: pg.CreateSchemaStmt,
  ddl: Ddl,
): Promise<void> {
  const { scope, session } = ddl;
  const name =
    schemaname ?? scope.roles.written(authrole!, scope.setting('session_authorization')!);
  // The grammar allows no elements with IF NOT EXISTS.
  if (!(await claimName(name, ddl, if_not_exists))) return;
  const schema = await schemaCollection(name, ddl);
  if (name === 'public') await ddl.changeAccess(schema, { grants: [], ...claimed(schema, ddl) });
  if (authrole !== undefined) await giveTo(authrole, ddl.current(schema)!, ddl);
  const owner = authrole && ddl.current(schema)!.access?.owner;
  if (owner !== undefined && name !== 'public')
    await ddl.changeAccess(schema, { grants: grantsOfNew(schema, owner, session) });
  if (schemaElts === undefined) return;
  if (authrole !== undefined) {
    mustBeRealRole(authrole, 'CREATE SCHEMA with elements');
    // `giveTo` only warns of an unknown role.
    ddl.role(authrole);
  }
  if (owner === undefined) return await createElements(name, ddl);
  const { current } = scope.roles;
  const definerIn = current.type === 'user' ? current.definerIn : undefined;
  await scope.roles.as(actingAs(current, owner, definerIn, scope.temporarySchema), () =>
    createElements(name, ddl),
  );
}

const elementOrder = [
  'CreateSeqStmt',
  'CreateStmt',
  'ViewStmt',
  'IndexStmt',
  'CreateTrigStmt',
  'GrantStmt',
];

/** Runs the statements inside CREATE SCHEMA, with the new schema at the front of the search path. */
async function createElements(schema: string, ddl: Ddl): Promise<void> {
  const {
    scope,
    statement: { text },
  } = ddl;
  const starts = [...sqlTokens(text)]
    .filter((token) => /^(create|grant)$/i.test(token.text))
    .slice(1)
    .map(({ start }) => start);
  const rank = ({ tree }: ParsedStatement): number =>
    elementOrder.indexOf(sqlTree.typeOfNode(tree));
  const elements = starts
    .map((start, i) => ddl.parse(text.slice(start, starts[i + 1])))
    .sort((a, b) => rank(a) - rank(b));
  const path = scope.setting('search_path');
  scope.changeSetting('search_path', `${quoteIdentifier(schema)}, ${path}`, true);
  try {
    for (const element of elements) {
      await ddl.pause();
      const { relation, view, sequence } = Object.values(element.tree)[0] as Partial<
        Record<string, pg.RangeVar>
      >;
      const { schemaname = schema } = relation ?? view ?? sequence ?? {};
      if (schemaname !== schema)
        throw sqlError(
          '42P15',
          `CREATE specifies a schema (${schemaname}) different from the one being created (${schema})`,
        );
      await ddl.run(element);
    }
  } finally {
    scope.changeSetting('search_path', path, true);
  }
}

export async function dropSchemas(
  { objects, behavior, missing_ok }: pg.DropStmt,
  ddl: Ddl,
): Promise<void> {
  const cascades = behavior === 'DROP_CASCADE';
  const given = sqlTree.namesOf(objects).flatMap((name) => {
    if (missing_ok === true && name !== 'pg_temp' && !ddl.names.path.existing.has(name)) {
      ddl.notice(`schema "${name}" does not exist, skipping`);
      return [];
    }
    // It need not have an entry among its contents.
    if (name === 'public')
      mustBeAllowed(
        ddl.session.caller,
        'collection:manage',
        ddl.session.privileges.isAllowed,
        publicSchemaName,
      );
    const contents = contentsOf(ddl.mustSchema(name), ddl);
    for (const each of contents) ddl.mustManage(each.name);
    const object = contents.find((each) => sqlKindOf(each) !== 'schema');
    if (object !== undefined && !cascades) throw dependedOn(`schema ${name}`, object, ddl);
    return contents;
  });
  await dropObjects([...new Set(given)], cascades, ddl);
  for (const name of sqlTree.namesOf(objects)) await moveExtensions(name, undefined, ddl);
  if (sqlTree.namesOf(objects).includes('public')) await closePublic(ddl);
}

export async function renameSchema({ subname, newname }: pg.RenameStmt, ddl: Ddl): Promise<void> {
  const [from, schema] = [ddl.mustSchema(subname!), newname!];
  if (isTemporary(from)) throw sqlError('0A000', 'cannot rename a temporary schema');
  if (from === schema) throw sqlError('42P06', `schema "${schema}" already exists`);
  await claimName(schema, ddl);
  const contents = contentsOf(from, ddl);
  for (const { name } of contents) ddl.mustManage(name);
  const entry = await schemaCollection(from, ddl);
  // The initial owner and privileges of a schema depend on its name.
  if ([from, schema].includes('public'))
    await ddl.changeAccess(entry, { grants: grantsOf(entry), ...claimed(entry, ddl) });
  await ddl.redefine(ddl.current(entry)!, {}, { schema, name: '' });
  await moveExtensions(from, schema, ddl);
  // A table takes its sequences with it.
  for (const each of contents.filter(
    (other) => sqlKindOf(other) !== 'schema' && ownersOf(other, ddl).length === 0,
  ))
    await move(ddl.collections.get(each.name), { ...qualifiedNameOf(each), schema }, ddl);
  if (from === 'public') await closePublic(ddl);
}
