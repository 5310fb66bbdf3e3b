import { sqlTree } from '@themisdb/planner';
import { sqlError, unsupported, type pg } from '@themisdb/sql';
import type { SqlExtension } from '@themisdb/catalog';
import { optionsOf, type Ddl } from '../ddl-context.ts';
import {
  availableExtensions,
  extensionsUsedBy,
  initialExtensions,
  installedExtensions,
} from '../../system-catalog/extensions.ts';
import { changeDatabase } from './database-statements.ts';
import { dependedOn } from '../dependencies.ts';

// CREATE, ALTER and DROP EXTENSION. See system-catalog/extensions.ts.

function changeList(
  ddl: Ddl,
  change: (before: readonly SqlExtension[]) => readonly SqlExtension[],
): Promise<void> {
  return changeDatabase(ddl.scope.databaseName, ddl, ({ extensions = initialExtensions }) => ({
    extensions: change(extensions),
  }));
}

function isInstalled(name: string, { names }: Ddl): boolean {
  return installedExtensions(names).some((each) => each.name === name);
}

export async function createExtension(
  { extname, if_not_exists, options }: pg.CreateExtensionStmt,
  ddl: Ddl,
): Promise<void> {
  const name = extname!;
  const available = availableExtensions.get(name);
  if (available === undefined)
    throw unsupported(
      `the extension "${name}"`,
      `These are built in: ${[...availableExtensions.keys()].join(', ')}.`,
    );
  if ((ddl.names.database.extensions ?? initialExtensions).some((each) => each.name === name)) {
    if (if_not_exists === true)
      return ddl.notice(`extension "${name}" already exists, skipping`, '42710');
    throw sqlError('42710', `extension "${name}" already exists`);
  }
  const given = optionsOf(options);
  if ((given.get('new_version') ?? available.version) !== available.version)
    ddl.notice(
      `using version "${available.version}" of extension "${name}", which is the only one`,
    );
  const schema =
    name === 'plpgsql'
      ? 'pg_catalog'
      : (given.get('schema') ?? ddl.names.path.listed[0] ?? 'public');
  if (schema !== 'pg_catalog') ddl.mustSchema(schema);
  await changeList(ddl, (before) => [...before, { name, schema, comment: available.comment }]);
}

export function changeExtension(
  name: string,
  patch: Partial<SqlExtension>,
  ddl: Ddl,
): Promise<void> {
  if (!isInstalled(name, ddl)) throw sqlError('42704', `extension "${name}" does not exist`);
  return changeList(ddl, () =>
    installedExtensions(ddl.names).map((each) =>
      each.name === name ? { ...each, ...patch } : each,
    ),
  );
}

export async function dropExtensions(
  { objects, missing_ok, behavior }: pg.DropStmt,
  ddl: Ddl,
): Promise<void> {
  for (const name of sqlTree.namesOf(objects)) {
    await ddl.pause();
    if (!isInstalled(name, ddl)) {
      if (missing_ok !== true) throw sqlError('42704', `extension "${name}" does not exist`);
      ddl.notice(`extension "${name}" does not exist, skipping`);
      continue;
    }
    const user = ddl.everyCollection.find((each) => extensionsUsedBy(each).includes(name));
    if (user !== undefined)
      throw behavior === 'DROP_CASCADE'
        ? unsupported(
            `dropping the extension "${name}" together with the parts of ${ddl.shown(user)} that use it`,
            'Drop those columns, defaults or indexes first.',
          )
        : dependedOn(`extension ${name}`, user, ddl);
    await changeList(ddl, (before) => before.filter((each) => each.name !== name));
  }
}

/** Follows a schema that is renamed, or without `to` one that is dropped. */
export async function moveExtensions(
  from: string,
  to: string | undefined,
  ddl: Ddl,
): Promise<void> {
  if (ddl.names.database.extensions?.some(({ schema }) => schema === from) === true)
    await changeList(ddl, (before) =>
      before.flatMap((each) =>
        each.schema !== from ? each : to === undefined ? [] : { ...each, schema: to },
      ),
    );
}
