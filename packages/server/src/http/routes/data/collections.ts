import { z } from 'zod';
import { objectFrom } from '@themisdb/base';
import {
  Collections,
  describeCollection,
  describeIndex,
  embeddedCaller,
  mustBeAllowed,
  Session,
  systemNamespace,
  type CollectionChange,
} from '@themisdb/database';
import {
  mustName,
  themisError,
  type CollectionSpecBody,
  type SchemaBody,
} from '@themisdb/protocol';
import type { CollectionInfo, CollectionSpec, SchemaSpec } from '@themisdb/catalog';
import { alterCollection } from '@themisdb/sql-session';
import { currentCatalog, leader } from '../../routing/placement.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import {
  collectionResponse,
  collectionSpec,
  columnChanges,
  columns,
  encryption,
  foreignKeys,
  indexResponse,
  indexSpec,
  retention,
  schemaResponse,
  schemaSpec,
} from '../../routing/schemas.ts';
import { fromAllNodes } from '../../../requests/node-reports.ts';
import { empty, json, type HttpResponse } from '../../transport/response.ts';

const change = z
  .strictObject({
    name: z.string().optional().meta({ description: 'The new name of the collection.' }),
    dropColumns: z.array(z.string()).optional(),
    renameColumns: z
      .record(z.string(), z.string())
      .optional()
      .meta({ description: 'Maps each old column name to its new name.' }),
    columns: columns.optional().meta({
      description: 'Replaces all columns. Those that are missing are dropped with their values.',
    }),
    alterColumns: columnChanges
      .optional()
      .meta({ description: 'The properties to change in each named column.' }),
    addColumns: columns.optional(),
    foreignKeys: foreignKeys.optional().meta({ description: 'Replaces all foreign keys.' }),
    addForeignKeys: foreignKeys.optional(),
    schema: schemaSpec.nullable().optional(),
    retention: retention.nullable().optional(),
    encryption: encryption.optional(),
  })
  .meta({ id: 'CollectionChange' });

const tag = 'collections';
const name = { name: 'Name of the collection.' };
const notFound = ['COLLECTION_NOT_FOUND', 'NAMESPACE_NOT_FOUND'] as const;

