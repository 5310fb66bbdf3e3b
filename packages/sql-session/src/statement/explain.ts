// The output of EXPLAIN, in PostgreSQL's formats.

import { adviceText } from '@themisdb/protocol';
import type { Explanation, PlanTree } from '@themisdb/planner';
import type { ProfiledNode, QueryProfile } from '@themisdb/query';
import { quoteIdentifier, sqlError } from '@themisdb/sql';
import { isOn } from '../ddl/ddl-context.ts';

export type ExplainOptions = Readonly<
  Record<'analyze' | 'costs' | 'timing' | 'summary', boolean> & { format: string }
>;

export function explainOptionsOf(given: ReadonlyMap<string, string>): ExplainOptions {
  const format = given.get('format') ?? 'text';
  if (format !== 'text' && !documentFormats.has(format))
    throw sqlError('22023', `unrecognized value for EXPLAIN option "format": "${format}"`);
  const isKept = (name: string): boolean => !given.has(name) || isOn(given.get(name));
  return {
    analyze: isOn(given.get('analyze')),
    costs: isKept('costs'),
    timing: isKept('timing'),
    summary: isKept('summary'),
    format,
  };
}

type Fields = PlanTree['properties'];

interface Described {
  readonly fields: Fields;
  readonly children: readonly Described[];
}

/** Returns the rows of the result. */
export function explainRows(
  plan: Explanation | QueryProfile,
  options: ExplainOptions,
  namespace: string,
): string[] {
  const profile = 'phases' in plan ? plan : undefined;
  const root = describe(
    plan.tree!,
    new Map(profile?.nodes.map((node) => [node.id, node])),
    options,
  );
  const phases = options.summary ? profile?.phases : undefined;
  const totals: Fields = {
    Distribution: plan.strategy,
    Placement: plan.placements,
    // Like the costs, it depends on the sizes of the tables. Only the operators can measure their nodes.
    Executor: !options.costs
      ? undefined
      : 'phases' in plan
        ? 'operators, because of ANALYZE'
        : plan.executor,
    Advice: profile?.advice?.map((each) =>
      each.statement === undefined ? adviceText(each, namespace) : `${each.statement};`,
    ),
    'Planning Time': phases && rounded(phases.planMs, 3),
    'Execution Time': phases && rounded(phases.executeMs, 3),
  };
  const write = documentFormats.get(options.format);
  if (write !== undefined) return [write([{ Plan: jsonOf(root), ...totals }])];
  const lines = Object.entries(totals).flatMap(([name, values]) =>
    [values ?? []]
      .flat()
      .map((value) => `${name}: ${typeof value === 'number' ? `${value.toFixed(3)} ms` : value}`),
  );
  return [...linesOf(root, '', ''), ...lines];
}

function rounded(value: number, digits: number): number {
  return Number(value.toFixed(digits));
}

function describe(
  tree: PlanTree,
  measured: ReadonlyMap<number, ProfiledNode>,
  options: ExplainOptions,
): Described {
  const { calls = 0, rows = 0, runtimeMs = 0 } = measured.get(tree.id) ?? {};
  const source = tree.source === undefined ? undefined : measured.get(tree.source);
  const fields = {
    'Node Type': tree.type,
    ...tree.properties,
    ...(options.costs && {
      'Total Cost': rounded(tree.estimatedCost, 2),
      'Plan Rows': Math.max(1, Math.round(tree.estimatedRows)),
    }),
    // As in PostgreSQL, times and rows are averages over the loops.
    ...(options.analyze && {
      'Actual Total Time': options.timing ? rounded(runtimeMs / Math.max(1, calls), 3) : undefined,
      'Actual Rows': rounded(rows / Math.max(1, calls), 2),
      'Actual Loops': calls,
      'Rows Read': source?.type === 'scan' || source?.rowsRead !== 0 ? source?.rowsRead : undefined,
      'Rows by Shard': source?.shards?.map((each) => `${each.shard}=${each.rows}`),
      'Spilled Bytes': source?.spilledBytes,
      'Values without Kernel': source?.rowWise,
    }),
  };
  return { fields, children: tree.children.map((child) => describe(child, measured, options)) };
}

/** Programs rely on the fields that PostgreSQL always has. The figures among them that are not estimated or measured are 0. */
function jsonOf({ fields, children }: Described, relationship?: string): object {
  const type = fields['Node Type'] as string;
  return {
    'Node Type': type,
    'Parent Relationship': relationship,
    'Parallel Aware': false,
    'Async Capable': false,
    ...fields,
    ...('Total Cost' in fields && { 'Startup Cost': 0, 'Plan Width': 0 }),
    ...(fields['Actual Total Time'] !== undefined && { 'Actual Startup Time': 0 }),
    ...(children.length > 0 && {
      Plans: children.map((child) => jsonOf(child, relationshipOf(child, type, children))),
    }),
  };
}

