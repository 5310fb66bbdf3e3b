import { z } from 'zod';
import { fulltextSearchQuery } from '@themisdb/database';
import type {
  FulltextHitBody,
  FulltextSearchRequest,
  FulltextSearchResponse,
} from '@themisdb/protocol';
import { dataRead } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { entity, jsonObject } from '../../routing/schemas.ts';
import { runGeneratedQuery, type Explained } from './generated-query.ts';
import { queryErrors } from './query-request.ts';
import { queryWarning } from './query.ts';

const searchRequest = z
  .strictObject({
    query: z.string().meta({
      description:
        'The search text. `solar "flat roof" panel* -wind` contains a word, a phrase, a prefix and an excluded word.',
    }),
    collection: z.string().optional().meta({
      description: 'Optional if only one collection has text indexes.',
    }),
    fields: z.array(z.string()).min(1).max(32).optional().meta({
      description: 'The attributes to search. Default: those with a text index.',
    }),
    match: z.enum(['all', 'any']).optional().meta({
      description: 'Whether an attribute must contain all words (default) or any of them.',
    }),
    limit: z.int().min(1).max(10_000).optional().meta({ description: 'How many. Default 10.' }),
    filter: jsonObject.optional().meta({
      description:
        'Conditions on attributes, such as `{"lang": "de", "year": {"gte": 2020}}`. The operators are `eq`, `ne`, `gt`, `gte`, `lt`, `lte` and `in`.',
    }),
    highlight: z.boolean().optional().meta({
      description: 'Whether to highlight matches with `<em>` and `</em>`. Default true.',
    }),
    explain: z
      .boolean()
      .optional()
      .meta({ description: 'Return the AQL query and its plan instead of running it.' }),
  })
  .meta({ id: 'FulltextSearchRequest' }) as unknown as z.ZodType<FulltextSearchRequest & Explained>;

const searchResponse = z
  .object({
    results: z.array(
      z.object({
        urn: z.string(),
        score: z.number().meta({ description: 'BM25; higher is better.' }),
        entity,
        highlights: jsonObject.optional().meta({
          description: 'For each searched attribute, the excerpt with the most matches.',
        }),
      }),
    ),
    warnings: z.array(queryWarning),
  })
  .meta({ id: 'FulltextSearchResponse' });

export const fulltextRoutes: readonly Route[] = [
  defineRoute({
    tag: 'search',
    method: 'POST',
    path: '/search/fulltext',
    runs: dataRead,
    permission: 'query:run',
    summary: 'Full-text search: find the entities that best match a search text.',
    description:
      'Uses a text index if there is one, and otherwise scans the `fields` of all entities. For more options, use AQL; `explain` shows the equivalent query.',
    headers: ['X-Themis-Transaction'],
    body: { schema: searchRequest },
    responses: { 200: { description: 'The entities, best first.', schema: searchResponse } },
    errors: [...queryErrors, 'INDEX_NOT_FOUND', 'LIMIT_EXCEEDED'],
    handle(ctx, { body }) {
      const query = fulltextSearchQuery(body, ctx.session.catalog, ctx.namespace);
      return runGeneratedQuery(ctx, body, query, (rows, warnings): FulltextSearchResponse => ({
        results: rows as unknown as readonly FulltextHitBody[],
        warnings,
      }));
    },
  }),
];
