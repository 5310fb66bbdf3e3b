import { objectFrom } from '@themisdb/base';
import {
  Collections,
  describeCollection,
  describeIndex,
  systemNamespace,
  type CollectionChange,
} from '@themisdb/database';
import type { CollectionSpecBody, SchemaBody } from '@themisdb/protocol';
import type { CollectionInfo, CollectionSpec, SchemaSpec } from '@themisdb/storage';
import { z } from 'zod';
import type { Exchange } from '../routing/exchange.ts';
import { fresh, leader } from '../routing/placement.ts';
import { defineRoute, type Route } from '../routing/route.ts';
import { empty, json, type Answer } from '../wire/answer.ts';
import {
  collectionAnswer,
  collectionSpec,
  columns,
  foreignKeys,
  indexAnswer,
  indexSpec,
  retention,
  schemaAnswer,
  schemaSpec,
} from './schemas.ts';

const change = z
  .strictObject({
    schema: schemaSpec.nullable().optional(),
    columns: columns.optional(),
    foreignKeys: foreignKeys.optional(),
    retention: retention.nullable().optional(),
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
    runs: fresh,
    permission: 'collection:read',
    summary: 'List the namespaces that hold collections the caller may see.',
    answers: {
      200: { description: 'By name.', schema: z.object({ namespaces: z.array(z.string()) }) },
    },
    errors: [],
    handle(exchange) {
      const { database, isAllowed } = exchange.services;
      const catalog = database.store.catalog();
      const seen = catalog.namespaces().filter((namespace) => {
        if (namespace === systemNamespace || catalog.collections(namespace).length === 0)
          return false;
        return isAllowed(exchange.principal, { permission: 'collection:read', namespace });
      });
      return json(200, { namespaces: seen.toSorted() });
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
    answers: {
      200: { description: 'It was there.', schema: collectionAnswer },
      201: { description: 'Created.', schema: collectionAnswer },
    },
    errors: ['COLLECTION_EXISTS', 'INVALID_NAME', 'INVALID_SCHEMA', 'INVALID_FIELD'],
    async handle(exchange, { body, query }) {
      const options = { ifNotExists: query.if_not_exists };
      const { collection, isNew } = await collectionsOf(exchange).create(specOf(body), options);
      const location = `/collections/${collection.name}`;
      return changed(exchange, collection, isNew ? 201 : 200, { location });
    },
  }),
  defineRoute({
    tag,
    method: 'GET',
    path: '/collections',
    runs: fresh,
    permission: 'collection:read',
    summary: 'List the collections of the namespace.',
    answers: {
      200: {
        description: 'By name.',
        schema: z.object({ collections: z.array(collectionAnswer) }),
      },
    },
    errors: [],
    handle(exchange) {
      const { store } = exchange.services.database;
      const all = collectionsOf(exchange).list();
      const { catalog } = exchange.session;
      return json(200, { collections: all.map((one) => describeCollection(store, one, catalog)) });
    },
  }),
  defineRoute({
    tag,
    method: 'GET',
    path: '/collections/{name}',
    runs: fresh,
    permission: 'collection:read',
    summary: 'Describe a collection.',
    params: name,
    query: z.strictObject({
      count: z.enum(['exact']).optional().meta({ description: 'Count the entities one by one.' }),
    }),
    answers: { 200: { description: 'The collection.', schema: collectionAnswer } },
    errors: notFound,
    async handle(exchange, { params, query }) {
      const collections = collectionsOf(exchange);
      const collection = collections.get(params['name']!);
      const described = describeCollection(
        exchange.services.database.store,
        collection,
        exchange.session.catalog,
      );
      if (query.count === undefined) return json(200, described);
      return json(200, { ...described, count: await collections.count(collection.name) });
    },
  }),
  defineRoute({
    tag,
    method: 'PATCH',
    path: '/collections/{name}',
    runs: leader,
    permission: 'collection:manage',
    summary: 'Change schema, columns, foreign keys or retention of a collection.',
    description:
      'Existing entities are not validated again. `schema: null` removes the schema, `retention: null` keeps points forever. With a shorter retention older points are gone at once.',
    params: name,
    body: { schema: change },
    answers: { 200: { description: 'Changed.', schema: collectionAnswer } },
    errors: [...notFound, 'INVALID_SCHEMA'],
    async handle(exchange, { params, body }) {
      return alter(exchange, params['name']!, { ...body, schema: schemaOf(body.schema) });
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
    answers: { 204: { description: 'Dropped.' } },
    errors: notFound,
    async handle(exchange, { params }) {
      await collectionsOf(exchange).drop(params['name']!);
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
    summary: 'Remove all entities of a collection; indexes stay.',
    params: name,
    answers: { 204: { description: 'Emptied.' } },
    errors: notFound,
    async handle(exchange, { params }) {
      await collectionsOf(exchange).truncate(params['name']!);
      return done;
    },
  }),
  defineRoute({
    tag,
    method: 'GET',
    path: '/collections/{name}/schema',
    runs: fresh,
    permission: 'collection:read',
    summary: 'Read the JSON Schema of a collection.',
    params: name,
    answers: {
      200: {
        description: 'The schema; `rule` is absent when there is none.',
        schema: schemaAnswer,
      },
    },
    errors: notFound,
    handle: (exchange, { params }) =>
      json(200, collectionsOf(exchange).get(params['name']!).schema ?? { level: 'none' }),
  }),
  defineRoute({
    tag,
    method: 'PUT',
    path: '/collections/{name}/schema',
    runs: leader,
    permission: 'collection:manage',
    summary: 'Set the JSON Schema of a collection.',
    params: name,
    body: { schema: schemaSpec },
    answers: { 200: { description: 'Set.', schema: collectionAnswer } },
    errors: [...notFound, 'INVALID_SCHEMA'],
    async handle(exchange, { params, body }) {
      return alter(exchange, params['name']!, { schema: schemaOf(body) });
    },
  }),
  defineRoute({
    tag,
    method: 'POST',
    path: '/collections/{name}/indexes',
    runs: leader,
    permission: 'collection:manage',
    summary: 'Create an index and build it.',
    description: 'If an index with the same definition exists, it is returned with status 200.',
    params: name,
    body: { schema: indexSpec },
    answers: {
      200: { description: 'It was there.', schema: indexAnswer },
      201: { description: 'Created and built.', schema: indexAnswer },
    },
    errors: [
      ...notFound,
      'INVALID_INDEX',
      'INDEX_EXISTS',
      'UNIQUE_VIOLATION',
      'INVALID_VECTOR',
      'INVALID_ANALYZER',
    ],
    async handle(exchange, { params, body }) {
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
      const collections = collectionsOf(exchange);
      const { index, isNew } = await collections.createIndex(params['name']!, spec);
      const { store } = exchange.services.database;
      const described = describeIndex(store, collections.get(params['name']!), index);
      return { ...json(isNew ? 201 : 200, described), isProven: isNew };
    },
  }),
  defineRoute({
    tag,
    method: 'GET',
    path: '/collections/{name}/indexes',
    runs: fresh,
    permission: 'collection:read',
    summary: 'List the indexes of a collection.',
    params: name,
    answers: {
      200: {
        description: 'In the order of creation.',
        schema: z.object({ indexes: z.array(indexAnswer) }),
      },
    },
    errors: notFound,
    handle(exchange, { params }) {
      const { store } = exchange.services.database;
      const collection = collectionsOf(exchange).get(params['name']!);
      const indexes = collection.indexes.map((index) => describeIndex(store, collection, index));
      return json(200, { indexes });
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
    answers: { 204: { description: 'Dropped.' } },
    errors: [...notFound, 'INDEX_NOT_FOUND'],
    async handle(exchange, { params }) {
      await collectionsOf(exchange).dropIndex(params['name']!, params['id']!);
      return done;
    },
  }),
];

const done: Answer = { ...empty(204), isProven: true };

function collectionsOf(exchange: Exchange): Collections {
  return new Collections(exchange.session);
}

/** The answer to a change of a collection. Its commit proves that this node was the leader. */
function changed(
  exchange: Exchange,
  collection: CollectionInfo,
  status: number,
  headers?: Readonly<Record<string, string>>,
): Answer {
  const described = describeCollection(
    exchange.services.database.store,
    collection,
    exchange.session.catalog,
  );
  return { ...json(status, described, headers), isProven: true };
}

async function alter(exchange: Exchange, name: string, change: object): Promise<Answer> {
  const altered = await collectionsOf(exchange).alter(name, change as CollectionChange);
  return changed(exchange, altered, 200);
}

function specOf(body: CollectionSpecBody): CollectionSpec {
  return { ...body, schema: schemaOf(body.schema) } as CollectionSpec;
}

/** Fills in the default level. Null is kept, because it removes the schema. */
function schemaOf(schema: SchemaBody | null | undefined): SchemaSpec | null | undefined {
  if (schema === undefined || schema === null) return schema;
  return { ...schema, level: schema.level ?? 'strict' };
}
