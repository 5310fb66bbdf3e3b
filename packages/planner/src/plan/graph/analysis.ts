import type { CollectionInfo } from '@themisdb/catalog';
import type { Analysis } from '@themisdb/expression';
import type { Expression } from '../expression.ts';
import type { EdgeSource } from './link-table.ts';

/** `FOR variable IN PAGERANK(graph, options)`. */
export interface AnalysisNode {
  readonly type: 'analysis';
  readonly id: number;
  readonly algorithm: Analysis;
  readonly graph: string;
  readonly edges: readonly EdgeSource[];
  /** Collections whose entities all count as vertices, even if they have no edges. */
  readonly vertices: readonly CollectionInfo[];
  readonly options: Expression;
  readonly variable: string;
}
