import { z } from 'zod';
import { ByteWriter, isObject, pooledBytes, type Value, type ValueObject } from '@themisdb/base';
import { getEntities, removeEntities, writeEntities } from '@themisdb/database';
import {
  stringifyJson,
  themisError,
  type BatchDeleteRequest,
  type BatchPutRequest,
  memoryRefusal,
} from '@themisdb/protocol';
import { externalDocument, hasEncodings } from '@themisdb/models';
import { dataRead, writeOf, withPlacementRule } from '../../routing/placement.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import {
  entity,
  entityMeta,
  errorBody,
  jsonObject,
  reference,
  referenceLengthMax,
  rev,
} from '../../routing/schemas.ts';
import { validateLong } from '../../routing/validate.ts';
import { json, type HttpResponse } from '../../transport/response.ts';
import { responseToWrite } from '../../transport/write-response.ts';
import { keyedReference } from './entity.ts';
import { mustKeepJsonNumbers } from './rounded-numbers.ts';

const getRequest = z.strictObject({ items: z.array(reference) }).meta({ id: 'BatchGetRequest' });
const putRequest = z
  .strictObject({
    items: z.array(
      z.strictObject({
        ref: reference.optional(),
        collection: z.string().optional(),
        entity: jsonObject,
        mode: z.enum(['put', 'insert', 'replace', 'update']).optional(),
        if_match: rev.optional(),
      }),
    ),
    atomic: z.boolean().optional(),
  })
  .meta({ id: 'BatchPutRequest' });
const deleteRequest = z
  .strictObject({
    items: z.array(
      z.union([reference, z.strictObject({ ref: reference, if_match: rev.optional() })]),
    ),
    atomic: z.boolean().optional(),
  })
  .meta({ id: 'BatchDeleteRequest' });

const getResponse = z
  .object({
    results: z.array(
      z.union([
        z.object({ ref: reference, entity }),
        z.object({ ref: reference, error: errorBody }),
      ]),
    ),
    found: z.int(),
    failed: z.int(),
  })
  .meta({ id: 'BatchGetResponse' });
const writeResponses = z
  .object({
    results: z.array(
      z.union([
        entityMeta.extend({
          _old_rev: rev.optional(),
          _skipped: z.boolean().optional(),
          created: z.boolean().optional(),
        }),
        z.object({ ref: z.string().optional(), error: errorBody }),
      ]),
    ),
    written: z.int(),
    failed: z.int(),
  })
  .meta({ id: 'BatchWriteResponse' });

export const batchRoutes: readonly Route[] = [
  defineRoute({
    method: 'POST',
    path: '/batch/get',
    runs: dataRead,
    isInteractive: true,
    tag: 'entities',
    permission: 'entity:read',
    summary: 'Read many entities.',
    description:
      'Results are in the order of the items; an item that failed has an error instead. All items are read from one snapshot, so the whole request fails if one of their shards is unavailable.',
    headers: ['X-Themis-Transaction'],
    body: { schema: getRequest, kind: 'value' },
    responses: { 200: { description: 'One result for each item.', schema: getResponse } },
    errors: ['LIMIT_EXCEEDED', 'TRANSACTION_NOT_FOUND'],
    async handle(ctx, { body }) {
      const items = mustItems(ctx, body as Value);
      const [first] = items;
      return withPlacementRule(
        ctx,
        typeof first === 'string' ? first : undefined,
        await batchGet(ctx, items),
      );
    },
  }),
  defineRoute({
    method: 'POST',
    path: '/batch/put',
    runs: (
      _,
      {
        body: {
          items: [first],
        },
      },
    ) => writeOf(() => first?.ref ?? keyedReference(first?.collection ?? '', first?.entity)),
    tag: 'entities',
    permission: 'entity:write',
    summary: 'Write many entities in one transaction.',
    description:
      'Valid items are written; a failed item has an error in its place. With `atomic`, the first failure rejects the whole batch.',
    headers: ['Idempotency-Key', 'X-Themis-Transaction'],
    body: { schema: putRequest },
    responses: { 200: { description: 'One result for each item.', schema: writeResponses } },
    errors: ['LIMIT_EXCEEDED', 'WRITE_CONFLICT', 'TRANSACTION_TOO_LARGE', 'IDEMPOTENCY_MISMATCH'],
    async handle(ctx, { body }) {
      const request = body as BatchPutRequest;
      checkCount(ctx, request.items.length);
      const checking = mustKeepJsonNumbers(ctx, request, ({ items }) =>
        items.map(({ ref, collection, entity }) => [ref ?? collection ?? '', entity]),
      );
      if (checking !== undefined) await checking;
      const written = await writeEntities(ctx.session, request);
      const [first] = request.items;
      return withPlacementRule(
        ctx,
        first?.ref ?? first?.collection,
        responseToWrite(written, (results) => json(200, results)),
      );
    },
  }),
  defineRoute({
    method: 'POST',
    path: '/batch/delete',
    runs: (
      _,
      {
        body: {
          items: [first],
        },
      },
    ) => writeOf(() => (typeof first === 'string' ? first : first?.ref)),
    tag: 'entities',
    permission: 'entity:write',
    summary: 'Remove many entities in one transaction.',
    headers: ['Idempotency-Key', 'X-Themis-Transaction'],
    body: { schema: deleteRequest },
    responses: { 200: { description: 'One result for each item.', schema: writeResponses } },
    errors: ['LIMIT_EXCEEDED', 'WRITE_CONFLICT', 'TRANSACTION_TOO_LARGE', 'IDEMPOTENCY_MISMATCH'],
    async handle(ctx, { body }) {
      const request = body as BatchDeleteRequest;
      checkCount(ctx, request.items.length);
      const written = await removeEntities(ctx.session, request);
      return responseToWrite(written, (results) => json(200, results));
    },
  }),
];

