import type { Value } from '@themisdb/base';
import type { Catalog } from '@themisdb/catalog';
import {
  readsSettings,
  canRunOnShard,
  isColocatedJoin,
  isEachMovable,
  type CollectNode,
  type CountNode,
  type DerivedNode,
  type GatherNode,
  type Pipeline,
  type Plan,
  type PlanNode,
  type ReturnNode,
  type ScanNode,
  type SubqueryNode,
  variablesOf,
  variablesOfPipeline,
  reference,
  type Expression,
  type Effects,
  effectsOf,
  writeEventsOf,
  hasEffect,
} from '@themisdb/planner';
import { compileCode, type Evaluate, compileSetCall, type Call } from '@themisdb/expression';
import { growthOf, mustAggregate, aggregatesOf } from './grouping/aggregate-code.ts';
import { makeAnalysis } from './analysis/analyse.ts';
import { type Chain, openResults, rowByRow } from './chain.ts';
import { makeCountCollect, makeCollect } from './grouping/collect.ts';
import { withLateConditions } from './joins/late-conditions.ts';
import { firstMatchOf, makeFirstOfEach } from './joins/subquery-join.ts';
import { inputOf, takesStates } from './scans/bucket-scan.ts';
import { makeCount } from './scans/count.ts';
import { makeEnumerate, makeRangeEnumerate } from './enumerate.ts';
import { makeFilter, testOf, type Test } from './filter.ts';
import { pipelineValue, type Fragment, type FragmentProgram } from './fragment.ts';
import { type GatherDeps, makeGather, readerOf } from './gather.ts';
import type { CollectDeps } from './grouping/groups.ts';
import { Layout, ParameterRegisters } from './layout.ts';
import { makeAwaitingLet, makeCallingLet, makeLet } from './let.ts';
import { makeAnalytic } from './grouping/analytic.ts';
import {
  makeDerived,
  makeFunctionScan,
  recursiveSource,
  spoolSource,
  valueReader,
} from './derived.ts';
import { makeHashJoin } from './joins/hash-join.ts';
import { makeJoin } from './joins/join.ts';
import type { Field } from './scans/read-record.ts';
import { makeScan } from './scans/scan.ts';
import { makeLimit } from './limit.ts';
import { makeLookup } from './scans/lookup.ts';
import { type LoweringTools, lowerScan, readAheadRowsOf, recordOf } from './scans/lower-scan.ts';
import { lowerPathSearch, lowerTraversal } from './traversal/lower.ts';
import { makeFetch, makeMaterialize } from './scans/materialize.ts';
import { makeModify } from './writes/modify-operator.ts';
import { modifyDepsOf } from './writes/modify.ts';
import type { AnyOperator, ColumnOperator, Execution, Operator, Row } from './operator.ts';
import { makeDistinct } from './return.ts';
import { makeSort } from './sort.ts';
import { makeSubquery, type SubqueryDeps } from './subquery.ts';
import { withStatementTriggers } from './writes/statement-writes.ts';
import { makeUpsert, tryCalculation, firstResult, upsertDepsOf } from './writes/upsert.ts';
import { windowClause } from './grouping/window-clause.ts';
import { lowerReader, type OpenReader } from './scans/watch-filter.ts';
import { makeWordCount } from './scans/word-count.ts';
import { Calculation } from './vectors/calculation.ts';

export type Schema = Pick<LoweringTools, 'catalog'>;

/** The operators of a plan. They can be run any number of times, also concurrently. */
export interface Operators {
  readonly chain: Chain;
  readonly parameters: ParameterRegisters;
  /** The ids of the subqueries that can throw `SubqueryTooLarge`. Each runs at most once. */
  readonly joinableSubqueries: readonly number[];
}

/**
 * Lowers a logical plan to physical operators: variables become registers, and expressions become closures.
 *
 * @throws The errors of the expression compiler, with the `span` in their details.
 */
