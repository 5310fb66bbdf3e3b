import { fulltextSearchQuery } from '@themisdb/database';
import type {
  FulltextHitBody,
  FulltextSearchAnswer,
  FulltextSearchRequest,
} from '@themisdb/protocol';
import { z } from 'zod';
import { answerMade, type Explained } from '../query/made-query.ts';
import { queryErrors } from '../query/query-request.ts';
import { fresh } from '../routing/placement.ts';
import { defineRoute, type Route } from '../routing/route.ts';
import { queryWarning } from './query.ts';
import { entity, jsonObject } from './schemas.ts';

const searchRequest = z
  .strictObject({
    query: z.string().meta({
      description:
        'Words as people type them: `solar "flat roof" panel* -wind` has a phrase, a beginning of a word, and one that must not occur.',
    }),
    collection: z.string().optional().meta({
      description: 'May be left out if only one collection has text indexes.',
    }),
    fields: z.array(z.string()).min(1).max(32).optional().meta({
      description: 'The attributes to search. Default: those with a text index.',
    }),
    match: z.enum(['all', 'any']).optional().meta({
      description: 'Whether an attribute must have all words (default) or any of them.',
    }),
    limit: z.int().min(1).max(10_000).optional().meta({ description: 'How many. Default 10.' }),
    filter: jsonObject.optional().meta({
      description:
        'What entities must have: `{"lang": "de", "year": {"gte": 2020}}`, with `eq`, `ne`, `gt`, `gte`, `lt`, `lte` or `in`.',
    }),
    highlight: z.boolean().optional().meta({
      description: 'Whether results show what was found between `<em>` and `</em>`. Default true.',
    }),
    explain: z
      .boolean()
      .optional()
      .meta({ description: 'Return the AQL query and its plan instead of running it.' }),
  })
  .meta({ id: 'FulltextSearchRequest' }) as unknown as z.ZodType<FulltextSearchRequest & Explained>;

const searchAnswer = z
  .object({
    results: z.array(
      z.object({
        urn: z.string(),
        score: z.number().meta({ description: 'BM25; higher is better.' }),
        entity,
        highlights: jsonObject.optional().meta({
          description: 'For each attribute searched, the part of its text with the most marks.',
        }),
      }),
    ),
    warnings: z.array(queryWarning),
  })
  .meta({ id: 'FulltextSearchAnswer' });

export const fulltextRoutes: readonly Route[] = [
  defineRoute({
    tag: 'search',
    method: 'POST',
    path: '/search/fulltext',
    runs: fresh,
    permission: 'query:run',
    summary: 'Find the entities whose texts fit some words best.',
    description:
      'Fast with a text index; without one, all texts of the `fields` are read. AQL can do more: see `explain`.',
    headers: ['X-Themis-Transaction'],
    body: { schema: searchRequest },
    answers: { 200: { description: 'The entities, best first.', schema: searchAnswer } },
    errors: [...queryErrors, 'INDEX_NOT_FOUND', 'LIMIT_EXCEEDED'],
    handle(exchange, { body }) {
      const query = fulltextSearchQuery(body, exchange.session.catalog, exchange.namespace);
      return answerMade(exchange, body, query, (rows, warnings): FulltextSearchAnswer => ({
        results: rows as unknown as readonly FulltextHitBody[],
        warnings,
      }));
    },
  }),
];
