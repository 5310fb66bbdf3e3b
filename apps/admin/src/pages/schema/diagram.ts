// Lays out tables as boxes and foreign keys as arrows. A referenced table stands to the left. Sizes are in pixels.
import { graphlib, layout } from '@dagrejs/dagre';
import type { CollectionBody, ColumnBody, ForeignKeyBody } from '@themisdb/protocol';
import { columnPairs } from '../../lib/tables.ts';

export interface Relation {
  readonly from: CollectionBody;
  readonly to: CollectionBody;
  readonly key: ForeignKeyBody;
}

export interface Box {
  readonly table: CollectionBody;
  /** The first columns, and all that are part of a key. */
  readonly columns: readonly ColumnBody[];
  readonly omitted: number;
  readonly left: number;
  readonly top: number;
}

export interface Diagram {
  readonly width: number;
  readonly height: number;
  readonly boxes: readonly Box[];
  /** The SVG path of each relation. */
  readonly paths: readonly string[];
}

interface Point {
  readonly x: number;
  readonly y: number;
}

export const boxWidth = 208;
export const lineHeight = 24;
const firstColumns = 5;
const loopWidth = 28;

/** Returns the foreign keys, without those that partitions inherit. */
export function relationsOf(collections: readonly CollectionBody[]): Relation[] {
  const byName = new Map(collections.map((each) => [each.name, each]));
  const partitions = new Set(
    collections.flatMap(({ partitioning }) => partitioning?.partitions ?? []),
  );
  return collections
    .filter(({ name }) => !partitions.has(name))
    .flatMap((from) =>
      (from.foreignKeys ?? []).flatMap((key) => {
        const to = byName.get(key.references.collection);
        return to === undefined ? [] : [{ from, to, key }];
      }),
    );
}

export function diagramOf(relations: readonly Relation[]): Diagram {
  const graph = new graphlib.Graph();
  graph.setGraph({ rankdir: 'RL', ranksep: 56, nodesep: 20, marginx: loopWidth, marginy: 16 });
  const idOf = ({ id }: CollectionBody): string => String(id);
  const contents = [...new Set(relations.flatMap(({ from, to }) => [to, from]))].map((table) =>
    contentOf(table, relations),
  );
  for (const { table, columns, omitted } of contents) {
    const lines = 1 + columns.length + Math.min(1, omitted);
    graph.setNode(idOf(table), { width: boxWidth, height: lines * lineHeight });
  }
  for (const { from, to } of relations) if (from !== to) graph.setEdge(idOf(from), idOf(to), {});
  layout(graph);

  const boxes = contents.map((content): Box => {
    const { x, y, height } = graph.node(idOf(content.table)) as Point & { height: number };
    return { ...content, left: x - boxWidth / 2, top: y - height / 2 };
  });
  const boxOf = (table: CollectionBody): Box => boxes.find((box) => box.table === table)!;
  const paths = relations.map(({ from, to, key }) => {
    const { points = [] } = (graph.edge(idOf(from), idOf(to)) ?? {}) as { points?: Point[] };
    return pathOf(boxOf(from), boxOf(to), key, points);
  });
  const { width, height } = graph.graph() as { width: number; height: number };
  return { width, height, boxes, paths };
}

function contentOf(
  table: CollectionBody,
  relations: readonly Relation[],
): Omit<Box, 'left' | 'top'> {
  const keyed = new Set(table.sql?.primaryKey);
  for (const { from, to, key } of relations) {
    for (const { column, references } of columnPairs(key)) {
      if (from === table) keyed.add(column);
      if (to === table) keyed.add(references);
    }
  }
  const all = table.columns ?? [];
  const columns = all.filter(({ name }, at) => at < firstColumns || keyed.has(name));
  return { table, columns, omitted: all.length - columns.length };
}

/** Leads from column to column. `route` has a point in each rank of boxes, and one in each gap between two ranks. */
function pathOf(from: Box, to: Box, key: ForeignKeyBody, route: readonly Point[]): string {
  const startY = middleOf(from, key.column);
  const endY = middleOf(to, key.references.column);
  if (from === to) {
    const edge = from.left + boxWidth;
    return `M${edge} ${startY}C${edge + loopWidth} ${startY} ${edge + loopWidth} ${endY} ${edge} ${endY}`;
  }
  // From the middle of a box to the side at which the arrow leaves it.
  const forward = (Math.sign(to.left - from.left) * boxWidth) / 2;
  const passed = route.slice(1, -1).filter((_, at) => at % 2 === 1);
  const points = [
    { x: from.left + boxWidth / 2 + forward, y: startY },
    ...passed.flatMap(({ x, y }) => [
      { x: x - forward, y },
      { x: x + forward, y },
    ]),
    { x: to.left + boxWidth / 2 - forward, y: endY },
  ];
  return points
    .map(({ x, y }, at) => {
      const previous = points[at - 1];
      if (previous === undefined) return `M${x} ${y}`;
      const bend = (previous.x + x) / 2;
      return `C${bend} ${previous.y} ${bend} ${y} ${x} ${y}`;
    })
    .join('');
}

/** The height of a column's line, or of the title for a reference to `_key`. */
function middleOf({ top, columns }: Box, column: string | undefined): number {
  return top + (columns.findIndex(({ name }) => name === column) + 1.5) * lineHeight;
}
