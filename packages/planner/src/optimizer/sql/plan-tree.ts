// Presents a plan as PostgreSQL does: as a tree of scans, joins, sorts and aggregates, with conditions in SQL.

import { sqlNameOf, type IndexInfo } from '@themisdb/catalog';
import { sqlIndexNameOf, type AccessGuard } from '@themisdb/storage';
import { operandsOf } from '@themisdb/expression';
import type { ExplainedNode, PlanTree } from '../../plan/explanation.ts';
import { attribute, binary, reference } from '../../plan/build.ts';
import type { Expression } from '../../plan/expression.ts';
import type {
  Access,
  DerivedNode,
  HashAccess,
  IndexAccess,
  Pipeline,
  PlanNode,
  PrimaryAccess,
  ScanNode,
  SortNode,
} from '../../plan/node.ts';
import { routeOf } from '../../plan/route.ts';
import { sameExpression } from '../../plan/show.ts';
import { eachNode } from '../../plan/strategy.ts';
import { nestedOf } from '../../plan/variables.ts';
import { orderKeysOf } from '../joins/goal.ts';
import { overlappedRange } from '../paths/exclusion.ts';
import { indexesOf } from '../paths/index-match.ts';
import { aliasOf, SqlText } from './sql-text.ts';

type Properties = PlanTree['properties'];
type Described = readonly [type: string, properties: Properties];

const span = { start: 0, end: 0 };
const loopTypes: Readonly<Record<string, string>> = {
  traversal: 'Graph Traversal',
  'path-search': 'Graph Path Search',
  analysis: 'Graph Analysis',
};

/** The transaction applies them, so they are not part of the plan. */
export type Policies = Pick<AccessGuard, 'policyOn'>;

export function planTreeOf(
  root: Pipeline,
  nodes: readonly ExplainedNode[],
  policies: Policies | undefined,
): PlanTree {
  return new TreeBuilder(root, nodes, policies).build(root);
}

class TreeBuilder {
  readonly #explained: ReadonlyMap<number, ExplainedNode>;
  readonly #text: SqlText;
  readonly #policies: Policies | undefined;

  constructor(root: Pipeline, nodes: readonly ExplainedNode[], policies: Policies | undefined) {
    this.#policies = policies;
    this.#explained = new Map(nodes.map((node) => [node.id, node]));
    this.#text = new SqlText(eachNode(root).filter(({ type }) => type === 'scan').length > 1);
  }

  build(pipeline: Pipeline): PlanTree {
    let tree: PlanTree | undefined;
    /** The subqueries and filters that precede the first loop. */
    const [subplans, tests]: [PlanTree[], Expression[]] = [[], []];
    let filters: Expression[] = [];
    for (const node of pipeline) {
      const nested = nestedOf(node).map((inner) => this.build(inner));
      this.#text.declare(node);
      if (node.type === 'subquery') {
        const name = this.#text.of(reference(node.variable, span)).slice(1, -1);
        const subplan = withProperties(nested[0]!, { 'Subplan Name': name });
        if (tree === undefined) subplans.push(subplan);
        else tree = { ...tree, children: [...tree.children, subplan] };
      } else if (node.type === 'filter' && tree === undefined) tests.push(node.condition);
      else if (node.type === 'filter') {
        const properties = {
          ...tree!.properties,
          Filter: this.#text.all([...filters, node.condition]),
        };
        filters.push(node.condition);
        tree = {
          ...this.#node(node, [tree!.type, properties], tree!.children),
          source: tree!.source,
        };
      } else {
        const next = this.#add(node, tree, nested);
        if (next !== tree)
          filters = node.type === 'scan' && tree === undefined ? [...node.filters] : [];
        tree = next;
      }
    }
    tree ??= this.#node(pipeline.at(-1)!, ['Result', {}], []);
    const whole = { ...tree, children: [...subplans, ...tree.children] };
    return tests.length === 0
      ? whole
      : withProperties(whole, { 'One-Time Filter': this.#text.all(tests) });
  }

  #node(
    { id }: PlanNode,
    [type, properties]: Described,
    children: readonly (PlanTree | undefined)[],
  ): PlanTree {
    const { estimatedRows, estimatedCost } = this.#explained.get(id) ?? {
      estimatedRows: 1,
      estimatedCost: 0,
    };
    return {
      id,
      source: id,
      type,
      properties,
      estimatedRows,
      estimatedCost,
      children: children.filter((each) => each !== undefined),
    };
  }