export const collectionRoutes: readonly Route[] = [
  defineRoute({
    tag,
    method: 'GET',
    path: '/namespaces',
    runs: currentCatalog,
    permission: 'collection:read',
    summary: 'List the namespaces that hold collections the caller may see.',
    responses: {
      200: {
        description: 'The list, sorted by name.',
        schema: z.object({
          namespaces: z.array(z.string()),
          colocated: z.array(z.string()).optional().meta({
            description:
              'Those that are co-located, if any. They are listed even without collections.',
          }),
        }),
      },
    },
    errors: [],
    handle(ctx) {
      const { database, isAllowed } = ctx.services;
      const catalog = database.store.catalog();
      const seen = catalog.namespaces().filter((namespace) => {
        const isUsed = catalog.isColocated(namespace) || catalog.collections(namespace).length > 0;
        if (namespace === systemNamespace || !isUsed) return false;
        return isAllowed(ctx.principal, { permission: 'collection:read', namespace });
      });
      const colocated = seen.filter((namespace) => catalog.isColocated(namespace));
      return json(200, { namespaces: seen, ...(colocated.length > 0 && { colocated }) });
    },
  }),
  defineRoute({
    tag,
    method: 'PUT',
    path: '/namespaces/{name}',
    runs: leader,
    permission: 'collection:manage',
    summary: 'Set whether a namespace keeps all its data on one shard.',
    description:
      'Existing collections move to that shard first, and must have no shard key. The setting can be removed only while the namespace has no collections. The caller needs the permission both in this namespace and in the namespace that `X-Themis-Namespace` selects.',
    params: { name: 'Name of the namespace.' },
    body: { schema: z.strictObject({ colocated: z.boolean() }).meta({ id: 'NamespaceSettings' }) },
    responses: {
      200: {
        description: 'The namespace.',
        schema: z.object({ name: z.string(), colocated: z.boolean() }),
      },
    },
    errors: ['COLLECTION_EXISTS', 'INVALID_NAME', 'MOVE_REFUSED'],
    async handle(ctx, { params, body: { colocated } }) {
      await collectionsIn(ctx, params['name']!).setColocated(colocated);
      return json(200, { name: params['name']!, colocated });
    },
  }),
  defineRoute({
    tag,
    method: 'DELETE',
    path: '/namespaces/{name}',
    audit: 'COLLECTION_DROPPED',
    runs: leader,
    permission: 'collection:manage',
    summary: 'Drop a namespace with all its collections, graphs and analyzers.',
    description:
      'The caller needs the permission both in the namespace that is dropped and in the namespace that `X-Themis-Namespace` selects. The drop is atomic.',
    params: { name: 'Name of the namespace.' },
    responses: { 204: { description: 'Dropped.' } },
    errors: ['NAMESPACE_NOT_FOUND', 'INVALID_NAME'],
    async handle(ctx, { params }) {
      await collectionsIn(ctx, params['name']!).dropAll();
      // The next tenant with this name must not see the statements of this one.
      await fromAllNodes(ctx.services, 'resetStatements', () => ({ namespace: params['name']! }));
      return done;
    },
  }),
  defineRoute({
    tag,
    method: 'POST',
    path: '/collections',
    runs: leader,
    permission: 'collection:manage',
    summary: 'Create a collection.',
    query: z.strictObject({
      if_not_exists: z.boolean().optional().meta({
        description:
          'If a collection of that name, model and type exists, return it instead of an error.',
      }),
    }),
    body: { schema: collectionSpec },
    responses: {
      200: { description: 'Already existed.', schema: collectionResponse },
      201: { description: 'Created.', schema: collectionResponse },
    },
    errors: ['COLLECTION_EXISTS', 'INVALID_NAME', 'INVALID_SCHEMA', 'INVALID_FIELD'],
    async handle(ctx, { body, query }) {
      const options = { ifNotExists: query.if_not_exists };
      const { collection, isNew } = await collectionsOf(ctx).create(specOf(body), options);
      const location = `/collections/${collection.name}`;
      return changed(ctx, collection, isNew ? 201 : 200, { location });
    },
  }),
  defineRoute({
    tag,
    method: 'GET',
    path: '/collections',
    runs: currentCatalog,
    permission: 'collection:read',
    summary: 'List the collections of the namespace.',
    responses: {
      200: {
        description: 'The list, sorted by name.',
        schema: z.object({ collections: z.array(collectionResponse) }),
      },
    },
    errors: [],
    handle(ctx) {
      const { store } = ctx.services.database;
      const all = collectionsOf(ctx).list();
      const { catalog } = ctx.session;
      return json(200, { collections: all.map((one) => describeCollection(store, one, catalog)) });
    },
  }),
  defineRoute({
    tag,
    method: 'GET',
    path: '/collections/{name}',
    runs: currentCatalog,
    permission: 'collection:read',
    summary: 'Describe a collection.',
    params: name,
    query: z.strictObject({
      count: z
        .enum(['exact'])
        .optional()
        .meta({ description: 'Return an exact count, which scans the collection.' }),
    }),
    responses: { 200: { description: 'The collection.', schema: collectionResponse } },
    errors: notFound,
    async handle(ctx, { params, query }) {
      const collections = collectionsOf(ctx);
      const collection = collections.get(params['name']!);
      const described = describeCollection(
        ctx.services.database.store,
        collection,
        ctx.session.catalog,
      );
      if (query.count === undefined) return json(200, described);
      return json(200, { ...described, count: await collections.count(collection.name) });
    },
  }),
  defineRoute({
    tag,
    method: 'PATCH',
    path: '/collections/{name}',
    isLongRunning: true,
    runs: leader,
    permission: 'collection:manage',
    summary: 'Change the name, columns, constraints or retention of a collection.',
    description:
      'The change is atomic. Existing entities are converted and validated while writers wait. If an entity violates the new definition, the change fails and the error names that entity. `schema: null` removes the schema, and `retention: null` keeps points forever. Shortening the retention drops older points immediately.',
    params: name,
    body: { schema: change },
    responses: { 200: { description: 'Changed.', schema: collectionResponse } },
    errors: [
      ...notFound,
      'INVALID_SCHEMA',
      'UNKNOWN_COLUMN',
      'COLLECTION_EXISTS',
      'SCHEMA_VIOLATION',
      'UNIQUE_VIOLATION',
      'FOREIGN_KEY_VIOLATION',
      'WRITE_CONFLICT',
    ],
    async handle(ctx, { params, body }) {
      return alter(ctx, params['name']!, { ...body, schema: schemaOf(body.schema) });
    },
  }),
  defineRoute({
    tag,
    method: 'DELETE',
    path: '/collections/{name}',
    audit: 'COLLECTION_DROPPED',
    runs: leader,
    permission: 'collection:manage',
    summary: 'Drop a collection with all its entities and indexes.',
    params: name,
    responses: { 204: { description: 'Dropped.' } },
    errors: [...notFound, 'FOREIGN_KEY_VIOLATION', 'COLLECTION_IN_USE'],
    async handle(ctx, { params }) {
      await collectionsOf(ctx).drop(params['name']!);
      return done;
    },
  }),
  defineRoute({
    tag,
    method: 'PUT',
    path: '/collections/{name}/truncate',
    audit: 'COLLECTION_DROPPED',
    runs: leader,
    permission: 'collection:manage',
    summary: 'Remove all entities of a collection, keeping its indexes.',
    params: name,
    responses: { 204: { description: 'Emptied.' } },
    errors: [...notFound, 'FOREIGN_KEY_VIOLATION', 'COLLECTION_IN_USE'],
    async handle(ctx, { params }) {
      await collectionsOf(ctx).truncate(params['name']!);
      return done;
    },
  }),
  defineRoute({
    tag,
    method: 'GET',
    path: '/collections/{name}/schema',
    runs: currentCatalog,
    permission: 'collection:read',
    summary: 'Read the JSON Schema of a collection.',
    params: name,
    responses: {
      200: {
        description: 'The schema; `rule` is absent when there is none.',
        schema: schemaResponse,
      },
    },
    errors: notFound,
    handle: (ctx, { params }) =>
      json(200, collectionsOf(ctx).get(params['name']!).schema ?? { level: 'none' }),
  }),
  defineRoute({
    tag,
    method: 'PUT',
    path: '/collections/{name}/schema',
    isLongRunning: true,
    runs: leader,
    permission: 'collection:manage',
    summary: 'Set the JSON Schema of a collection.',
    params: name,
    body: { schema: schemaSpec },
    responses: { 200: { description: 'Set.', schema: collectionResponse } },
    errors: [...notFound, 'INVALID_SCHEMA'],
    async handle(ctx, { params, body }) {
      return alter(ctx, params['name']!, { schema: schemaOf(body) });
    },
  }),
  defineRoute({
    tag,
    method: 'POST',
    path: '/collections/{name}/indexes',
    runs: leader,
    permission: 'collection:manage',
    summary: 'Create an index and build it.',
    description:
      'If an index with the same definition exists, it is returned with status 200 once it is built. A build continues if the request ends, and resumes after a restart or a change of leader. The list of indexes shows its progress.',
    params: name,
    body: { schema: indexSpec },
    responses: {
      200: { description: 'Already existed.', schema: indexResponse },
      201: { description: 'Created and built.', schema: indexResponse },
    },
    errors: [
      ...notFound,
      'INVALID_INDEX',
      'UNKNOWN_COLUMN',
      'INDEX_EXISTS',
      'UNIQUE_VIOLATION',
      'INVALID_VECTOR',
      'INVALID_ANALYZER',
    ],
    async handle(ctx, { params, body }) {
      const { geoJson, analyzer, ...common } = body;
      const own = {
        ...(geoJson === undefined ? {} : { geoJson }),
        ...(analyzer === undefined ? {} : { analyzer }),
      };
      const spec = {
        type: 'persistent',
        ...common,
        ...(Object.keys(own).length === 0
          ? {}
          : { params: objectFrom({ ...body.params, ...own }) }),
      };
      const collections = collectionsOf(ctx);
      const { index, isNew } = await collections.createIndex(params['name']!, spec);
      const { store } = ctx.services.database;
      const described = describeIndex(
        store,
        collections.get(params['name']!),
        index,
        ctx.session.catalog,
      );
      return { ...json(isNew ? 201 : 200, described), isLeadershipConfirmed: isNew };
    },
  }),
  defineRoute({
    tag,
    method: 'GET',
    path: '/collections/{name}/indexes',
    runs: currentCatalog,
    permission: 'collection:read',
    summary: 'List the indexes of a collection.',
    params: name,
    responses: {
      200: {
        description: 'In the order of creation.',
        schema: z.object({ indexes: z.array(indexResponse) }),
      },
    },
    errors: notFound,
    async handle(ctx, { params }) {
      const { store } = ctx.services.database;
      const collection = collectionsOf(ctx).get(params['name']!);
      const indexes = collection.indexes.map(async (index) => {
        const described = describeIndex(store, collection, index, ctx.session.catalog);
        if (index.state !== 'building' || ctx.session.catalog.reader?.isFiltered(collection))
          return described;
        // A search index reports the entities that it has loaded, because a text index has no backfill.
        const { inMemory } = store.statistics.indexStatistics(index);
        const progress =
          inMemory !== undefined
            ? { done: inMemory.entities, total: Math.max(inMemory.entities, inMemory.expected) }
            : await store.statistics.indexBuildProgress(index);
        return progress ? { ...described, progress } : described;
      });
      return json(200, { indexes: await Promise.all(indexes) });
    },
  }),
  defineRoute({
    tag,
    method: 'DELETE',
    path: '/collections/{name}/indexes/{id}',
    runs: leader,
    permission: 'collection:manage',
    summary: 'Drop an index.',
    params: { ...name, id: 'Id or name of the index.' },
    responses: { 204: { description: 'Dropped.' } },
    errors: [...notFound, 'INDEX_NOT_FOUND'],
    async handle(ctx, { params }) {
      await collectionsOf(ctx).dropIndex(params['name']!, params['id']!);
      return done;
    },
  }),
];

