// A join that follows the links of a table through its adjacency lists. See `ScanNode.followsLink`.
import type { Value } from '@themisdb/base';
import type { Catalog, CollectionInfo } from '@themisdb/catalog';
import type { Evaluate } from '@themisdb/expression';
import {
  linkOf,
  lookupRangeOf,
  tryValueOfId,
  type Link,
  type LinkEnd,
  type ScanNode,
} from '@themisdb/planner';
import { vertexId, type TableReader } from '@themisdb/storage';
import { asColumns, asRows, ReadAhead } from '../batches.ts';
import { filterBatch, type Conditions } from '../filter.ts';
import type { Layout } from '../layout.ts';
import type {
  AnyBatch,
  AnyBatches,
  AnyOperator,
  Batch,
  ColumnOperator,
  Execution,
  Origin,
  Row,
} from '../operator.ts';

/** Reads the lists for a scan, and writes their links to its registers. */
export class LinkReader {
  readonly collection: CollectionInfo;
  readonly #nearColumn: string;
  readonly #nearRegister: number | undefined;
  readonly #farRegister: number | undefined;
  /** The link of the latest catalog. */
  #known: { readonly catalog: Catalog; readonly link: Link | undefined } | undefined;

  /** The fields of the scan must be declared. */
  constructor(node: ScanNode, layout: Layout) {
    const { collection, variable } = node;
    const near = lookupRangeOf(node)!.index.paths[0]!.steps[0]!;
    const far = collection.foreignKeys!.find(({ column }) => column !== near)!.column;
    this.collection = collection;
    this.#nearColumn = near;
    this.#nearRegister = layout.projection(variable, [near]);
    this.#farRegister = layout.projection(variable, [far]);
  }

  /** Returns the far ends of some thousand links at most, or undefined unless the lists have all links of `value`. */
  tryRead(value: Value, table: TableReader, catalog: Catalog): Value[] | undefined {
    const link = this.#linkIn(catalog);
    if (link === undefined) return undefined;
    const end = link._from.column === this.#nearColumn ? '_from' : '_to';
    const [near, far] = end === '_from' ? [link._from, link._to] : [link._to, link._from];
    const vertex = tryIdOf(near, value);
    if (vertex === undefined) return undefined;
    const [list] = table.tryEdges({ end, vertices: [vertex], link, needsRecords: true });
    const fars = list?.targets.map((id) => tryValueOfId(far, id) ?? null);
    return fars?.includes(null) === false ? fars : undefined;
  }

  fill(near: Value, far: Value, row: Row): void {
    if (this.#nearRegister !== undefined) row[this.#nearRegister] = near;
    if (this.#farRegister !== undefined) row[this.#farRegister] = far;
  }

  #linkIn(catalog: Catalog): Link | undefined {
    if (this.#known?.catalog !== catalog) {
      const { collection } = this;
      const link = linkOf(collection, (name) => catalog.find(collection.namespace, name));
      const isPlain =
        link && [link._from, link._to].every((end) => hasPlainValues(collection, end));
      this.#known = { catalog, link: isPlain === true ? link : undefined };
    }
    return this.#known.link;
  }
}

/** Whether a column and the key that it references are integers, uuids or texts, so that a value follows from its id. */
function hasPlainValues(table: CollectionInfo, end: LinkEnd): boolean {
  const { column, target, referenced, shardKeyAt } = end;
  const typeOf = ({ columns }: CollectionInfo, wanted: string): string | undefined =>
    columns?.find(({ name }) => name === wanted)?.type;
  const type = typeOf(table, column);
  return (
    shardKeyAt === -1 &&
    ['int', 'uuid', 'string'].includes(type ?? '') &&
    type === typeOf(target, referenced)
  );
}

function tryIdOf(end: LinkEnd, value: Value): string | undefined {
  if (typeof value !== 'string' && !Number.isSafeInteger(value)) return undefined;
  const id = vertexId(end, value)!;
  return tryValueOfId(end, id) === value ? id : undefined;
}

export interface LinkJoinDeps {
  readonly links: LinkReader;
  /** Computes the near end from an outer row. */
  readonly near: Evaluate;
  readonly conditions: Conditions;
  /** Joins the same rows without the lists. */
  readonly otherwise: AnyOperator;
}

/** If the lists lack the links of a row, this many rows are joined without them. */
const rowsByIndex = 64;

export function makeLinkJoin(deps: LinkJoinDeps): ColumnOperator {
  return {
    ...deps.otherwise,
    columns: 'makes',
    open: (input, run, origin) => joinRows(input, deps, run, origin),
  };
}

async function* joinRows(
  input: AnyBatches,
  deps: LinkJoinDeps,
  run: Execution,
  origin: Origin,
): AnyBatches {
  const { links, near, otherwise } = deps;
  const byIndex = (outers: AnyBatches): AnyBatches =>
    'columns' in otherwise
      ? otherwise.open(outers, run, origin)
      : otherwise.open(asRows(outers, run), run, origin);
  const ahead = new ReadAhead(input, run.memory.open());
  try {
    await ahead.fill(0);
    const [first] = ahead.batches;
    if (first === undefined) return;
    // Without any lists, the other join should see all its input at once.
    const [outer] = asColumns(first).rows(0, 1);
    const value = await run.evaluate((context) => near(outer!, context));
    const { transaction } = run;
    await transaction.guard?.preparePolicies(links.collection);
    const table = transaction.reader(links.collection);
    if (links.tryRead(value, table, transaction.catalog) === undefined)
      return yield* byIndex(ahead.replay());
    for await (const outers of asRows(ahead.replay(), run))
      for (let at = 0; at < outers.length; at += rowsByIndex) {
        at = yield* joinByLists(outers, at, deps, run);
        if (at < outers.length) yield* byIndex(only(outers.slice(at, at + rowsByIndex)));
      }
  } finally {
    await ahead.close();
  }
}

/** Joins the rows from position `from` on, until the lists lack the links of one. Returns where it has stopped. */
async function* joinByLists(
  outers: Batch,
  from: number,
  { links, near, conditions }: LinkJoinDeps,
  run: Execution,
): AsyncGenerator<AnyBatch, number, void> {
  const { transaction } = run;
  const { catalog } = transaction;
  const table = transaction.reader(links.collection);
  let rows: Batch = [];
  let at = from;
  for (; at < outers.length; at++) {
    const outer = outers[at]!;
    const computing = run.evaluateFor(near, outer);
    const value = computing instanceof Promise ? await computing : computing;
    const fars = links.tryRead(value, table, catalog);
    if (fars === undefined) break;
    run.counters.scannedIndex += fars.length;
    for (const far of fars) {
      const row = outer.slice();
      links.fill(value, far, row);
      if (rows.push(row) < run.batchRows) continue;
      yield* filterBatch(rows, conditions, run);
      rows = [];
    }
    if (run.checkpoint()) await run.pause();
  }
  if (rows.length > 0) yield* filterBatch(rows, conditions, run);
  return at;
}

async function* only(batch: Batch): AnyBatches {
  yield await Promise.resolve(batch);
}
