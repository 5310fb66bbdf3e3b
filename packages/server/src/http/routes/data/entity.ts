import { z } from 'zod';
import { hasCode, isObject, type ValueObject } from '@themisdb/base';
import {
  Collections,
  getEntity,
  insertEntity,
  removeEntity,
  resolveReference,
  writeEntity,
  type EntityReference,
  type WriteMode,
} from '@themisdb/database';
import { looksLikeUrn, themisError, type WriteResponse } from '@themisdb/protocol';
import { formatTimestamp, type WriteCheck, type CatalogView } from '@themisdb/storage';
import { externalDocument } from '@themisdb/models';
import { dataRead, writeOf, withPlacementRule } from '../../routing/placement.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { entity, jsonObject, writeResponse } from '../../routing/schemas.ts';
import { isNotModified, preconditions } from '../../transport/conditional.ts';
import { jsonType, mergePatchType } from '../../transport/media-type.ts';
import { empty, json, type HttpResponse } from '../../transport/response.ts';
import { responseToWrite } from '../../transport/write-response.ts';
import { mustKeepJsonNumbers } from './rounded-numbers.ts';

const returns = {
  return_new: z
    .boolean()
    .optional()
    .meta({ description: 'Include the new version of the entity in the response.' }),
  return_old: z
    .boolean()
    .optional()
    .meta({ description: 'Include the previous version of the entity in the response.' }),
};
const writeErrors = [
  'INVALID_URN',
  'INVALID_KEY',
  'NAMESPACE_MISMATCH',
  'COLLECTION_NOT_FOUND',
  'MODEL_MISMATCH',
  'PRECONDITION_FAILED',
  'UNIQUE_VIOLATION',
  'SCHEMA_VIOLATION',
  'FOREIGN_KEY_VIOLATION',
  'INVALID_EDGE',
  'WRITE_CONFLICT',
  'IDEMPOTENCY_MISMATCH',
] as const;
const conditional = ['If-Match', 'If-None-Match', 'Idempotency-Key', 'X-Themis-Transaction'];

const place = {
  tag: 'entities',
  takesRest: true,
  params: {
    urn: 'A URN, `collection/key` or `collection:key`. The first slash or colon ends the collection name. The rest is the key, which may contain further slashes (plain or as `%2F`) and colons. Percent-encode any character that is not allowed in a path. Also encode the slashes in a key that has `.` or `..` as a segment, because clients normalize such paths.',
  },
};

/**
 * The routes under `/entity/{urn}`, and under `/entities/{urn}`, which is their path in the first
 * version of the API.
 */
export const entityRoutes: readonly Route[] = ['/entity', '/entities'].flatMap((base) => {
  const path = `${base}/{urn}`;
  return [getRoute(path), postRoute(path), putRoute(path), patchRoute(path), deleteRoute(path)];
});

function postRoute(path: string): Route {
  return defineRoute({
    ...place,
    params: { urn: 'Name of the collection.' },
    method: 'POST',
    path,
    runs: (_, { params, body }) => writeOf(() => keyedReference(params['urn']!, body)),
    permission: 'entity:write',
    summary: 'Create an entity; a missing `_key` is generated.',
    query: z.strictObject({ return_new: returns.return_new }),
    headers: ['Idempotency-Key', 'X-Themis-Transaction'],
    body: { schema: jsonObject, kind: 'value' },
    responses: {
      201: {
        description: 'Created.',
        schema: writeResponse,
        headers: ['ETag', 'Location', 'X-Themis-Commit-Token'],
      },
    },
    errors: [...writeErrors, 'KEY_EXISTS'],
    async handle(ctx, { params, query, body }) {
      const collection = params['urn']!;
      const document = mustDocument(body);
      const how = { new: query.return_new };
      const checking = mustKeepJsonNumbers(ctx, document, (exact) => [[collection, exact]]);
      if (checking !== undefined) await checking;
      const written = await insertEntity(ctx.session, collection, document, how);
      return responseToWrite(written, (created) => {
        const location = `/entity/${encodeURIComponent(collection)}/${encodeURIComponent(created._key)}`;
        return json(201, created, { etag: `"${created._rev}"`, location });
      });
    },
  });
}

