import { hybridSearchQuery } from '@themisdb/database';
import type { HybridSearchAnswer, HybridSearchRequest, VectorHitBody } from '@themisdb/protocol';
import { z } from 'zod';
import { answerMade, type Explained } from '../query/made-query.ts';
import { queryErrors } from '../query/query-request.ts';
import { fresh } from '../routing/placement.ts';
import { defineRoute, type Route } from '../routing/route.ts';
import { queryWarning } from './query.ts';
import { entity, jsonObject } from './schemas.ts';

const searchRequest = z
  .strictObject({
    query: z.string().meta({ description: 'Words as people type them.' }),
    embedding: z.array(z.number()).min(1).meta({ description: 'The vector of the same question.' }),
    collection: z.string().optional().meta({
      description: 'May be left out if only one vector index fits.',
    }),
    fields: z.array(z.string()).min(1).max(32).optional().meta({
      description: 'The attributes with texts. Default: those with a text index.',
    }),
    field: z.string().optional().meta({
      description: 'The attribute with the vectors. May be left out if only one vector index fits.',
    }),
    match: z.enum(['all', 'any']).optional().meta({
      description: 'Whether a text must have all words or any of them (default).',
    }),
    k: z.int().min(1).max(10_000).optional().meta({ description: 'How many. Default 10.' }),
    filter: jsonObject.optional().meta({ description: 'As in POST /vector/search.' }),
    method: z.enum(['rrf', 'weighted']).optional().meta({
      description: 'How rankings are joined: by ranks (default), or by scores scaled to 0…1.',
    }),
    weights: z
      .tuple([z.number().min(0), z.number().min(0)])
      .optional()
      .meta({
        description: 'How much words and vectors count. Default `[1, 1]`.',
      }),
    explain: z
      .boolean()
      .optional()
      .meta({ description: 'Return the AQL query and its plan instead of running it.' }),
  })
  .meta({ id: 'HybridSearchRequest' }) as unknown as z.ZodType<HybridSearchRequest & Explained>;

const searchAnswer = z
  .object({
    results: z.array(z.object({ urn: z.string(), score: z.number(), entity })),
    warnings: z.array(queryWarning),
  })
  .meta({ id: 'HybridSearchAnswer' });

export const hybridRoutes: readonly Route[] = [
  defineRoute({
    tag: 'search',
    method: 'POST',
    path: '/search/hybrid',
    runs: fresh,
    permission: 'query:run',
    summary: 'Find entities by words and by meaning at once.',
    description:
      'Joins a search for texts with one for vectors. AQL can join more rankings with `FUSE`: see `explain`.',
    headers: ['X-Themis-Transaction'],
    body: { schema: searchRequest },
    answers: { 200: { description: 'The entities, best first.', schema: searchAnswer } },
    errors: [...queryErrors, 'INDEX_NOT_FOUND', 'INVALID_VECTOR'],
    handle(exchange, { body }) {
      const query = hybridSearchQuery(body, exchange.session.catalog, exchange.namespace);
      return answerMade(exchange, body, query, (rows, warnings): HybridSearchAnswer => ({
        results: rows as unknown as readonly VectorHitBody[],
        warnings,
      }));
    },
  }),
];