  /** Returns the tree after a node, given the one before it. */
  #add(
    node: PlanNode,
    input: PlanTree | undefined,
    nested: readonly PlanTree[],
  ): PlanTree | undefined {
    const text = this.#text;
    const over = (type: string, properties: Properties = {}): PlanTree =>
      this.#node(node, [type, properties], [input, ...nested]);
    const loop = (described: Described, keys?: HashAccess['keys']): PlanTree => {
      const hashed = {
        'Hash Cond': keys && text.all(keys.map(({ inner, outer }) => binary('==', inner, outer))),
      };
      const inner = this.#node(node, described, nested);
      if (input === undefined) return withProperties(inner, hashed);
      const type = hashed['Hash Cond'] === undefined ? 'Nested Loop' : 'Hash Join';
      return {
        ...this.#node(node, [type, { 'Join Type': 'Inner', ...hashed }], [input, inner]),
        source: undefined,
      };
    };
    switch (node.type) {
      case 'scan':
        return loop(this.#scan(node), node.access.type === 'hash' ? node.access.keys : undefined);
      case 'derived':
        return loop([derivedType(node), { Alias: aliasOf(node.variable) }], node.keys);
      case 'gather':
        return loop(['Gather', { Shards: node.shards }]);
      case 'enumerate':
        return loop([node.isSpooled === true ? 'CTE Scan' : 'Values Scan', {}]);
      case 'function-scan':
        return loop([
          'Function Scan',
          { 'Function Call': node.calls.map((call) => text.of(call)).join(', ') },
        ]);
      case 'traversal':
      case 'path-search':
      case 'analysis':
        return loop([loopTypes[node.type]!, { Search: this.#explained.get(node.id)!.text }]);
      case 'count':
        return loop([
          node.words.length === 0 ? 'Row Count' : 'Text Statistics',
          {
            'Relation Name': sqlNameOf(node.collection),
            Policy: this.#policies?.policyOn(node.collection),
          },
        ]);
      case 'join': {
        const [body] = nested as [PlanTree];
        const condition = body.type === 'Hash Join' ? undefined : body.properties['Hash Cond'];
        const properties = {
          'Join Type': { left: 'Left', semi: 'Semi', anti: 'Anti' }[node.kind],
          'Hash Cond': condition,
        };
        const inner =
          condition === undefined ? body : withProperties(body, { 'Hash Cond': undefined });
        return this.#node(
          node,
          [condition === undefined ? 'Nested Loop' : 'Hash Join', properties],
          [input, inner],
        );
      }
      case 'sort':
        return node.presorted === undefined
          ? over('Sort', {
              'Sort Key': this.#sortKeys(node.keys),
              'Rows Kept': node.top && text.of(node.top),
            })
          : over('Incremental Sort', {
              'Sort Key': this.#sortKeys(node.keys),
              'Presorted Key': this.#sortKeys(node.keys.slice(0, node.presorted)),
            });
      case 'collect': {
        const keys = node.groups.map(({ value }) => text.of(value));
        return over('Aggregate', {
          Strategy: keys.length === 0 ? 'Plain' : node.method === 'sorted' ? 'Sorted' : 'Hashed',
          'Partial Mode':
            node.stage === undefined ? 'Simple' : node.stage === 'whole' ? 'Finalize' : 'Partial',
          'Group Key': keys.length === 0 ? undefined : keys,
        });
      }
      case 'limit':
        return over('Limit');
      case 'window':
      case 'analytic':
        return over(
          node.type === 'analytic' && node.functions.length === 0 ? 'Limit' : 'WindowAgg',
        );
      case 'modify':
      case 'upsert': {
        const operation = {
          insert: 'Insert',
          update: 'Update',
          replace: 'Update',
          remove: 'Delete',
        }[node.type === 'upsert' ? 'insert' : node.operation];
        return over('ModifyTable', {
          Operation: node.options.actions === undefined ? operation : 'Merge',
          'Relation Name': sqlNameOf(node.collection),
        });
      }
      default:
        return node.type === 'return' && node.distinct ? over('Unique') : input;
    }
  }

  #sortKeys(keys: SortNode['keys']): string[] {
    return orderKeysOf(keys, []).map(
      ({ expression, descending }) => this.#text.of(expression) + (descending ? ' DESC' : ''),
    );
  }

  #scan(scan: ScanNode): Described {
    const { access, collection, variable, covered } = scan;
    const [type, properties] = this.#access(access.type === 'hash' ? access.build : access, scan);
    const byKey = access.type === 'primary' ? keyConditions(access, scan) : [];
    const filters = [
      ...(access.type === 'hash' ? access.buildFilters : []),
      ...scan.filters,
    ].filter((filter) => !byKey.some((each) => isSameTest(each, filter)));
    const route = routeOf(scan);
    const routed =
      route &&
      binary(
        route.many ? 'IN' : '==',
        attribute(reference(variable, span), [route.attribute]),
        route.value,
      );
    const names = {
      'Relation Name': sqlNameOf(collection),
      Alias: aliasOf(variable) ?? sqlNameOf(collection),
    };
    return [
      type,
      {
        ...names,
        ...properties,
        'Shard Cond': routed && this.#text.of(routed),
        Policy: this.#policies?.policyOn(collection),
        Filter: this.#text.all(filters, [...covered, ...byKey]),
      },
    ];
  }

  #access(access: Exclude<Access, HashAccess>, scan: ScanNode): Described {
    const { collection } = scan;
    const nameOf = ({ name }: IndexInfo): string => sqlIndexNameOf(collection, name);
    switch (access.type) {
      case 'full':
        return ['Seq Scan', {}];
      case 'primary': {
        const name =
          collection.sql?.indexes?.find(({ constraint }) => constraint === 'primary')?.name ??
          `${sqlNameOf(collection)}_pkey`;
        return [
          'Key Lookup',
          { 'Index Name': name, 'Index Cond': this.#text.all(keyConditions(access, scan)) },
        ];
      }
      case 'index':
        return [
          access.covering ? 'Index Only Scan' : 'Index Scan',
          {
            'Scan Direction': access.order?.[0]?.descending === true ? 'Backward' : 'Forward',
            'Index Name': [...new Set(access.ranges.map(({ index }) => nameOf(index)))].join(', '),
            'Index Cond': this.#ranges(access, scan),
            'Top Rows by': access.top && nameOf(access.top.along.ranges[0]!.index),
          },
        ];
      case 'gin':
      case 'search':
        return [
          'Index Scan',
          {
            'Index Name': nameOf(access.index),
            Search: access.text.replace(/@(?=\d)/g, '$').replace(/~\d+/g, ''),
            ...(access.type === 'search' &&
              access.along && {
                'Driving Index': this.#access(access.along, scan)[1]['Index Name'],
                'Index Cond': this.#ranges(access.along, scan),
              }),
          },
        ];
      case 'union': {
        const names = access.parts.map((part) => String(this.#access(part, scan)[1]['Index Name']));
        return [
          'Index Union',
          {
            'Index Name': [...new Set(names)].join(', '),
            'Index Cond': this.#text.all(scan.covered),
          },
        ];
      }
      case 'points': {
        const times = scan.covered.filter((each) => !access.seriesFilters.includes(each));
        const index =
          access.series.type === 'index' ? nameOf(access.series.ranges[0]!.index) : undefined;
        return [
          'Time Series Scan',
          {
            'Index Name': index,
            'Series Cond': this.#text.all(access.seriesFilters),
            'Time Cond': this.#text.all(times),
            'Points per Series':
              access.ends &&
              `${access.ends.sides.join(' and ')} ${this.#text.of(access.ends.count)}`,
            'Totals per': access.buckets && (access.buckets.length > 0 ? 'bucket' : 'series'),
          },
        ];
      }
    }
  }

  #ranges({ ranges }: IndexAccess, scan: ScanNode): string | undefined {
    const texts = ranges.flatMap((range) => {
      const { index, equal, skipped, lower, upper } = range;
      const { fields } = indexesOf(scan).find((each) => each.index === index)!;
      const conditions = equal.flatMap(({ value, many }, i) => {
        const { subject, expandAfter } = fields[i]!;
        if (expandAfter !== undefined) return binary('IN', value, subject);
        return i === skipped ? [] : binary(many ? 'IN' : '==', subject, value);
      });
      const next = fields[equal.length]?.subject;
      const overlapped = range.isOverlap === true ? overlappedRange(range) : undefined;
      if (overlapped !== undefined) {
        const overlap = `(${this.#text.of(next!)} && ${this.#text.of(overlapped)})`;
        const group = this.#text.all(conditions);
        return group === undefined ? overlap : `(${group} AND ${overlap})`;
      }
      if (lower !== undefined)
        conditions.push(
          lower.value.type === 'Null'
            ? binary('!=', next!, lower.value)
            : binary(lower.inclusive ? '>=' : '>', next!, lower.value),
        );
      if (upper !== undefined)
        conditions.push(binary(upper.inclusive ? '<=' : '<', next!, upper.value));
      return this.#text.all(conditions) ?? [];
    });
    return texts.length > 1 ? `(${texts.join(' OR ')})` : texts[0];
  }
}

function withProperties(tree: PlanTree, more: Properties): PlanTree {
  return { ...tree, properties: { ...tree.properties, ...more } };
}

function derivedType({ recursion, bodies }: DerivedNode): string {
  return recursion !== undefined
    ? 'Recursive Union'
    : bodies.length > 1
      ? 'Append'
      : 'Subquery Scan';
}

function keyConditions(
  { attribute: name, value, many }: PrimaryAccess,
  { collection, variable }: ScanNode,
): Expression[] {
  // The filter from which a list of composite keys was derived shows them.
  if (value.type === 'Array' && collection.sql?.primaryKey !== undefined) return [];
  const values = operandsOf(value, 'key', 'keys').slice(1);
  const columns = values.length === 0 ? [name] : collection.sql!.primaryKey!.columns;
  return columns.map((column, i) =>
    binary(many ? 'IN' : '==', attribute(reference(variable, span), [column]), values[i] ?? value),
  );
}

function isSameTest(a: Expression, b: Expression): boolean {
  return (
    sameExpression(a, b) ||
    (b.type === 'Binary' && sameExpression(a, { ...b, left: b.right, right: b.left }))
  );
}
