import { refusedForBrowsers, schemaEntryOf, type Securable } from '@themisdb/database';
import {
  databaseNameOf,
  namespaceOfDatabase,
  type SqlDatabase,
  type CollationRef,
  entryOfCollation,
} from '@themisdb/catalog';
import { zoneNames } from '@themisdb/models';
import { defaultNamespace } from '@themisdb/protocol';
import { offsetText, textSearchConfigs, tryTimeZone, zoneAbbreviations } from '@themisdb/sql';
import { nameOfCollation } from '@themisdb/planner';
import { amountOf } from '../../settings/setting-definitions.ts';
import { builtInTemplates, databaseOf } from '../databases.ts';
import { availableExtensions, extensionOid, installedExtensions } from '../extensions.ts';
import {
  builtInDatabaseOids,
  databaseOid,
  ownerOid,
  tablespaceOid,
  fixedSchemaOid,
} from '../names/oids.ts';
import { aclOf, ownerOidOf } from './access-rows.ts';
import type { SessionCatalog } from '../session-catalog.ts';
import type { RowSource, SystemRow } from './system-row.ts';
import { classOid } from './system-tables.ts';

// The rows of the tables in `pg_catalog` that describe the server, its databases and the session.

/** The databases that the user may see. The default one is listed under both its names. */
export function visibleDatabases({
  session,
  whole,
}: SessionCatalog): (SqlDatabase & { readonly name: string; readonly oid: number })[] {
  const { database, caller, namespace: own } = session;
  const maySee = (namespace: string): boolean =>
    !namespace.startsWith('_') &&
    database.isAllowed(caller.principal, { permission: 'collection:read', namespace });
  const stored = [...new Set([own, ...whole.namespaces().filter(maySee)])].flatMap((namespace) =>
    [databaseNameOf(namespace), ...(namespace === defaultNamespace ? ['postgres'] : [])].map(
      (name, i) => ({
        ...databaseOf(whole, namespace),
        name,
        oid: i === 0 ? databaseOid(whole, namespace) : builtInDatabaseOids[name]!,
      }),
    ),
  );
  return [
    ...stored,
    ...builtInTemplates.map((name) => ({
      name,
      oid: builtInDatabaseOids[name]!,
      isTemplate: true,
      refusesConnections: true,
    })),
  ];
}

const entryOfDatabase = (name: string, { whole }: SessionCatalog): Securable =>
  schemaEntryOf(whole, namespaceOfDatabase(name), 'pg_catalog');

function extensionVersions(catalog: SessionCatalog): SystemRow[] {
  return [...availableExtensions].map(([name, { version, comment }]) => {
    const installed = installedExtensions(catalog).some((each) => each.name === name);
    return {
      name,
      version,
      default_version: version,
      installed,
      installed_version: installed ? version : null,
      superuser: false,
      trusted: true,
      relocatable: name !== 'plpgsql',
      comment,
    };
  });
}

function* timeZoneRows({ statement }: SessionCatalog): Generator<SystemRow> {
  const { nowMs } = statement!.scope.context;
  const thirdOfYearMs = 122 * 86_400_000;
  for (const name of new Set([...zoneNames(), 'UTC', 'Etc/UTC', 'GMT'])) {
    const offsets = [0, 1, 2].map((n) => tryTimeZone(name)!.offset(nowMs + n * thirdOfYearMs));
    const abbrev = /(UTC|GMT)$/.exec(name)?.[0] ?? offsetText(offsets[0]!).replace(':', '');
    yield {
      name,
      abbrev,
      utc_offset: [0, 0, 1000 * offsets[0]!],
      is_dst: offsets[0]! > Math.min(...offsets),
    };
  }
}

function collationRow(oid: number, collation: CollationRef, catalog: SessionCatalog): SystemRow {
  const entry = entryOfCollation(collation, catalog.whole, catalog.session.namespace);
  const { schema, name } = nameOfCollation(collation, catalog.collationNames);
  const locale = entry ? entry.sql!.collation!.locale : /(.*)-x-icu$/.exec(name)?.[1];
  const isIcu = entry ? entry.sql!.collation!.provider === 'icu' : locale !== undefined;
  return {
    oid,
    collname: name,
    collnamespace: catalog.relations.schemaOid(schema),
    collowner: entry ? ownerOidOf(entry, catalog) : ownerOid,
    collprovider: collation === 'default' ? 'd' : isIcu ? 'i' : 'c',
    ...(isIcu
      ? { colliculocale: locale, colllocale: locale }
      : { collcollate: locale, collctype: locale }),
    collisdeterministic: true,
    collencoding: entry && !isIcu ? 6 : -1,
  };
}

