import {
  GraphQLEnumType,
  GraphQLInputObjectType,
  GraphQLList,
  GraphQLNonNull,
  GraphQLObjectType,
  GraphQLSchema,
  type GraphQLFieldConfig,
  type GraphQLFieldConfigMap,
  type GraphQLInputType,
  type GraphQLNamedType,
  type GraphQLScalarType,
} from 'graphql';
import { updatable, type Column, type Model, type Table, type TableField } from './model.ts';
import { scalars, type ScalarName } from './scalars.ts';
import { textPaths, vectorIndexes } from './search.ts';

type Inputs = Record<string, { readonly type: GraphQLInputType; readonly description?: string }>;
type Outputs = GraphQLFieldConfigMap<unknown, unknown>;

const direction = new GraphQLEnumType({
  name: 'Sort__direction',
  description: 'Null is the largest value in a column of a table, and the smallest in a document.',
  values: { asc: {}, desc: {} },
});
const listOf = <Type extends GraphQLNamedType>(type: Type) =>
  new GraphQLList(new GraphQLNonNull(type));
const path = {
  type: new GraphQLNonNull(listOf(scalars.String)),
  description: 'The steps to an attribute of the document.',
};

/** Builds the schema of a model. It only validates and describes requests, so its tables have no resolvers. */
export function schemaOf({ roots, omitted }: Model): GraphQLSchema {
  const types = new Types();
  const rootsOf = (kinds: RegExp): Outputs =>
    fieldsOf(roots, (field) => kinds.test(field.kind) && types.field(field));
  const root = (name: string, fields: Outputs): GraphQLObjectType | undefined =>
    Object.keys(fields).length === 0 ? undefined : new GraphQLObjectType({ name, fields });
  const reads = rootsOf(/list|one|count/);
  const omissions = {
    type: new GraphQLNonNull(listOf(scalars.String)),
    description: 'Explains what this schema omits because of colliding names.',
    resolve: () => omitted,
  };
  return new GraphQLSchema({
    query: root('Query', { ...reads, _omitted: omissions }),
    mutation: root('Mutation', rootsOf(/insert|update|delete/)),
    subscription: root('Subscription', reads),
    assumeValid: true,
  });
}

function fieldsOf<Item, Field>(
  items: Iterable<readonly [string, Item]>,
  make: (item: Item) => Field | false,
): Record<string, Field> {
  const fields: Record<string, Field> = {};
  for (const [name, item] of items) {
    const field = make(item);
    if (field !== false) fields[name] = field;
  }
  return fields;
}

function typeOf({ scalar, isList }: Column): GraphQLScalarType | GraphQLList<GraphQLScalarType> {
  return isList === true ? new GraphQLList(scalars[scalar]) : scalars[scalar];
}

function operators(scalar: ScalarName): Inputs {
  const type = scalars[scalar];
  const all = (names: string, of: GraphQLInputType): Inputs =>
    Object.fromEntries(names.split(' ').map((name) => [name, { type: of }]));
  return {
    ...all('_eq _neq _gt _gte _lt _lte', type),
    ...all('_in _nin', listOf(type)),
    ...all('_is_null', scalars.Boolean),
    ...((scalar === 'String' || scalar === 'JSON') && all('_like _ilike', scalars.String)),
    ...(scalar === 'JSON' && { _has: { type, description: 'Whether a list has this element.' } }),
  };
}

/** Creates each named type once. */
class Types {
  readonly #made = new Map<string, GraphQLNamedType>();

