import {
  getVariableValues,
  GraphQLError,
  MaxFragmentReuseRule,
  OverlappingFieldsCanBeMergedRule,
  specifiedRules,
  typeFromAST,
  validate,
  type GraphQLSchema,
  type OperationDefinitionNode,
  type ValidationRule,
} from 'graphql';
import { LRUCache } from 'lru-cache';
import { hasCode, type ValueObject } from '@themisdb/base';
import type { Session } from '@themisdb/database';
import { catalogKey } from '@themisdb/query';
import type { Catalog } from '@themisdb/catalog';
import { compileField } from './compile.ts';
import { Document } from './document.ts';
import { invalidRequest, withTypedErrors } from './errors.ts';
import { Introspection } from './introspection.ts';
import { Model } from './model.ts';
import { QueryWriter } from './query-writer.ts';
import { schemaOf } from './schema.ts';
import { select, type Arguments } from './selection.ts';
import { ValueBudget } from './value-budget.ts';

export interface GraphqlRequest {
  readonly query: string;
  readonly operationName?: string | null | undefined;
  readonly variables?: ValueObject | null | undefined;
}

export type OperationType = 'query' | 'mutation' | 'subscription';

/** A root field: a query, or the pieces of the JSON that describes the schema. */
export type Root = { readonly alias: string } & (
  | {
      readonly query: { readonly text: string; readonly params: ValueObject };
      readonly isList: boolean;
    }
  | { readonly describe: () => Iterable<string> }
);

/**
 * The library compares all pairs of fields that have the same name, which `Document` checks in one pass instead. The reuse of
 * fragments counts towards our own limits.
 */
const rules = specifiedRules.filter(
  (rule) => rule !== OverlappingFieldsCanBeMergedRule && rule !== MaxFragmentReuseRule,
);

/** Compiles GraphQL requests. It caches their documents, and the schema of each view of the catalog. */
export class GraphqlEngine {
  readonly #documents = new LRUCache<string, Document>({
    max: 1000,
    maxSize: 500_000,
    sizeCalculation: (_, text) => text.length,
  });
  readonly #schemas = new LRUCache<string, { model: Model; schema: GraphQLSchema }>({ max: 32 });

  /** @throws GRAPHQL_INVALID, LIMIT_EXCEEDED */
  typeOf({ query, operationName }: GraphqlRequest): OperationType {
    return this.#documentOf(query).operation(operationName).operation;
  }

  /** Like `compile`, but first catches up with the schema changes of other nodes if the result could depend on them. */
  async prepare(session: Session, request: GraphqlRequest): Promise<readonly Root[]> {
    try {
      const roots = this.compile(session.catalog, session.namespace, request);
      if (roots.every((root) => 'query' in root)) return roots;
    } catch (error) {
      if (!hasCode(error, 'GRAPHQL_INVALID')) throw error;
    }
    await session.database.store.syncCatalog();
    return this.compile(session.catalog, session.namespace, request);
  }

  /** @throws GRAPHQL_INVALID, LIMIT_EXCEEDED */
  compile(
    catalog: Catalog,
    namespace: string,
    { query, operationName, variables: given }: GraphqlRequest,
  ): readonly Root[] {
    const document = this.#documentOf(query);
    const operation = document.operation(operationName);
    const { model, schema } = this.#schemaOf(catalog, namespace);
    return withTypedErrors(() => {
      const type = schema.getRootType(operation.operation);
      if (!type)
        throw new GraphQLError(
          `The namespace "${namespace}" has no table for a ${operation.operation}.`,
        );
      if (!document.validFor.has(schema)) {
        const errors = validate(schema, document.tree, [limitObjectsRule, ...rules], {
          maxErrors: 5,
        });
        if (errors.length > 0) throw invalidRequest(errors, model.omitted);
        document.validFor.add(schema);
      }
      const fields = select(type, [operation.selectionSet], {
        document,
        variables: variablesOf(schema, operation, given ?? {}),
        values: new ValueBudget(),
      });
      if (type === schema.getSubscriptionType() && fields.length !== 1)
        throw new GraphQLError('A subscription must select one field.');
      const budget = { terms: 0 };
      const introspection = new Introspection(schema);
      return fields.map((selected): Root => {
        const { alias, name } = selected;
        const field = model.roots.get(name);
        if (field !== undefined) {
          const writer = new QueryWriter(budget);
          return {
            alias,
            query: { text: compileField(writer, field, selected), params: writer.params },
            isList: field.kind === 'list',
          };
        }
        return { alias, describe: () => introspection.describe(selected) };
      });
    });
  }

  #documentOf(text: string): Document {
    let document = this.#documents.get(text);
    if (document === undefined) this.#documents.set(text, (document = new Document(text)));
    return document;
  }

  #schemaOf(catalog: Catalog, namespace: string): { model: Model; schema: GraphQLSchema } {
    const key = `${namespace} ${catalogKey(catalog)}`;
    let entry = this.#schemas.get(key);
    if (entry === undefined) {
      const model = new Model(catalog, namespace);
      this.#schemas.set(key, (entry = { model, schema: schemaOf(model) }));
    }
    return entry;
  }
}

/** Counts the object literals before the library's rules inspect them. */
const limitObjectsRule: ValidationRule = (context) => {
  const values = new ValueBudget();
  return { ObjectValue: () => values.spend({}, context.getInputType() ?? undefined) };
};

/** Coerces the variables of an operation. @throws GRAPHQL_INVALID, LIMIT_EXCEEDED */
function variablesOf(
  schema: GraphQLSchema,
  { variableDefinitions: definitions = [] }: OperationDefinitionNode,
  given: ValueObject,
): Arguments {
  const values = new ValueBudget();
  for (const { variable, type } of definitions)
    values.spend(given[variable.name.value], typeFromAST(schema, type));
  const { coerced, errors } = getVariableValues(schema, definitions, given, { maxErrors: 5 });
  if (errors !== undefined) throw invalidRequest(errors);
  return coerced;
}
