import { z } from 'zod';
import { fulltextSearchQuery } from '@themisdb/database';
import type { FulltextSearchRequest, FulltextSearchResponse } from '@themisdb/protocol';
import { dataRead } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { entity, jsonObject } from '../../routing/schemas.ts';
import { runGeneratedQuery, type Explained } from './generated-query.ts';
import { queryErrors } from './query-request.ts';
import { fuzzy, searchFilter, select, textFields } from './search-schemas.ts';
import { queryWarning } from './query.ts';

const highlightOptions = z.strictObject({
  format: z.enum(['html', 'text', 'positions']).optional(),
  before: z.string().max(200).optional(),
  after: z.string().max(200).optional(),
  length: z.int().min(1).optional(),
});

const searchRequest = z
  .strictObject({
    query: z.string().meta({
      description:
        'The search text. `solar "flat roof" panel* -wind` contains a word, a phrase, a prefix and an excluded word.',
    }),
    collection: z.string().optional().meta({
      description: 'Optional if only one collection has text indexes.',
    }),
    fields: textFields,
    match: z.enum(['all', 'any']).optional().meta({
      description: 'Whether an entity must contain all words (default) or any of them.',
    }),
    fuzzy,
    limit: z
      .int()
      .min(1)
      .max(10_000)
      .optional()
      .meta({ description: 'Maximum number of results. Default 10.' }),
    offset: z
      .int()
      .min(0)
      .max(1_000_000)
      .optional()
      .meta({ description: 'Number of results to skip, for paging. Default 0.' }),
    filter: searchFilter,
    select,
    total: z.boolean().optional().meta({
      description: 'Whether to count all matches. Default false, unless there are `facets`.',
    }),
    facets: z.array(z.string().min(1).max(255)).max(16).optional().meta({
      description:
        'For each of these attributes, the response counts how many matches have each value. The elements of an array are counted separately.',
    }),
    facetLimit: z
      .int()
      .min(1)
      .max(1_000)
      .optional()
      .meta({ description: 'Maximum number of values per facet. Default 10.' }),
    highlight: z.union([z.boolean(), highlightOptions]).optional().meta({
      description:
        'Whether and how to highlight matches. Default true: HTML with the text escaped and the matches in `<em>`. An object sets `before`, `after`, `length` and `format`: `html`, `text` (not escaped) or `positions` (`{start, end}` in code points).',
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
    total: z
      .int()
      .optional()
      .meta({ description: 'The number of all matches, if `total` or `facets` was given.' }),
    facets: z
      .record(z.string(), z.array(z.object({ value: z.unknown(), count: z.int() })))
      .optional()
      .meta({ description: 'For each facet, its most frequent values first.' }),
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
        ...((query.hasCounts ? rows[0] : { results: rows }) as unknown as FulltextSearchResponse),
        warnings,
      }));
    },
  }),
];