function relationshipOf(child: Described, parent: string, siblings: readonly Described[]): string {
  const subplanOf = ({ fields }: Described) => fields['Subplan Name'] as string | undefined;
  const subplan = subplanOf(child);
  if (subplan !== undefined) return subplan.startsWith('SubPlan') ? 'SubPlan' : 'InitPlan';
  if (parent.endsWith('Append')) return 'Member';
  if (parent === 'Subquery Scan') return 'Subquery';
  return child === siblings.find((each) => subplanOf(each) === undefined) ? 'Outer' : 'Inner';
}

const documentFormats = new Map<string, (queries: object) => string>([
  ['json', (queries) => JSON.stringify(queries, undefined, 2)],
  ['yaml', (queries) => yamlLines(queries).join('\n')],
  [
    'xml',
    (queries) =>
      xmlLines('explain', queries)
        .with(0, '<explain xmlns="http://www.postgresql.org/2009/explain">')
        .join('\n'),
  ],
]);

const indented = (line: string): string => `  ${line}`;
const entriesOf = (value: object): [string, unknown][] =>
  Object.entries(value).filter(([, each]) => each !== undefined);

function yamlLines(value: unknown): string[] {
  if (typeof value !== 'object') return [JSON.stringify(value)];
  return entriesOf(value!).flatMap(([name, each]) => {
    const lines = yamlLines(each);
    if (Array.isArray(value))
      return lines.map((line, i) => (i === 0 ? `- ${line}` : indented(line)));
    return typeof each === 'object'
      ? [`${name}: `, ...lines.map(indented)]
      : `${name}: ${lines[0]}`;
  });
}

function xmlLines(tag: string, value: unknown): string[] {
  if (typeof value !== 'object')
    return [
      `<${tag}>${String(value as string | number).replace(/[<>&]/g, (each) => `&#${each.charCodeAt(0)};`)}</${tag}>`,
    ];
  const item = Array.isArray(value)
    ? ({ explain: 'Query', Plans: 'Plan' }[tag] ?? 'Item')
    : undefined;
  const inner = entriesOf(value!).flatMap(([name, each]) =>
    xmlLines(item ?? name.replace(/\W/g, '-'), each),
  );
  return [`<${tag}>`, ...inner.map(indented), `</${tag}>`];
}

/** The fields that the first line of a node shows. */
const headFields =
  /^(Node Type|Join Type|Strategy|Partial Mode|Operation|Scan Direction|Alias|\w+ (Name|Cost)|Plan Rows|Actual .*)$/;

function linesOf({ fields, children }: Described, outer: string, arrow: string): string[] {
  const label = fields['Subplan Name'] as string | undefined;
  const start = label === undefined ? outer : `${outer}  `;
  const indent = ' '.repeat(start.length + arrow.length + 2);
  const details = Object.entries(fields).filter(
    ([name, value]) => value !== undefined && !headFields.test(name),
  );
  return [
    ...(label === undefined ? [] : [outer + label]),
    start + arrow + titleOf(fields as Texts) + numbersOf(fields as Numbers),
    ...details.map(([name, value]) => `${indent}${name}: ${[value].flat().join(', ')}`),
    ...children.flatMap((child) => linesOf(child, indent, '->  ')),
  ];
}

type Texts = Readonly<Record<string, string | undefined>>;
type Numbers = Readonly<Record<string, number | undefined>>;

function titleOf(fields: Texts): string {
  const {
    'Node Type': type,
    'Join Type': join = 'Inner',
    'Partial Mode': mode = 'Simple',
    'Index Name': index,
  } = fields;
  const strategy = { Hashed: 'Hash', Sorted: 'Group' }[fields['Strategy'] ?? ''] ?? '';
  const names = [...new Set([fields['Relation Name'], fields['Alias']])].filter(
    (each) => each !== undefined,
  );
  return [
    mode === 'Simple' ? [] : mode,
    join === 'Inner'
      ? strategy + (fields['Operation'] ?? type!)
      : `${type!.replace(' Join', '')} ${join} Join`,
    fields['Scan Direction'] === 'Backward' ? 'Backward' : [],
    index === undefined ? [] : ['using', index],
    names.length === 0 ? [] : ['on', ...names.map((name) => quoteIdentifier(name))],
  ]
    .flat()
    .join(' ');
}

function numbersOf(fields: Numbers): string {
  const { 'Total Cost': cost, 'Actual Total Time': ms, 'Actual Loops': loops } = fields;
  const estimated =
    cost === undefined ? '' : `  (cost=${cost.toFixed(2)} rows=${fields['Plan Rows']})`;
  if (loops === undefined) return estimated;
  const time = ms === undefined ? '' : `time=${ms.toFixed(3)} `;
  return `${estimated} (${loops === 0 ? 'never executed' : `actual ${time}rows=${fields['Actual Rows']} loops=${loops}`})`;
}
