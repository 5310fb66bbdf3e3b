// The rows of the system tables that describe other objects: their dependencies, their comments, and the rules of views.

import { viewDefinition } from './definitions.ts';
import { descriptionsOf } from './descriptions.ts';
import { constraintsAt } from './oids.ts';
import type { Relation } from './relations.ts';
import type { SessionCatalog } from './session-catalog.ts';
import { expressionPrefix, referencesIn } from './stored-text.ts';
import type { RowSource, SystemRow } from './system-row.ts';
import { systemTables } from './system-tables.ts';

function classOid(table: string): number {
  return systemTables().get(`pg_catalog.${table}`)!.oid;
}

/** PostgreSQL stores the query of a view as a rule. */
function ruleOid(view: Relation): number {
  return view.oid + constraintsAt;
}

/** Returns the relations that a stored statement names. */
function namedIn(statement: string, { relations, parse }: SessionCatalog): Relation[] {
  return referencesIn(parse(statement)).flatMap(({ kind, name, schema = 'public' }) => {
    const found = kind === 'relation' ? relations.named({ schema, name }) : undefined;
    return found !== undefined && 'collection' in found ? [found] : [];
  });
}

/** pg_dump orders the objects by these rows. */
function dependenciesOf(relation: Relation, catalog: SessionCatalog): SystemRow[] {
  const { relations } = catalog;
  const { oid, kind, collection, columns } = relation;
  const own = { classid: classOid('pg_class'), objid: oid };
  const on = (other: Relation): SystemRow => ({
    refclassid: classOid('pg_class'),
    refobjid: other.oid,
  });
  const owner = kind === 'S' ? relations.ownerOf(relation) : undefined;
  if (owner !== undefined) {
    const { table, column } = owner;
    const deptype = column.spec!.sql!.identity === undefined ? 'a' : 'i';
    return [{ ...own, ...on(table), refobjsubid: table.columns.indexOf(column) + 1, deptype }];
  }
  const rule = { classid: classOid('pg_rewrite'), objid: ruleOid(relation) };
  const sources = kind === 'v' ? namedIn(collection.sql!.view!.text, catalog) : [];
  return [
    ...(kind === 'v' ? [{ ...rule, ...on(relation), deptype: 'i' }] : []),
    ...sources.map((source) => ({ ...rule, ...on(source), deptype: 'n' })),
    ...columns.flatMap(({ spec }, i) => {
      const text = spec?.sql?.expression;
      const preset = { classid: classOid('pg_attrdef'), objid: oid + i, deptype: 'n' };
      return text === undefined
        ? []
        : namedIn(expressionPrefix + text, catalog).map((sequence) => ({
            ...preset,
            ...on(sequence),
          }));
    }),
    ...columns.flatMap(({ type, spec }, i) =>
      spec?.sql?.enum === undefined
        ? []
        : {
            ...own,
            objsubid: i + 1,
            refclassid: classOid('pg_type'),
            refobjid: type.oid,
            deptype: 'n',
          },
    ),
  ];
}

export const dependencyRows: Readonly<Record<string, RowSource>> = {
  pg_depend: (catalog) => catalog.relations.all.flatMap((each) => dependenciesOf(each, catalog)),
  pg_rewrite: (catalog) =>
    catalog.relations.all
      .filter(({ kind }) => kind === 'v')
      .map((view) => ({
        oid: ruleOid(view),
        rulename: '_RETURN',
        ev_class: view.oid,
        ev_type: '1',
        ev_enabled: 'O',
        is_instead: true,
        ev_qual: '<>',
        ev_action: viewDefinition(view, catalog),
      })),
  pg_description: ({ relations }) =>
    [...descriptionsOf(relations)].flatMap(([objoid, all]) =>
      all.map(({ table, position, text }) => ({
        objoid,
        classoid: classOid(table),
        objsubid: position,
        description: text,
      })),
    ),
};