/**
 * Validates the body of `/batch/get` and returns its items. It bypasses the schema for speed: clients
 * batch their point reads, so this is the most frequent request body.
 */
function mustItems(ctx: RequestContext, body: Value): readonly string[] {
  const items = isObject(body) ? body['items'] : undefined;
  const isGood =
    Array.isArray(items) &&
    items.every((item) => typeof item === 'string' && item.length <= referenceLengthMax) &&
    Object.keys(body as ValueObject).length === 1;
  if (!isGood) getRequestFault(body);
  checkCount(ctx, (items as string[]).length);
  return items as string[];
}

/** Throws the error that the schema reports for an invalid body. */
function getRequestFault(body: Value): never {
  validateLong(getRequest, body, 100_000);
  throw themisError('INVALID_FIELD', { message: 'body field items must be an array of strings' });
}

function checkCount(ctx: RequestContext, count: number): void {
  const { batchItemsMax } = ctx.services.config.limits;
  if (count <= batchItemsMax) return;
  throw themisError('LIMIT_EXCEEDED', {
    message: `the batch has ${count} items; ${batchItemsMax} are allowed (setting limits.batchItemsMax)`,
    details: { limit: 'items', max: batchItemsMax },
  });
}

/** The maximum size of a batch response, which is limited because encoding it blocks the event loop. */
const responseBytesMax = 64 * 1024 * 1024;

function tooLong(bytes: number): Error {
  return themisError('LIMIT_EXCEEDED', {
    message: `the entities of this batch have at least ${bytes} bytes, which is too much for one response; ask for fewer at a time`,
    details: { limit: 'response' },
  });
}

/** Returns a function that raises the charge for a response to the given size of its entities. */
function responseCharge({ memory }: RequestContext): (bytes: number) => void {
  let charged = 0;
  return (bytes) => {
    // The entities are held as records, in a buffer that grows by doubling, and in the frame that is sent.
    const more = Math.max(0, 4 * bytes - charged);
    if (bytes > responseBytesMax) throw tooLong(bytes);
    if (!memory.tryCharge(more)) throw memoryRefusal(memory, more, () => tooLong(bytes));
    charged += more;
  };
}

/** The number of bytes after which the response checks its size and its time slice. */
const checkedBytes = 64 * 1024;
/** The usual size of an item's reference and derived attributes in the response. */
const itemOverheadBytes = 256;

async function batchGet(ctx: RequestContext, items: readonly string[]): Promise<HttpResponse> {
  const charge = responseCharge(ctx);
  let storedBytes = 0;
  const results = await getEntities(ctx.session, items, (bytes) => charge((storedBytes = bytes)));
  const slice = ctx.session.timeSlice();
  const out = new ByteWriter(pooledBytes(storedBytes + items.length * itemOverheadBytes));
  let [found, checked] = [0, 0];
  out.text('{"results":[');
  for (const [i, result] of results.entries()) {
    out.text(i === 0 ? '{"ref":' : ',{"ref":');
    out.text(JSON.stringify(items[i]));
    if ('error' in result) out.text(`,"error":${JSON.stringify(result.error)}`);
    else {
      found++;
      out.text(',"entity":');
      if (result.writeJson === undefined || hasEncodings(result.collection))
        out.text(stringifyJson(externalDocument(result)));
      else result.writeJson(out);
    }
    out.text('}');
    if (out.length - checked < checkedBytes) continue;
    // JSON can be six times as long as the stored form.
    charge((checked = out.length));
    if (slice.isOver) await slice.next();
  }
  out.text(`],"found":${found},"failed":${items.length - found}}\n`);
  return { status: 200, bytes: out.subarray() };
}
