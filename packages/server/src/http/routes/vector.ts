import { vectorSearchQuery } from '@themisdb/database';
import type { VectorHitBody, VectorSearchAnswer, VectorSearchRequest } from '@themisdb/protocol';
import { z } from 'zod';
import { answerMade, type Explained } from '../query/made-query.ts';
import { queryErrors } from '../query/query-request.ts';
import { fresh } from '../routing/placement.ts';
import { defineRoute, type Route } from '../routing/route.ts';
import { queryWarning } from './query.ts';
import { entity, jsonObject } from './schemas.ts';

const searchRequest = z
  .strictObject({
    embedding: z.array(z.number()).min(1).meta({ description: 'The vector to search for.' }),
    collection: z.string().optional().meta({
      description: 'May be left out if only one vector index fits.',
    }),
    field: z.string().optional().meta({
      description: 'The attribute with the vectors. May be left out if only one vector index fits.',
    }),
    k: z.int().min(1).max(10_000).optional().meta({ description: 'How many. Default 10.' }),
    filter: jsonObject.optional().meta({
      description:
        'What entities must have: `{"lang": "de", "year": {"gte": 2020}}`, with `eq`, `ne`, `gt`, `gte`, `lt`, `lte` or `in`.',
    }),
    recall: z.number().gt(0).max(1).optional().meta({
      description:
        'The share of the true nearest to be found on average. 1 compares all vectors. Default 0.95.',
    }),
    explain: z
      .boolean()
      .optional()
      .meta({ description: 'Return the AQL query and its plan instead of running it.' }),
  })
  .meta({ id: 'VectorSearchRequest' }) as unknown as z.ZodType<VectorSearchRequest & Explained>;

const searchAnswer = z
  .object({
    results: z.array(
      z.object({
        urn: z.string(),
        score: z.number().meta({
          description:
            'Higher is nearer: the cosine, the inner product, or for l2 1 / (1 + distance).',
        }),
        entity,
      }),
    ),
    warnings: z.array(queryWarning),
  })
  .meta({ id: 'VectorSearchAnswer' });

export const vectorRoutes: readonly Route[] = [
  defineRoute({
    tag: 'search',
    method: 'POST',
    path: '/vector/search',
    runs: fresh,
    permission: 'query:run',
    summary: 'Find the entities whose vectors are nearest to one.',
    description:
      'Needs a vector index. There are always `k` results if so many entities have what `filter` asks for. AQL can do more: see `explain`.',
    headers: ['X-Themis-Transaction'],
    body: { schema: searchRequest },
    answers: { 200: { description: 'The entities, nearest first.', schema: searchAnswer } },
    errors: [...queryErrors, 'INDEX_NOT_FOUND', 'INVALID_VECTOR'],
    handle(exchange, { body }) {
      const query = vectorSearchQuery(body, exchange.session.catalog, exchange.namespace);
      return answerMade(exchange, body, query, (rows, warnings): VectorSearchAnswer => ({
        results: rows as unknown as readonly VectorHitBody[],
        warnings,
      }));
    },
  }),
];