export function lowerPlan(plan: Plan, schema: Schema, effects: Effects): Operators {
  const lowering = new Lowering(schema, effects);
  const parameters = new ParameterRegisters(plan.parameters, lowering.layout);
  const chain = lowering.chain(plan.root);
  return { chain, parameters, joinableSubqueries: lowering.joinableSubqueries };
}

/**
 * Lowers the nodes that a program leaves to the operators, and returns a function that streams their results.
 * @param inputs The variables that the program has computed, with their registers in its row.
 */
export function lowerRest(
  nodes: Pipeline,
  inputs: ReadonlyMap<string, number>,
  schema: Schema,
  effects: Effects,
): (given: Row, run: Execution) => AsyncIterable<Value[]> {
  const lowering = new Lowering(schema, effects);
  const { layout } = lowering;
  const copies = Array.from(inputs, ([name, from]) => ({ from, to: layout.declare(name) }));
  const chain = lowering.chain(nodes);
  return (given, run) => {
    const row = layout.emptyRow();
    for (const { from, to } of copies) row[to] = given[from]!;
    return openResults(chain, row, run);
  };
}

interface OwnShards {
  /** The first node of a fragment. */
  readonly scan: ScanNode;
  /** Restricts another scan to the shards on which that one runs. */
  readonly onEach: (scan: AnyOperator) => AnyOperator;
}

/** Lowers a fragment to operators, and returns its input and output registers. */
export function lowerFragment(
  body: Pipeline,
  inputNames: readonly string[],
  {
    position,
    variables,
    projections,
    keys,
    isConsumed,
  }: Pick<Fragment, 'position' | 'variables' | 'projections' | 'keys' | 'isConsumed'>,
  schema: Schema,
  onEach: OwnShards['onEach'] = (scan) => scan,
): FragmentProgram {
  const lowering = new Lowering(schema, effectsOf(body, schema.catalog), {
    scan: body[0] as ScanNode,
    onEach,
  });
  const { layout } = lowering;
  const inputs = inputNames.map((name) => layout.declare(name));
  const positionRegister = layout.declare(position);
  const chain = lowering.chain(body, isConsumed);
  const outputs = [
    ...variables.map((name) => layout.register(name)!),
    ...projections.map(({ variable, steps }) => layout.projection(variable, steps)!),
    positionRegister,
  ];
  const firstRow = (values: readonly Value[]): Row => {
    const row = layout.emptyRow();
    inputs.forEach((register, i) => (row[register] = values[i]!));
    row[positionRegister] = 0;
    return row;
  };
  return { chain, firstRow, outputs, keys: keys.map((name) => layout.register(name)!) };
}

class Lowering implements LoweringTools {
  readonly layout: Layout = new Layout();
  readonly joinableSubqueries: number[] = [];
  readonly unordered = new Set<number>();
  readonly semiJoins = new Set<number>();
  readonly catalog: Catalog;

  readonly #fragment: OwnShards | undefined;
  readonly #effects: Effects;

  constructor(
    { catalog }: Schema,
    effects: Effects,

    fragment?: OwnShards,
  ) {
    this.#effects = effects;
    this.#fragment = fragment;

    this.catalog = catalog;
  }

