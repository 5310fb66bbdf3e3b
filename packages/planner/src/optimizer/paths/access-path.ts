import type { Expression } from '../../plan/expression.ts';
import type { Access, FieldOrder, Pipeline, ScanNode } from '../../plan/node.ts';
import { definitionsOf, variablesOf } from '../../plan/variables.ts';
import type { RuleContext } from '../rule.ts';
import type { Estimator } from '../statistics/estimator.ts';

/** One way to read a collection. Every kind of index offers its paths in this form, and the join search chooses. */
export interface AccessPath {
  readonly access: Access;
  /** The filters that need no recheck. */
  readonly covered: readonly Expression[];
  /** The number of leading keys of `WantedOrder` by which the rows are sorted. */
  readonly sorted: number;
  /** The rows that are read for one outer row, before the remaining filters. */
  readonly rows: number;
  /** The cost up to the first row, and that of all rows. */
  readonly startupCost: number;
  readonly totalCost: number;
  /** The optimizer switches that must be on. */
  readonly uses: readonly string[];
  /** Whether the path finds at most one row, whatever the data. */
  readonly isUnique?: boolean;
  /** Adapts the other nodes of the join to the path, as for a score that the index supplies. */
  readonly adapt?: (nodes: Pipeline) => Pipeline;
}

/** Lists the paths of one kind. `found` has those of the kinds that were asked before. */
export type PathSource = (request: PathRequest, found: readonly AccessPath[]) => AccessPath[];

export interface PlanningContext extends RuleContext {
  readonly estimator: Estimator;
  /** Sees each request, to learn which indexes are missing. */
  readonly onRequest?: ((request: PathRequest) => void) | undefined;
}

export interface PathRequest {
  readonly scan: ScanNode;
  /** The filters that can be evaluated as soon as the scan has a row. */
  readonly filters: readonly Expression[];
  /** Set if the order of this scan would be that of the whole join. */
  readonly order: WantedOrder | undefined;
  /** The nodes of the join that run after the scan, other than `filters`. Only with `order`. */
  readonly later: Pipeline;
  readonly context: PlanningContext;
}

export interface WantedOrder {
  readonly keys: readonly OrderKey[];
  /** About the number of rows that are needed, unless all are. */
  readonly limit: Expression | undefined;
  /** Whether no row beyond `limit` can be needed. */
  readonly isLimitExact: boolean;
  /** Whether rows that are only nearly in this order will do, because the needed ones can be sorted again. */
  readonly mayBeRough?: boolean;
}

export interface OrderKey extends FieldOrder {
  readonly expression: Expression;
  /** The expression, and those that the join's conditions make equal to it. */
  readonly equivalents: readonly Expression[];
}

/** The hits to ask a search for. With further sort keys, one more shows whether the last is tied. */
export function wantedHits({ keys, limit }: WantedOrder): Expression | undefined {
  if (limit === undefined || keys.length === 1) return limit;
  const { span } = limit;
  return {
    type: 'Binary',
    span,
    operator: '+',
    left: limit,
    right: { type: 'Number', span, value: 1 },
  };
}

/** The path with the lowest total cost. The first one wins a tie. */
export function cheapest<Path extends Pick<AccessPath, 'totalCost'>>(
  paths: readonly Path[],
): Path | undefined {
  let best: Path | undefined;
  for (const path of paths) if (best === undefined || path.totalCost < best.totalCost) best = path;
  return best;
}

/** Whether an expression can be evaluated before the scan starts. */
export function isKnown(
  expression: Expression,
  { scan, later }: Pick<PathRequest, 'scan' | 'later'>,
): boolean {
  const used = variablesOf(expression);
  return ![scan, ...later].flatMap(definitionsOf).some((name) => used.has(name));
}