  field({ kind, table, link }: TableField): GraphQLFieldConfig<unknown, unknown> {
    const row = this.#row(table);
    const rows = new GraphQLNonNull(listOf(row));
    const count = new GraphQLNonNull(scalars.Int);
    const where = this.#where(table);
    const isRoot = link === undefined;
    const filters: Inputs = {
      where: { type: where },
      ...(isRoot &&
        textPaths(table).length > 0 && {
          search: { type: scalars.String, description: 'Words to find with the text indexes.' },
        }),
    };
    if (kind === 'count') return { type: count, args: filters };
    if (kind === 'one')
      return {
        type: row,
        args: Object.fromEntries(
          (isRoot ? table.key : []).map((name) => [
            name,
            { type: new GraphQLNonNull(typeOf(table.columns.get(name)!)) },
          ]),
        ),
      };
    if (kind === 'list')
      return {
        type: rows,
        args: {
          ...filters,
          ...fieldsOf(isRoot ? vectorIndexes(table) : [], () => ({
            type: listOf(scalars.Float),
            description: 'Returns the nearest rows first. Requires `limit`.',
          })),
          order_by: { type: listOf(this.#order(table)) },
          limit: { type: scalars.Int },
          offset: { type: scalars.Int },
          ...(table.key.length > 0 && {
            after: {
              type: scalars.String,
              description: 'The `_cursor` of the last row of the previous page.',
            },
          }),
        },
      };
    const values =
      kind === 'update'
        ? this.#values(table, 'patch', updatable(table))
        : this.#values(table, 'input', table.columns);
    const chosen = { where: { type: new GraphQLNonNull(where) } };
    return {
      type: new GraphQLNonNull(
        this.#output(`${table.name}__result`, () => ({
          affected_rows: { type: count },
          returning: { type: rows },
        })),
      ),
      args: {
        insert: { objects: { type: new GraphQLNonNull(listOf(values)) } },
        update: {
          ...chosen,
          _set: { type: values },
          _inc: { type: values, description: 'Amounts to add to numbers.' },
        },
        delete: chosen,
      }[kind],
    };
  }

  #row(table: Table): GraphQLObjectType {
    const { name, info, columns, relations, key } = table;
    const fields = (): Outputs => ({
      ...fieldsOf(columns, (column) => ({
        type: column.isRequired === true ? new GraphQLNonNull(typeOf(column)) : typeOf(column),
        description: column.description,
      })),
      ...fieldsOf(relations, (relation) => this.field(relation)),
      ...(info.columns === undefined && {
        _document: { type: scalars.JSON, args: { path: { ...path, type: path.type.ofType } } },
      }),
      ...(key.length > 0 && {
        _cursor: {
          type: new GraphQLNonNull(scalars.String),
          description: 'The position of this row, for `after`.',
        },
      }),
      ...(textPaths(table).length + vectorIndexes(table).size > 0 && {
        _score: {
          type: scalars.Float,
          description: 'In a search, the relevance. Higher is better.',
        },
      }),
    });
    return this.#output(name, fields, info.sql?.comment);
  }

  #where(table: Table): GraphQLInputObjectType {
    return this.#input(`${table.name}__where`, () => ({
      ...fieldsOf(table.columns, (column) => {
        const scalar = column.isList === true ? 'JSON' : column.scalar;
        return { type: this.#input(`${scalar}__comparison`, () => operators(scalar)) };
      }),
      ...fieldsOf(
        table.relations,
        (relation) => relation.kind !== 'count' && { type: this.#where(relation.table) },
      ),
      ...(table.info.columns === undefined && {
        _at: { type: listOf(this.#input('JSON__where', () => ({ path, ...operators('JSON') }))) },
      }),
      _and: { type: listOf(this.#where(table)) },
      _or: { type: listOf(this.#where(table)) },
      _not: { type: this.#where(table) },
    }));
  }

  #order({ name, columns, info }: Table): GraphQLInputObjectType {
    return this.#input(`${name}__order`, () => ({
      ...fieldsOf(columns, () => ({ type: direction })),
      ...(info.columns === undefined && {
        _at: { type: this.#input('JSON__order', () => ({ path, direction: { type: direction } })) },
      }),
    }));
  }

  #values(
    { name, info }: Table,
    suffix: string,
    columns: Iterable<[string, Column]>,
  ): GraphQLInputObjectType {
    return this.#input(`${name}__${suffix}`, () => ({
      ...fieldsOf(columns, (column) => column.isReadOnly !== true && { type: typeOf(column) }),
      ...(info.columns === undefined && {
        _document: { type: scalars.JSON, description: 'An object with any attributes.' },
      }),
    }));
  }

  #input(name: string, fields: () => Inputs): GraphQLInputObjectType {
    if (!this.#made.has(name)) this.#made.set(name, new GraphQLInputObjectType({ name, fields }));
    return this.#made.get(name) as GraphQLInputObjectType;
  }

  #output(name: string, fields: () => Outputs, description?: string): GraphQLObjectType {
    if (!this.#made.has(name))
      this.#made.set(name, new GraphQLObjectType({ name, fields, description }));
    return this.#made.get(name) as GraphQLObjectType;
  }
}