function getRoute(path: string): Route {
  return defineRoute({
    ...place,
    method: 'GET',
    path,
    runs: dataRead,
    isInteractive: true,
    permission: 'entity:read',
    summary: 'Read an entity.',
    headers: ['If-None-Match', 'X-Themis-Transaction'],
    responses: {
      200: { description: 'The entity.', schema: entity, headers: ['ETag'] },
      304: { description: 'The version named by If-None-Match is the current one.' },
    },
    errors: [
      'INVALID_URN',
      'INVALID_KEY',
      'NAMESPACE_MISMATCH',
      'COLLECTION_NOT_FOUND',
      'MODEL_MISMATCH',
      'ENTITY_NOT_FOUND',
    ],
    async handle(ctx, { params }) {
      const record = await getEntity(ctx.session, params['urn']!);
      const rev = formatTimestamp(record.version);
      const headers = { etag: `"${rev}"` };
      if (
        isNotModified(ctx.header('if-none-match'), rev) &&
        record.version >= alteredAt(ctx, params['urn']!)
      )
        return empty(304, headers);
      return withPlacementRule(ctx, params['urn'], json(200, externalDocument(record), headers));
    },
  });
}

function putRoute(path: string): Route {
  return defineRoute({
    ...place,
    method: 'PUT',
    path,
    runs: writeOf((path) => path['urn']),
    isInteractive: true,
    permission: 'entity:write',
    summary: 'Create or replace an entity.',
    description:
      'With `If-None-Match: *`, the request fails if the entity exists. With `If-Match`, it fails unless the entity has the given version. If the path is a URN and its collection does not exist, the collection is created with the model in the URN. This requires that the caller may manage collections, the request is not part of a transaction, and the name does not resemble that of another collection.',
    query: z.strictObject(returns),
    headers: conditional,
    body: { schema: jsonObject, kind: 'value' },
    responses: {
      200: {
        description: 'Replaced.',
        schema: writeResponse,
        headers: ['ETag', 'X-Themis-Commit-Token'],
      },
      201: {
        description: 'Created.',
        schema: writeResponse,
        headers: ['ETag', 'X-Themis-Commit-Token'],
      },
    },
    errors: [...writeErrors, 'IMMUTABLE_ATTRIBUTE'],
    handle(ctx, { params, query, body }) {
      const [reference, document] = [params['urn']!, mustDocument(body)];
      const put = (): Promise<HttpResponse> => write(ctx, reference, document, 'put', query);
      if (!looksLikeUrn(reference) || !mayCreateCollection(ctx)) return put();
      // The first attempt reports all errors that do not depend on the collection.
      return put().catch(async (error: unknown) => {
        if (!hasCode(error, 'COLLECTION_NOT_FOUND', 'NAMESPACE_NOT_FOUND')) throw error;
        await new Collections(ctx.session).createImplied(reference, document);
        return put();
      });
    },
  });
}

function mayCreateCollection(ctx: RequestContext): boolean {
  const { principal, namespace, transactionId, services } = ctx;
  return (
    transactionId === undefined &&
    ctx.header('if-match') === undefined &&
    services.isAllowed(principal, { permission: 'collection:manage', namespace })
  );
}

function patchRoute(path: string): Route {
  return defineRoute({
    ...place,
    method: 'PATCH',
    path,
    runs: writeOf((path) => path['urn']),
    isInteractive: true,
    permission: 'entity:write',
    summary: 'Update an entity by merging attributes into it.',
    description:
      'Nested objects are merged, and other values are replaced. Nulls are stored, unless `keep_null=false` or the content type is `application/merge-patch+json` (RFC 7396), in which case a null removes the attribute.',
    query: z.strictObject({
      ...returns,
      keep_null: z.boolean().optional(),
      merge_objects: z.boolean().optional(),
    }),
    headers: conditional,
    body: { schema: jsonObject, kind: 'value', mediaTypes: [jsonType, mergePatchType] },
    responses: {
      200: {
        description: 'Changed.',
        schema: writeResponse,
        headers: ['ETag', 'X-Themis-Commit-Token'],
      },
    },
    errors: [...writeErrors, 'ENTITY_NOT_FOUND', 'IMMUTABLE_ATTRIBUTE'],
    handle: (ctx, { params, query, body }) =>
      write(ctx, params['urn']!, mustDocument(body), 'update', query),
  });
}