export const serverRows: Readonly<Record<string, RowSource>> = {
  pg_namespace: (catalog) =>
    catalog.relations.schemas.map((nspname) => {
      const entry = schemaEntryOf(catalog.whole, catalog.session.namespace, nspname);
      const isOwn = nspname !== 'pg_catalog';
      return {
        oid: catalog.relations.schemaOid(nspname),
        nspname,
        nspowner: isOwn ? ownerOidOf(entry, catalog) : ownerOid,
        nspacl: isOwn ? aclOf(entry, catalog, nspname === 'public') : null,
      };
    }),
  pg_extension: (catalog) =>
    installedExtensions(catalog).map(({ name, schema }) => ({
      oid: extensionOid(name, catalog),
      extname: name,
      extversion: availableExtensions.get(name)!.version,
      extowner: ownerOid,
      extnamespace: catalog.relations.schemaOid(schema),
      extrelocatable: name !== 'plpgsql',
    })),

  pg_available_extensions: extensionVersions,
  pg_available_extension_versions: extensionVersions,
  pg_collation: (catalog) =>
    Array.from(catalog.collations, ([oid, each]) => collationRow(oid, each, catalog)),
  pg_ts_config: () =>
    [...textSearchConfigs].map(([cfgname, oid]) => ({
      oid,
      cfgname,
      cfgnamespace: fixedSchemaOid('pg_catalog'),
      cfgowner: ownerOid,
      cfgparser: 3722,
    })),
  pg_tablespace: () =>
    ['pg_default', 'pg_global'].map((spcname, i) => ({
      oid: tablespaceOid + i,
      spcname,
      spcowner: ownerOid,
    })),
  pg_database: (catalog) =>
    visibleDatabases(catalog).map(({ oid, name, isTemplate, refusesConnections, limits }) => ({
      oid,
      datname: name,
      datdba: ownerOidOf(entryOfDatabase(name, catalog), catalog),
      datacl: aclOf(entryOfDatabase(name, catalog), catalog),
      encoding: 6,
      datlocprovider: 'c',
      datistemplate: isTemplate,
      datallowconn: refusesConnections !== true,
      datconnlimit: limits?.connectionsMax ?? -1,
      dattablespace: tablespaceOid,
      datcollate: 'C',
      datctype: 'C',
    })),
  pg_db_role_setting: (catalog) =>
    [
      ...visibleDatabases(catalog).map(({ oid, settings }) => ({
        setdatabase: oid,
        setconfig: settings,
      })),
      ...catalog.roleNames.flatMap((name) => {
        const setrole = catalog.roles.oidOf(name);
        const { settings, settingsIn } = catalog.roles.settingsOf(name) ?? {};
        return [
          { setrole, setconfig: settings },
          ...visibleDatabases(catalog).map(({ oid }) => ({
            setdatabase: oid,
            setrole,
            setconfig: settingsIn?.[oid],
          })),
        ];
      }),
    ].filter(({ setconfig }) => setconfig?.length),
  pg_shdescription: (catalog) =>
    visibleDatabases(catalog).flatMap(({ oid, comment }) =>
      comment ? { objoid: oid, classoid: classOid('pg_database'), description: comment } : [],
    ),
  pg_timezone_names: timeZoneRows,
  pg_timezone_abbrevs: () =>
    [...zoneAbbreviations].map(([name, hours]) => ({
      abbrev: name.toUpperCase(),
      utc_offset: [0, 0, 3.6e9 * hours],
      is_dst: /dt$|^(bst|[cme]es[tz])$/.test(name),
    })),
  pg_prepared_statements: ({ statement }) => statement!.scope.statements.describe(),
  pg_cursors: ({ statement }) => statement!.scope.portals.describe(),
  pg_settings: ({ statement }) =>
    statement!.scope.parameters
      .all()
      .map(
        ({
          name,
          value,
          resetValue,
          initial,
          unit,
          category,
          context,
          type,
          min,
          max,
          choices,
        }) => {
          const [setting, reset_val, boot_val] = [value, resetValue, initial].map((text) =>
            unit === undefined ? text : String(amountOf(text, unit)),
          );
          const source =
            value !== resetValue ? 'session' : value === initial ? 'default' : 'client';
          return {
            name,
            setting,
            unit,
            category,
            short_desc: '',
            context,
            vartype: type,
            source,
            min_val: min,
            max_val: max,
            enumvals: choices,
            boot_val,
            reset_val,
            pending_restart: false,
          };
        },
      ),
  pg_locks(catalog) {
    const { statement, relations, session } = catalog;
    if (session.database.isBrowser(session.caller)) throw refusedForBrowsers('the view pg_locks');
    const database = catalog.databaseOf(session.namespace).oid;
    return (statement!.statistics?.locks ?? [])
      .filter(
        ({ relation }) =>
          relation === undefined || relations.relation(relation as number) !== undefined,
      )
      .map((row) => ({ ...row, database }));
  },
};