const done: HttpResponse = { ...empty(204), isLeadershipConfirmed: true };

function collectionsOf(ctx: RequestContext): Collections {
  return new Collections(ctx.session);
}

/**
 * Builds the response to a collection change. The commit has proved leadership, so no separate check is
 * needed.
 */
function changed(
  ctx: RequestContext,
  collection: CollectionInfo,
  status: number,
  headers?: Readonly<Record<string, string>>,
): HttpResponse {
  const described = describeCollection(
    ctx.services.database.store,
    collection,
    ctx.session.catalog,
  );
  return { ...json(status, described, headers), isLeadershipConfirmed: true };
}

async function alter(ctx: RequestContext, name: string, change: object): Promise<HttpResponse> {
  const altered = await alterCollection(
    ctx.services.sql,
    ctx.session,
    name,
    change as CollectionChange,
  );
  return changed(ctx, altered, 200);
}

function specOf(body: CollectionSpecBody): CollectionSpec {
  return { ...body, schema: schemaOf(body.schema) } as CollectionSpec;
}

/**
 * Fills in the default validation level of a schema. A null schema stays null, which means that it is to
 * be removed.
 */
function schemaOf(schema: SchemaBody | null | undefined): SchemaSpec | null | undefined {
  if (schema === undefined || schema === null) return schema;
  return { ...schema, level: schema.level ?? 'strict' };
}

/** Returns the collections of the namespace that a path names. @throws INVALID_NAME, PERMISSION_DENIED */
function collectionsIn(ctx: RequestContext, given: string): Collections {
  const { database, isAllowed } = ctx.services;
  const namespace = mustName(given, 'namespace');
  if (namespace === systemNamespace)
    throw themisError('PERMISSION_DENIED', {
      message: `${namespace} belongs to the server and cannot be changed or dropped`,
    });
  mustBeAllowed({ principal: ctx.principal, namespace }, 'collection:manage', isAllowed);
  const { caller } = ctx.session;
  const { principal, transactionId } = caller;
  const inNamespace = {
    ...embeddedCaller(namespace, principal),
    transactionId,
    checkDeadline: () => caller.checkDeadline(),
  };
  return new Collections(new Session(database, inNamespace));
}
