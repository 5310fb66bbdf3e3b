import { fromDouble, makeObject, type Value } from '@themisdb/base';
import { depthPart, type PathPart } from '@themisdb/planner';
import type { Row } from '../operator.ts';
import type { EntityReader } from './entity-reader.ts';
import { pathTo, type Step } from './step.ts';
import { edgeDocument } from './neighbours.ts';

export interface StepRegisters {
  readonly vertex: number | undefined;
  readonly edge: number | undefined;
  readonly path: { readonly register: number; readonly parts: readonly PathPart[] } | undefined;
}

/** Writes the used parts of a step (vertex, edge, path attributes) to registers. */
export class StepFields {
  readonly #registers: StepRegisters;

  constructor(registers: StepRegisters) {
    this.#registers = registers;
  }

  /** Reads the documents `fill` needs. */
  async read(steps: readonly Step[], reader: EntityReader): Promise<void> {
    const { vertex, edge, path } = this.#registers;
    const needs = (part: PathPart): boolean => path?.parts.includes(part) === true;
    const ways = needs('vertices') || needs('edges') ? newSteps(steps) : steps;
    if (edge !== undefined || needs('edges')) {
      await reader.edges((needs('edges') ? ways : steps).map((step) => step.edge));
    }
    if (vertex !== undefined || needs('vertices')) {
      await reader.vertices(needs('vertices') ? ways : steps);
    }
  }

  fill(step: Step, row: Row): void {
    const { vertex, edge, path } = this.#registers;
    if (vertex !== undefined) row[vertex] = vertexOf(step);
    if (edge !== undefined) row[edge] = edgeOf(step);
    if (path !== undefined) row[path.register] = pathOf(step, path.parts);
  }
}

/** The steps and all their ancestors, without duplicates. */
function newSteps(steps: readonly Step[]): Step[] {
  const found = new Set<Step>();
  for (const step of steps) {
    let at: Step | undefined = step;
    for (; at !== undefined && !found.has(at); at = at.parent) found.add(at);
  }
  return [...found];
}

function vertexOf(step: Step): Value {
  return step.record?.document() ?? null;
}

function edgeOf(step: Step): Value {
  return edgeDocument(step.edge);
}

function pathOf(step: Step, parts: readonly PathPart[]): Value {
  const path = makeObject();
  const way = parts.some(isList) ? pathTo(step) : [];
  for (const part of parts) {
    if (part === 'vertices') path[part] = way.map(vertexOf);
    else if (part === 'edges') path[part] = way.slice(1).map(edgeOf);
    else if (part === 'weights') path[part] = way.map(({ weight }) => fromDouble(weight));
    else path[part] = part === depthPart ? step.depth : fromDouble(step.weight);
  }
  return path;
}

function isList(part: PathPart): boolean {
  return part === 'vertices' || part === 'edges' || part === 'weights';
}