  /**
   * @param isConsumed Whether all results are going to be read, in any order.
   * @param isShared Whether one stream can serve several outer rows, which are told apart by their order.
   */
  chain(pipeline: Pipeline, isConsumed = false, isShared = false): Chain {
    const operators: AnyOperator[] = [];
    let result: number | undefined;
    const consumed = consumedIn(pipeline, isConsumed);
    if (!isShared) for (const { id } of unorderedIn(pipeline)) this.unordered.add(id);
    for (const [i, node] of pipeline.entries()) {
      if (node.type === 'return') {
        const lowered = this.#lowerReturn(node);
        ({ result } = lowered);
        if (lowered.operator !== undefined) operators.push(lowered.operator);
      } else {
        let operator = this.#lower(node, consumed[i]!);
        if ((node.type === 'modify' || node.type === 'upsert') && this.#hasWritesInWith)
          operator = withStatementTriggers(operator as Operator, writeEventsOf([node]));
        operators.push(this.#effects.isRowByRow && hasEffect(node) ? rowByRow(operator) : operator);
      }
    }
    return { operators, result };
  }

  get #hasWritesInWith(): boolean {
    return this.#effects.writes.some(({ options }) => options.isUncounted === true);
  }

  compile(expression: Expression): Evaluate {
    return compileCode(expression, this.layout).run;
  }

  maybe(expression: Expression | undefined): Evaluate | undefined {
    return expression && this.compile(expression);
  }

  calculate(expression: Expression): Calculation {
    return new Calculation(expression, this.compile(expression), this.layout.frozen());
  }

  test(conditions: readonly Expression[]): Test | undefined {
    return testOf(conditions.map((condition) => this.calculate(condition)));
  }

  #lowerReturn(node: ReturnNode): { operator: AnyOperator | undefined; result: number } {
    // A variable can be returned directly from its register.
    if (!node.distinct && node.value.type === 'Reference') {
      const register = this.layout.register(node.value.name);
      if (register !== undefined) return { operator: undefined, result: register };
    }
    const input = this.calculate(node.value);
    const result = this.layout.allocate();
    return {
      operator: node.distinct
        ? makeDistinct(node.id, result, input)
        : makeLet(node.id, result, input),
      result,
    };
  }

