import type { Value } from '@themisdb/base';
import type { RankCall } from '@themisdb/sql';
import { bm25, tfidf, type Scoring } from '../score.ts';

/** A text index query, which the planner builds as plain data. */
export interface TextQuery {
  readonly condition: TextCondition;
  /** Without a score or a rank, hits are returned in any order. */
  readonly score?: TextScore;
  /** The rank of PostgreSQL, of an attribute that the condition searches. */
  readonly rank?: { readonly path: readonly string[]; readonly call: RankCall };
  /** Whether hits may come in any order although they have a score or a rank. */
  readonly isUnordered?: boolean;
}

export type TextCondition =
  /** The words of one attribute match a pattern (`patternOf`). */
  | AttributePattern
  /** Several attributes match one pattern together (`isMatchAcross`). */
  | { readonly across: readonly AttributePattern[] }
  | { readonly all: readonly TextCondition[] }
  | { readonly any: readonly TextCondition[] };

export interface AttributePattern {
  /** The attribute path, which must be one of the index's fields. */
  readonly path: readonly string[];
  readonly pattern: Value;
}

export interface TextScore {
  /** `["bm25", k, b]` or `["tfidf", normalize]`. */
  readonly by: readonly [string, ...Value[]];
  readonly terms: readonly ScoredPattern[];
}

export interface ScoredPattern extends AttributePattern {
  readonly boost: number;
  /** The collection-wide scoring statistics; see `scorersOf`. */
  readonly counts: readonly number[];
}

export function scoringOf([name, first, second]: TextScore['by']): Scoring {
  return name === 'tfidf'
    ? tfidf(first === true)
    : bm25({ k: Number(first ?? 1.2), b: Number(second ?? 0.75) });
}

/** The conditions on single attributes in a condition. */
export function patternsIn(condition: TextCondition): readonly AttributePattern[] {
  if ('path' in condition) return [condition];
  if ('across' in condition) return condition.across;
  return ('all' in condition ? condition.all : condition.any).flatMap(patternsIn);
}
