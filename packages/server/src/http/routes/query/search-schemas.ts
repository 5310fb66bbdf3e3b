import { z } from 'zod';
import { jsonObject } from '../../routing/schemas.ts';

export const searchFilter: z.ZodType = jsonObject.nullish().meta({
  description:
    'Conditions on attributes, such as `{"tags": "red", "year": {"gte": 2020}}`. The operators are `eq`, `ne`, `gt`, `gte`, `lt`, `lte`, `in`, `nin`, `all` and `exists`. An array satisfies a condition if any of its elements does. A range matches only values of the same type as its bounds, so it never matches a missing attribute.',
});

export const textFields: z.ZodType = z.array(z.string()).min(1).max(32).optional().meta({
  description:
    'The text attributes to search together, with optional boosts: `["title^3", "body"]`. Default: those with a text index.',
});

export const fuzzy: z.ZodType = z.literal([true, false, 0, 1, 2]).optional().meta({
  description:
    'Fuzzy search: the number of typing errors allowed per word. `true` allows one in words of four or more characters, and two in words of eight or more. Default false.',
});

export const select: z.ZodType = z.array(z.string().max(256)).max(96).optional().meta({
  description:
    'The top-level attributes of each hit, besides the system attributes. Default: all, including vectors.',
});