  #lowerSubqueryBody(node: SubqueryNode): Pick<SubqueryDeps, 'chain' | 'position'> {
    const body = withLateConditions(node.body);
    const match = firstMatchOf({ ...node, body });
    if (match === undefined) {
      const chain = this.chain(body, node.isJoinable === true, node.determinedBy !== undefined);
      return { chain, position: undefined };
    }
    const { filters, scan, limit, last, isSemi } = match;
    if (isSemi) this.semiJoins.add(scan.id);
    const position = this.layout.allocate();
    const join = this.chain([...filters, scan], true, true);
    const { operators, result } = this.chain([last]);
    const first = makeFirstOfEach(limit.id, position);
    return { chain: { operators: [...join.operators, first, ...operators], result }, position };
  }

  #lower(node: Exclude<PlanNode, ReturnNode>, isConsumed: boolean): AnyOperator {
    const { layout } = this;
    switch (node.type) {
      case 'scan':
        return lowerScan(node, this, isConsumed);
      case 'gather':
        return this.#lowerGather(node, isConsumed);
      case 'enumerate': {
        const { list } = node;
        if (list.type === 'Range') {
          const from = this.compile(list.from);
          const to = this.compile(list.to);
          return makeRangeEnumerate(node.id, layout.declare(node.variable), from, to);
        }
        const value = this.calculate(list);
        const register = layout.declare(node.variable);
        if (node.isSpooled !== true) return makeEnumerate(node.id, register, value, isConsumed);
        const [source, reader] = [spoolSource(value.value), valueReader(register)];
        return makeScan(node.id, { source, reader, test: undefined, limit: undefined });
      }
      case 'analysis': {
        const options = this.compile(node.options);
        const { id: nodeId, algorithm, edges, vertices } = node;
        const register = layout.declare(node.variable);
        return makeAnalysis({ nodeId, algorithm, edges, vertices, options, register });
      }
      case 'traversal':
        return lowerTraversal(node, this);
      case 'path-search':
        return lowerPathSearch(node, this);
      case 'filter':
        return makeFilter(node.id, [this.calculate(node.condition)]);
      case 'let': {
        const [input, register] = [this.calculate(node.value), layout.declare(node.variable)];
        if (node.through !== undefined) return makeCallingLet(node, register, input.value);
        return node.awaits === true
          ? makeAwaitingLet(node.id, register, input.value)
          : makeLet(node.id, register, input);
      }
      case 'derived':
        return this.#lowerDerived(node, isConsumed);
      case 'join': {
        if (node.kind !== 'left' && node.body.length > 1) this.semiJoins.add(node.body.at(-2)!.id);
        const chain = this.chain(node.body, isConsumed);
        const registers = { register: layout.declare(node.variable), position: layout.allocate() };
        const readAheadRows = isConsumed
          ? Infinity
          : Math.max(
              ...node.body.map((each) => (each.type === 'scan' ? readAheadRowsOf(each, false) : 0)),
            );
        return makeJoin({ nodeId: node.id, kind: node.kind, chain, readAheadRows, ...registers });
      }
      case 'function-scan': {
        const compile = (operand: Expression): Evaluate => this.compile(operand);
        const calls = node.calls.map((call) => compileSetCall(call as Call, compile));
        return makeFunctionScan(node.id, layout.declare(node.variable), calls);
      }
      case 'analytic': {
        const inputs = node.inputs.map((input) => this.calculate(input));
        const registers = node.functions.map(({ variable }) => layout.declare(variable));
        return makeAnalytic({ ...node, nodeId: node.id, inputs, registers });
      }
      case 'subquery': {
        const { chain, position } = this.#lowerSubqueryBody(node);
        const register = layout.declare(node.variable);
        const { id: nodeId, once, modifies, isSpooled, isJoinable } = node;
        const when = node.when && this.test([node.when]);
        if (isJoinable === true) this.joinableSubqueries.push(nodeId);
        return makeSubquery({
          nodeId,
          register,
          chain,
          when,
          grouping: groupingOf(node, layout),
          position,
          determinedBy: node.determinedBy?.map((each) => this.compile(each)),
          once,
          modifies,
          isSpooled,
          isJoinable,
        });
      }
      case 'lookup':
        return makeLookup({
          nodeId: node.id,
          collection: this.maybe(node.collection),
          ids: this.compile(node.ids),
          register: layout.declare(node.variable),
        });
      case 'materialize': {
        const record = layout.declare(recordOf(node.variable));
        const document = layout.declare(node.variable);
        return node.collection === undefined
          ? makeMaterialize(node.id, record, document)
          : makeFetch(node.id, node.collection, record, document);
      }
      case 'count':
        return this.#lowerCount(node);
      case 'sort': {
        const keys = node.keys.map(({ expression, descending }) => ({
          input: this.calculate(expression),
          descending,
        }));
        if (node.tieBreaker !== undefined)
          keys.push({
            input: this.calculate(reference(node.tieBreaker, node.keys[0]!.expression.span)),
            descending: false,
          });
        return makeSort({
          nodeId: node.id,
          keys,
          top: this.maybe(node.top),
          presorted: node.presorted ?? 0,
        });
      }
      case 'limit': {
        const { fullCount } = node;
        const count = this.compile(node.count);
        const offset = this.maybe(node.offset);
        return makeLimit(node.id, { offset, count, fullCount });
      }
      case 'collect':
        return this.#lowerCollect(node);
      case 'window': {
        const clause = windowClause(node, (expression) => this.calculate(expression));
        const registers = node.aggregates.map(({ variable }) => layout.declare(variable));
        return makeAnalytic({ ...clause, nodeId: node.id, registers });
      }
      case 'modify':
        return makeModify(modifyDepsOf(node, this.#effects, layout));
      case 'upsert':
        return makeUpsert(
          upsertDepsOf(
            node,
            this.#effects,
            layout,
            (nodes) =>
              tryCalculation(nodes, layout) ?? firstResult.bind(undefined, this.chain(nodes)),
          ),
        );
    }
  }

  #lowerDerived(node: DerivedNode, isConsumed: boolean): AnyOperator {
    const { id: nodeId, variable, bodies, keys, recursion } = node;
    const register = this.layout.declare(variable);
    const working = recursion && this.layout.declare(recursion.working);
    const chains = bodies.map((body) =>
      this.chain(withLateConditions(body), isConsumed && recursion === undefined),
    );
    const [initial, step] = chains as [Chain, Chain];
    const key = this.maybe(recursion?.key);
    const build =
      working === undefined
        ? makeDerived(
            nodeId,
            register,
            chains,
            isConsumed && bodies.length === 1 && bodies[0]!.every(isRowByRow),
          )
        : makeScan(nodeId, {
            source: recursiveSource({ nodeId, initial, step, working, register, key }),
            reader: valueReader(register),
            test: undefined,
            limit: undefined,
          });
    if (keys === undefined) return build;
    return makeHashJoin({
      nodeId,
      build,
      registers: () => [register],
      conditions: [],
      readAheadRows: 0,
      readsSettings: readsSettings([node]),
      ignoresOrder: this.unordered.has(nodeId),
      semiRegister: this.semiJoins.has(nodeId) ? this.layout.allocate() : undefined,
      position: this.layout.allocate(),
      innerKeys: keys.map(({ inner }) => this.calculate(inner)),
      outerKeys: keys.map(({ outer }) => this.calculate(outer)),
    });
  }

  #lowerGather(node: GatherNode, isConsumed: boolean): ColumnOperator {
    const { layout } = this;
    const inputs = this.#inputsOf(node.body);
    const openReader = lowerReader(node.body[0] as ScanNode, (part) => this.compile(part));
    const registers = [
      ...node.variables.map((name) => layout.declare(name)),
      ...node.projections.map(({ variable, steps }) => layout.declareProjection(variable, steps)),
      layout.declare(node.position),
    ];
    return this.#gather({ ...node, keys: [], isConsumed }, { inputs, registers, openReader });
  }

  innerSide(join: ScanNode, scan: AnyOperator): AnyOperator {
    return this.#fragment && isColocatedJoin(this.#fragment.scan, join)
      ? this.#fragment.onEach(scan)
      : scan;
  }

  remoteScan(
    scan: ScanNode,
    fields: readonly Field[],
    joinKeys: readonly Expression[],
    openReader: OpenReader,
  ): (() => ColumnOperator) | undefined {
    const { id, collection, variable } = scan;
    const keys = joinKeys.map((_, k) => `#key${k}`);
    // The caller measures the scan.
    const body: Pipeline = [
      { ...scan, id: -1, covered: [] },
      ...joinKeys.map((value, k) => ({ type: 'let' as const, id: -1, variable: keys[k]!, value })),
    ];
    if (
      scan === this.#fragment?.scan ||
      scan.isSmall === true ||
      scan.output.document !== 'none' ||
      !canRunOnShard(scan) ||
      !body.every(isEachMovable)
    )
      return undefined;
    const [inputs, position] = [this.#inputsOf(body), '#position'];
    const projections = fields.map(({ steps }) => ({ variable, steps }));
    return () =>
      this.#gather(
        { id, collection, body, position, variables: [], projections, keys, isConsumed: true },
        { inputs, registers: fields.map(({ register }) => register), openReader },
      );
  }

  #inputsOf(body: Pipeline): GatherDeps['inputs'] {
    return [...variablesOfPipeline(body)].map((name) => ({
      name,
      read: readerOf(this.layout, name),
    }));
  }

  #gather(
    node: Omit<GatherNode, 'type' | 'shards'> & Pick<Fragment, 'keys' | 'isConsumed'>,
    { inputs, registers, openReader }: Pick<GatherDeps, 'inputs' | 'registers' | 'openReader'>,
  ): ColumnOperator {
    const { catalog } = this;
    const { body, position, variables, projections, keys, isConsumed } = node;
    const names = inputs.map(({ name }) => name);
    const [scan, ...joins] = body.filter((each) => each.type === 'scan');
    const last = body.findLast(({ type }) => type !== 'materialize')!;
    let local: FragmentProgram | undefined;
    return makeGather(node.id, {
      openReader,
      reads: {
        joined: joins.map(({ collection }) => collection),
        isFullScan: scan!.access.type === 'full',
      },
      body: pipelineValue(body),
      position,
      variables,
      projections,
      keys,
      isConsumed,
      inputs,
      registers,
      isInScanOrder: last.type !== 'collect' && last.type !== 'sort',
      lowerLocally: () => (local ??= lowerFragment(body, names, node, { catalog })),
    });
  }

  #lowerCount({ id, collection, variable, words }: CountNode): Operator {
    if (words.length === 0) return makeCount(id, this.layout.declare(variable), collection);
    const isSame = words.every(({ pattern }) => isSameForAllRows(pattern));
    const compiled = words.map(({ pattern, ...each }) => ({
      ...each,
      pattern: this.compile(pattern),
    }));
    const register = this.layout.declare(variable);
    return makeWordCount({ nodeId: id, register, collection, words: compiled, isSame });
  }

  #lowerCollect(node: CollectNode): AnyOperator {
    const { layout } = this;
    const { id: nodeId, count, stage, fixedGroups, method } = node;
    if (method === 'count') return makeCountCollect(nodeId, layout.declare(count!));
    // Compile all expressions before declaring the new variables, because they are evaluated on the
    // input rows.
    const values = node.groups.map((group) => this.calculate(group.value));
    const aggregates = this.#aggregates({ aggregates: aggregatesOf(node) }).map((code, i) => ({
      ...code,
      isPlain: code.isPlain || i >= node.aggregates.length,
    }));
    const groups = node.groups.map((group, i) => ({
      register: layout.declare(group.variable),
      input: values[i]!,
    }));
    const ordered = node.ordered && !this.unordered.has(nodeId);
    return makeCollect({
      nodeId,
      groups,
      fixedGroups,
      aggregates,
      ordered,
      isGrouped: method === 'sorted',
      stage,
    });
  }

  #aggregates(node: Pick<CollectNode, 'aggregates'>): CollectDeps['aggregates'] {
    const values = node.aggregates.map((entry) => this.calculate(inputOf(entry)));
    return node.aggregates.map((entry, i) => ({
      register: this.layout.declare(entry.variable),
      input: values[i]!,
      aggregate: mustAggregate(entry.function, entry.sql),
      sql: entry.sql,
      takesStates: takesStates(entry),
      ...growthOf(entry.function, entry.sql),
    }));
  }
}

