import { partitionTree, type Catalog } from '@themisdb/catalog';
import { runsCode, type WriteEvent } from '@themisdb/storage';
import type { Expression } from './expression.ts';
import type { Pipeline, PlanNode, ModifyNode, UpsertNode } from './node.ts';
import { isSettingCall, isUnderPolicies, readsSettings } from './settings.ts';
import { eachNode } from './strategy.ts';

export function attributesOf(patch: Expression | undefined): string[] | undefined {
  return patch?.type === 'Object' && patch.properties.every((each) => each.type === 'NamedProperty')
    ? patch.properties.map(({ name }) => name)
    : undefined;
}

const events = { insert: 'insert', update: 'update', replace: 'update', remove: 'delete' } as const;

function eventsOf(node: ModifyNode | UpsertNode): WriteEvent[] {
  if (node.type === 'modify') {
    const { collection, operation: own, document, options } = node;
    const {
      actions = [
        { operation: own, columns: own === 'update' ? attributesOf(document) : undefined },
      ],
    } = options;
    return actions.map(({ operation, columns }) => ({
      collection,
      event: events[operation],
      columns,
    }));
  }
  const { collection, modify } = node;
  const last = modify.at(-1);
  const columns = attributesOf(last?.type === 'return' ? last.value : undefined);
  // DO NOTHING sets no column.
  return [
    { collection, event: 'insert' },
    ...(columns?.length === 0 ? [] : [{ collection, event: 'update', columns } as const]),
  ];
}

/** The writes of a plan, in the order of their BEFORE STATEMENT triggers. Those in WITH begin when they run. */
export function writeEventsOf(root: Pipeline): readonly WriteEvent[] {
  return eachNode(root).flatMap((node) =>
    node.type === 'modify' || node.type === 'upsert'
      ? eventsOf(node).map((event) => ({ ...event, isAnnounced: node.options.isUncounted }))
      : [],
  );
}

/** What the operators of a plan must know about each other's effects. */
export interface Effects {
  /** Whether a function or a trigger can read and write tables between two rows. */
  readonly runsCode: boolean;
  /** Whether each row must pass the whole plan before the next, because its effects could tell otherwise. */
  readonly isRowByRow: boolean;
  readonly writes: readonly (ModifyNode | UpsertNode)[];
}

export function effectsOf(root: Pipeline, catalog: Catalog): Effects {
  const nodes = eachNode(root);
  const writes = nodes.filter((node) => node.type === 'modify' || node.type === 'upsert');
  const calls = nodes.flatMap((node) => (node.type === 'let' ? (node.effect ?? []) : []));
  const hasCode =
    calls.includes('code') ||
    writes.some(({ collection }) => partitionTree(collection, catalog).some(runsCode));
  // A single call, such as the `nextval` of a serial column, only has to know that all of its rows are wanted.
  const mayEndEarly = nodes.some(
    (node) => node.type === 'limit' || (node.type === 'scan' && node.limit !== undefined),
  );
  return {
    runsCode: hasCode,
    isRowByRow:
      calls.length > 1 ||
      (hasCode && readsSettings(root)) ||
      (nodes.some(isSettingCall) && writes.some(isUnderPolicies)) ||
      (calls.length === 1 && (hasCode || mayEndEarly || writes.length === 0)),
    writes,
  };
}

/** Whether a node writes or makes an ordered call. A derived table passes on the rows of its own nodes as they come. */
export function hasEffect(node: PlanNode): boolean {
  return (
    node.type !== 'derived' &&
    eachNode([node]).some((each) =>
      each.type === 'let'
        ? each.effect !== undefined
        : each.type === 'modify' || each.type === 'upsert',
    )
  );
}

/** The position of the ordered calls with which a query ends. They belong to its select list. */
export function startOfCalls(nodes: Pipeline): number {
  const from = nodes.findLastIndex(({ type }) => type !== 'let') + 1;
  return nodes.slice(from).some(hasEffect) ? from : nodes.length;
}