function deleteRoute(path: string): Route {
  return defineRoute({
    ...place,
    method: 'DELETE',
    path,
    runs: writeOf((path) => path['urn']),
    isInteractive: true,
    permission: 'entity:write',
    summary: 'Remove an entity.',
    query: z.strictObject({ return_old: returns.return_old }),
    headers: conditional,
    responses: {
      200: {
        description: 'Removed; `_rev` is the version that was removed.',
        schema: writeResponse,
      },
    },
    errors: [...writeErrors, 'ENTITY_NOT_FOUND'],
    async handle(ctx, { params, query }) {
      const how = { check: checkOf(ctx), returns: { old: query.return_old } };
      const written = await removeEntity(ctx.session, params['urn']!, how);
      return withPlacementRule(
        ctx,
        params['urn'],
        responseToWrite(written, (removed) => json(200, removed)),
      );
    },
  });
}

interface PutQuery {
  readonly return_new?: boolean | undefined;
  readonly return_old?: boolean | undefined;
  readonly keep_null?: boolean | undefined;
  readonly merge_objects?: boolean | undefined;
}

function write(
  ctx: RequestContext,
  reference: string,
  document: ValueObject,
  mode: WriteMode,
  query: PutQuery,
): Promise<HttpResponse> {
  const checking = mustKeepJsonNumbers(ctx, document, (exact) => [[reference, exact]]);
  return checking === undefined
    ? writeChecked(ctx, reference, document, mode, query)
    : checking.then(() => writeChecked(ctx, reference, document, mode, query));
}

function writeChecked(
  ctx: RequestContext,
  reference: string,
  document: ValueObject,
  mode: WriteMode,
  query: PutQuery,
): Promise<HttpResponse> {
  const isMergePatch = ctx.header('content-type')?.startsWith(mergePatchType) === true;
  const writing = writeEntity(ctx.session, reference, document, {
    mode,
    removeNulls: query.keep_null === undefined ? isMergePatch : !query.keep_null,
    mergeObjects: query.merge_objects ?? true,
    check: checkOf(ctx),
    returns: { new: query.return_new, old: query.return_old },
  });
  return writing.then((written) =>
    withPlacementRule(ctx, reference, responseToWrite(written, entityResponse)),
  );
}

/** Responds with 201 if the entity is new, otherwise with 200. */
function entityResponse(written: WriteResponse): HttpResponse {
  const status = (written._old_rev ?? written._skipped) === undefined ? 201 : 200;
  return json(status, written, { etag: `"${written._rev}"` });
}

function checkOf(ctx: RequestContext): WriteCheck | undefined {
  const ifMatch = ctx.header('if-match');
  const ifNoneMatch = ctx.header('if-none-match');
  if (ifMatch === undefined && ifNoneMatch === undefined) return undefined;
  const check = preconditions({ ifMatch, ifNoneMatch });
  return (current) => check(current === undefined ? undefined : formatTimestamp(current.version));
}

function mustDocument(body: unknown): ValueObject {
  if (isObject(body as ValueObject)) return body as ValueObject;
  throw themisError('INVALID_FIELD', {
    message: 'the body must be a JSON object',
    details: { path: [] },
  });
}

/** Returns the reference of a document that has a `_key`. */
export function keyedReference(collection: string, document: unknown): EntityReference | undefined {
  const key = (document as { readonly _key?: unknown } | null)?._key;
  return typeof key === 'string' ? { collection, key } : undefined;
}

/** A change of columns leaves the `_rev` of older rows as it is, so their ETag cannot tell whether a copy is current. */
function alteredAt({ services: { data }, namespace }: RequestContext, reference: string): bigint {
  const catalog = data.store.catalog() as CatalogView;
  return (
    catalog.entry(resolveReference(catalog, namespace, reference).collection.id)!.alteredAt ?? 0n
  );
}
