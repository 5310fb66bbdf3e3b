import { isObject, objectFrom, suggest, type Value, type ValueObject } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { Evaluate } from '../../runtime/contract.ts';
import type { AnalysisNode } from '../../plan/graph/analysis.ts';
import type { Batches, Operator, Row, Run } from '../operator.ts';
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

async function* analyseRows(input: Batches, deps: AnalysisDeps, run: Run): Batches {
  for await (const batch of input) {
    for (const outer of batch) {
      const options = await run.evaluate((context) => deps.options(outer, context));
      const table = await run.shared(deps.nodeId, () => readGraph(deps, run));
      const resultOf = await analyse(deps, table, options, run);
      for (let start = 0; start < table.vertices.length; start += run.batchRows) {
        const rows: Row[] = [];
        const end = Math.min(table.vertices.length, start + run.batchRows);
        for (let vertex = start; vertex < end; vertex++) {
          const row = outer.slice();
          row[deps.register] = resultOf(vertex);
          rows.push(row);
        }
        if (run.checkpoint()) await run.pause();
        yield rows;
      }
    }
  }
}

/** Runs the algorithm and returns a function that builds the result for one vertex. */
async function analyse(
  { algorithm }: AnalysisDeps,
  table: GraphTable,
  given: Value,
  run: Run,
): Promise<(vertex: number) => ValueObject> {
  const { vertices, edges } = table;
  const result = (vertex: number, facts: Readonly<Record<string, Value>>): ValueObject =>
    objectFrom({ vertex: vertices[vertex]!, ...facts });
  switch (algorithm) {
    case 'PAGERANK': {
      const defaults = { damping: 0.85, tolerance: 1e-9, iterationsMax: 100 };
      const options = optionsOf(algorithm, given, defaults);
      const ranks = await pageRank(table, options, run);
      return (vertex) => result(vertex, { rank: ranks[vertex]! });
    }
    case 'CONNECTED_COMPONENTS': {
      optionsOf(algorithm, given, {});
      const { of, sizes } = await connectedComponents(table, run);
      return (vertex) => {
        const component = of[vertex]!;
        return result(vertex, { component: vertices[component]!, size: sizes[component]! });
      };
    }
    case 'DEGREES': {
      optionsOf(algorithm, given, {});
      run.memory.charge(vertices.length * 8);
      const ingoing = new Uint32Array(vertices.length);
      const outgoing = new Uint32Array(vertices.length);
      await edges.forEach((from, to) => {
        outgoing[from]!++;
        ingoing[to]!++;
      });
      return (vertex) => {
        const [ends, starts] = [ingoing[vertex]!, outgoing[vertex]!];
        return result(vertex, { in: ends, out: starts, degree: ends + starts });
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