/** Whether a node treats each row on its own, and keeps its variables. */
function isRowByRow(node: PlanNode): boolean {
  if (node.type === 'let') return node.through === undefined && node.awaits !== true;
  return node.type === 'return'
    ? !node.distinct
    : ['function-scan', 'enumerate', 'filter'].includes(node.type);
}

/** Only parameters and long literals are known to be the same for all rows. */
function isSameForAllRows(expression: Expression): boolean {
  return [...variablesOf(expression)].every((name) => name.startsWith('@'));
}

/** A correlated aggregate can run its join once for many outer rows. */
function groupingOf(
  { body, determinedBy }: SubqueryNode,
  layout: Layout,
): SubqueryDeps['grouping'] {
  const joined = body.findIndex((node) =>
    node.type === 'scan' ? node.limit !== undefined : node.type !== 'filter' && node.type !== 'let',
  );
  return determinedBy !== undefined && body[joined]?.type === 'collect'
    ? { joined, position: layout.allocate() }
    : undefined;
}

/** Tells for each node whether a later one reads all its rows, and needs them in no particular order. */
function consumedIn(pipeline: Pipeline, isResultConsumed: boolean): boolean[] {
  let isConsumed = isResultConsumed;
  return pipeline
    .toReversed()
    .map((node) => {
      const own = isConsumed;
      if (node.type === 'sort') isConsumed = node.presorted === undefined;
      else if (node.type === 'collect') isConsumed = node.method !== 'sorted';
      else if (['limit', 'window', 'analytic', 'modify', 'upsert'].includes(node.type))
        isConsumed = false;
      return own;
    })
    .reverse();
}

/** Returns the nodes whose rows end in aggregates to which their order does not matter. */
function unorderedIn(pipeline: Pipeline): PlanNode[] {
  let isIgnored = false;
  return pipeline.toReversed().filter((node) => {
    const own = isIgnored;
    if (node.type === 'collect')
      isIgnored =
        node.method !== 'sorted' &&
        node.into === undefined &&
        node.aggregates.every(
          ({ function: name, sql }) =>
            /^(COUNT\w*|SUM|AVG|MIN|MAX)$/.test(name) || sql?.isPlain === true,
        );
    else isIgnored &&= ['filter', 'let', 'scan', 'join', 'enumerate'].includes(node.type);
    return own;
  });
}
