import { z } from 'zod';
import { runQuery } from '@themisdb/database';
import { dataRead } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { jsonType, ndjsonType } from '../../transport/media-type.ts';
import { responseToWrite } from '../../transport/write-response.ts';
import { allowLongStream, pagesOrStream } from '../query/query-format.ts';
import { queryResponse } from '../query/query.ts';

const limitDefault = 100;

export const entityListRoutes: readonly Route[] = [
  defineRoute({
    tag: 'entities',
    method: 'GET',
    path: '/collections/{name}/entities',
    runs: (ctx) => allowLongStream(ctx, dataRead, [jsonType, ndjsonType]),
    permission: 'entity:read',
    summary: 'List the entities of a collection.',
    description:
      'Returns a consistent snapshot of the entities, in no particular order. If there are more, fetch the next page with GET /cursor/{id}. With `Accept: application/x-ndjson`, all entities are returned as one stream, as in POST /query/aql.',
    params: { name: 'Name of the collection.' },
    query: z.strictObject({
      limit: z
        .int()
        .min(1)
        .max(100_000)
        .optional()
        .meta({ description: `Entities per page. Default ${limitDefault}.` }),
    }),
    headers: ['Accept', 'X-Themis-Transaction'],
    responses: {
      200: {
        description: 'The first page, or the stream.',
        schema: queryResponse,
        mediaTypes: [jsonType, ndjsonType],
      },
    },
    errors: ['COLLECTION_NOT_FOUND', 'TOO_MANY_REQUESTS'],
    async handle(ctx, { params, query }) {
      const request = {
        text: 'FOR entity IN @@collection RETURN entity',
        params: { '@collection': params['name']! },
        options: { batchSize: query.limit ?? limitDefault },
      };
      const written = await runQuery(ctx.session, request, pagesOrStream(ctx));
      return responseToWrite(written, (response) => response);
    },
  }),
];
