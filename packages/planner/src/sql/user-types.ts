// Composite types, the row types of tables, and domains.
import {
  collectionNamesOf,
  sqlKindOf,
  sqlNameOf,
  sqlSchemaOf,
  oidOfCollection,
  oidOffsets,
  isTableOrView,
  type Catalog,
  type CollectionInfo,
  type ColumnSpec,
  type SqlName,
  type StoredSql,
} from '@themisdb/catalog';
import { domainOf, sqlColumnType } from '@themisdb/models';
import {
  compositeType,
  enumType,
  resolveFunction,
  typeKey,
  types,
  type DomainDefinition,
  type SqlType,
  type pg,
} from '@themisdb/sql';
import type { Expression } from '../plan/expression.ts';
import { invoke, mustBe } from './expressions/coerce.ts';
import { tableColumns } from './collection-table.ts';
import { bind, shared, type BindContext, type Scope, type Site } from './context.ts';
import { fieldsOf, Scope as NameScope } from './scope.ts';
import type { ModifiedType } from './tree.ts';
import {
  binary,
  form,
  isNull,
  literal,
  span,
  tooComplex,
  typed,
  typedForm,
  variable,
  type Typed,
} from './expressions/typed.ts';
import { storedExpression, printStored } from './stored/print-stored.ts';

const rowTypes = new WeakMap<CollectionInfo, SqlType>();

export function rowTypeOf(collection: CollectionInfo): SqlType {
  let found = rowTypes.get(collection);
  if (found !== undefined) return found;
  found = compositeType({
    oid: oidOfCollection(collection) + oidOffsets.type,
    schema: sqlSchemaOf(collection),
    name: sqlNameOf(collection),
    fields: tableColumns(collection)
      .filter(({ isHidden }) => isHidden !== true)
      .map(({ name, type, typmod, spec }) => ({
        name,
        type: typeKey(type),
        typmod,
        domain: domainOf(spec),
        collation: spec?.sql?.collation,
      })),
  });
  rowTypes.set(collection, found);
  return found;
}

/** The type that an entry of the catalog defines. */
export function typeDefinedBy(entry: CollectionInfo): ModifiedType {
  const { sql, columns } = entry;
  if (sql?.kind !== 'domain')
    return { type: sql?.kind === 'enum' ? enumType(sql.enum) : rowTypeOf(entry), typmod: -1 };
  const column = columns![0]!;
  const { type, typmod } = sqlColumnType(column);
  const checks = (sql.checks ?? [])
    .map(({ name, text }) => ({ name, text }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  return {
    type,
    typmod,
    domain: {
      schema: sqlSchemaOf(entry),
      name: sqlNameOf(entry),
      isNotNull: column.notNull,
      default: column.sql!.expression,
      collation: column.sql!.collation,
      checks,
      base: domainOf(column),
    },
  };
}

/** A column's own default, or that of its domain. */
export function defaultOfColumn(column: ColumnSpec): StoredSql | undefined {
  const domain = domainOf(column);
  return (
    column.sql?.expression ??
    (domain?.isArray === true ? undefined : (domain?.default as StoredSql | undefined))
  );
}

/** Finds the entry that defines a type. */
export function typeEntryNamed(
  { schema, name }: SqlName,
  catalog: Catalog,
  namespace: string,
): CollectionInfo | undefined {
  return collectionNamesOf(name, schema)
    .map((each) => catalog.find(namespace, each))
    .find(
      (each) =>
        each !== undefined &&
        (sqlKindOf(each) === 'type' || isTableOrView(each)) &&
        sqlNameOf(each) === name &&
        sqlSchemaOf(each) === schema,
    );
}

/** Whether a domain constrains the values of a type, or their fields. */
export function hasDomain({ type, domain }: Pick<ModifiedType, 'type' | 'domain'>): boolean {
  return domain !== undefined || ((type.element ?? type).fields?.some(hasDomain) ?? false);
}

/** Checks that a value satisfies a domain, and its fields theirs. */
export function inDomain(given: Typed, domain: DomainDefinition | undefined, site: Site): Typed {
  const { type, typmod, isNullable, collation } = given;
  if (!hasDomain({ type, domain }))
    return given.declared ? { ...given, declared: undefined } : given;
  const value = shared(given, site);
  const operands = [value, ...checksOf(value, domain, site)];
  return declaredAs(typedForm('first', type, operands, { typmod, isNullable, collation }), domain);
}

/** Gives a value that has been checked its domain, and the collation of that. */
export function declaredAs(value: Typed, domain: DomainDefinition | undefined): Typed {
  const collation = domain?.collation
    ? { name: domain.collation, isExplicit: false }
    : value.collation;
  return { ...value, declared: domain, collation };
}

/** @param shown The domain that an error names. */
function checksOf(
  value: Typed,
  domain: DomainDefinition | undefined,
  site: Site,
  shown = domain,
): Typed[] {
  const { context } = site;
  const { type } = value;
  if (!hasDomain({ type, domain })) return [];
  if (domain?.isArray ?? (domain === undefined && type.element !== undefined)) {
    const item = inDomain(
      typed(variable('CURRENT'), type.element!),
      domain && { ...domain, isArray: undefined },
      { ...site, nodes: undefined },
    );
    const list = invoke(resolveFunction('array:elements', [type]), [value], context);
    const each: Expression = {
      type: 'Expansion',
      span,
      source: list.expression,
      levels: 1,
      filter: undefined,
      limit: undefined,
      projection: item.expression,
      body: { type: 'ExpansionItem', span },
    };
    return [typed(each, type, [list, item])];
  }
  if (domain === undefined) {
    const checks = fieldsOf(value).flatMap((field) => checksOf(field, field.declared, site));
    return checks.map((check) =>
      typed(form('case', [isNull(value.expression), literal(null), check.expression]), type, [
        check,
      ]),
    );
  }
  const entry = typeEntryNamed(domain, context.schema.catalog, context.schema.namespace);
  if (entry !== undefined) context.definitions.add(entry);
  const refuse = (isViolated: Expression, test: Typed, constraint: string | null): Typed =>
    typed(
      form('domain', [isViolated, ...[shown!.schema, shown!.name, constraint].map(literal)]),
      type,
      [test],
    );
  const scope: Scope = new NameScope(undefined, {
    tables: [],
    columns: [{ name: 'value', get: () => value }],
  });
  return [
    ...(domain.isNotNull === true ? [refuse(isNull(value.expression), value, null)] : []),
    ...checksOf(value, domain.base, site, shown),
    ...domain.checks.map(({ name, text }) => {
      const test = expanding(context, () =>
        bind(expandedExpression(text as StoredSql, context), {
          context,
          scope,
          nodes: site.nodes,
          guard: site.guard,
          clause: 'check constraint',
        }),
      );
      return refuse(
        binary('==', mustBe(types.bool, test, 'CHECK', context).expression, literal(false)),
        test,
        name,
      );
    }),
  ];
}

/** Parses a stored expression for one of any number of uses. */
export function expandedExpression(stored: StoredSql, context: BindContext): pg.Node {
  const text = printStored(stored, context.schema);
  context.countExpansion(text.length);
  return storedExpression(text, context.schema);
}

const expansionDepthMax = 40;

/** Binds a stored text in the place of a name.  */
export function expanding<Result>(context: BindContext, work: () => Result): Result {
  context.countQuery();
  if (context.viewDepth >= expansionDepthMax) throw tooComplex();
  context.viewDepth++;
  try {
    return work();
  } finally {
    context.viewDepth--;
  }
}
