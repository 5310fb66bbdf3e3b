import { isObject, objectFrom, suggest, type Awaitable, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { Evaluate } from '@themisdb/expression';
import type { AnalysisNode } from '@themisdb/planner';
import type { Batches, Operator, Row, Execution } from '../operator.ts';
import { connectedComponents } from './connected-components.ts';
import { readGraph, type GraphTable } from './graph-table.ts';
import { pageRank } from './pagerank.ts';

export interface AnalysisDeps extends Pick<AnalysisNode, 'algorithm' | 'edges' | 'vertices'> {
  readonly nodeId: number;
  readonly options: Evaluate;
  readonly register: number;
}

/** The operator for graph algorithms, which produces one row per vertex. */
export function makeAnalysis(deps: AnalysisDeps): Operator {
  return { nodeId: deps.nodeId, open: (input, run) => analyseRows(input, deps, run) };
}

async function* analyseRows(input: Batches, deps: AnalysisDeps, run: Execution): Batches {
  for await (const batch of input) {
    for (const outer of batch) {
      const options = await run.evaluate((context) => deps.options(outer, context));
      const table = await run.shared(deps.nodeId, () => readGraph(deps, run));
      const resultOf = await analyse(deps, table, options, run);
      const idOf = table.idReader();
      for (let start = 0; start < table.vertexCount; start += run.batchRows) {
        const rows: Row[] = [];
        const end = Math.min(table.vertexCount, start + run.batchRows);
        for (let vertex = start; vertex < end; vertex++) {
          const row = outer.slice();
          let [id, facts] = [idOf(vertex), resultOf(vertex)];
          if (id instanceof Promise) id = await id;
          if (facts instanceof Promise) facts = await facts;
          row[deps.register] = objectFrom({ vertex: id, ...facts });
          rows.push(row);
        }
        if (run.checkpoint()) await run.pause();
        yield rows;
      }
    }
  }
}

/** Runs the algorithm and returns a function that gives the attributes of the result for one vertex. */
async function analyse(
  { algorithm }: AnalysisDeps,
  table: GraphTable,
  given: Value,
  run: Execution,
): Promise<(vertex: number) => Awaitable<Readonly<Record<string, Value>>>> {
  const { vertexCount, edges } = table;
  switch (algorithm) {
    case 'PAGERANK': {
      const defaults = { damping: 0.85, tolerance: 1e-9, iterationsMax: 100 };
      const options = optionsOf(algorithm, given, defaults);
      const ranks = await pageRank(table, options, run);
      return (vertex) => ({ rank: ranks[vertex]! });
    }
    case 'CONNECTED_COMPONENTS': {
      optionsOf(algorithm, given, {});
      const { of, sizes } = await connectedComponents(table, run);
      const idOf = table.idReader();
      return (vertex) => {
        const [id, size] = [idOf(of[vertex]!), sizes[of[vertex]!]!];
        return id instanceof Promise
          ? id.then((component) => ({ component, size }))
          : { component: id, size };
      };
    }
    case 'DEGREES': {
      optionsOf(algorithm, given, {});
      run.memory.charge(vertexCount * 8);
      const ingoing = new Uint32Array(vertexCount);
      const outgoing = new Uint32Array(vertexCount);
      await edges.forEach((from, to) => {
        outgoing[from]!++;
        ingoing[to]!++;
      });
      return (vertex) => {
        const [ends, starts] = [ingoing[vertex]!, outgoing[vertex]!];
        return { in: ends, out: starts, degree: ends + starts };
      };
    }
  }
}

/** Merges the given options, which must be non-negative numbers, with the defaults. Throws AQL_INVALID_OPTION. */
function optionsOf<Options extends Readonly<Record<string, number>>>(
  algorithm: string,
  given: Value,
  defaults: Options,
): Options {
  if (!isObject(given)) throw refused(`The options of ${algorithm}() must be an object.`);
  for (const [name, value] of Object.entries(given)) {
    if (!Object.hasOwn(defaults, name)) {
      const near = suggest(name, Object.keys(defaults));
      const hint = near === undefined ? '' : ` Did you mean ${near}?`;
      throw refused(`${algorithm}() has no option ${name}.${hint}`);
    }
    const isRight = typeof value === 'number' && value >= 0 && (name !== 'damping' || value <= 1);
    if (!isRight) throw refused(`Option ${name} of ${algorithm}() has an invalid value.`);
  }
  return { ...defaults, ...given } as Options;
}

function refused(message: string): Error {
  return themisError('AQL_INVALID_OPTION', { message });
}
