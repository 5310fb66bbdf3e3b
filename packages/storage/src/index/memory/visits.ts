interface Positions<Vertex> {
  get(vertex: Vertex): number | undefined;
  set(vertex: Vertex, position: number): void;
}

/**
 * The vertices that a breadth-first search has reached, in that order. The start has the position 0.
 *
 * It also finds the shortest cycle through the start. With directed edges, that ends with an edge to the start. With
 * undirected ones, it has an edge between two branches of the breadth-first tree.
 */
export class Visits<Vertex> {
  readonly vertices: Vertex[];
  readonly depths: number[] = [0];
  cycleLength: number = Infinity;
  /** For each vertex, the position of its ancestor at depth 1. */
  readonly #branches: number[] = [0];
  readonly #positions: Positions<Vertex>;
  readonly #isUndirected: boolean;

  /** @param positions An empty map. A native one of a million vertices blocks the event loop when it grows. */
  constructor(start: Vertex, isUndirected: boolean, positions: Positions<NoInfer<Vertex>>) {
    this.vertices = [start];
    this.#positions = positions;
    this.#positions.set(start, 0);
    this.#isUndirected = isUndirected;
  }

  positionOf(vertex: Vertex): number {
    return this.#positions.get(vertex)!;
  }

  /** Follows an edge from the vertex at the position `parent`. Returns true if it is the first that leads to its target. */
  follow(parent: number, target: Vertex): boolean {
    const known = this.#positions.get(target);
    const depth = this.depths[parent]! + 1;
    if (known === undefined) {
      const position = this.vertices.push(target) - 1;
      this.#positions.set(target, position);
      this.depths.push(depth);
      this.#branches.push(depth === 1 ? position : this.#branches[parent]!);
      return true;
    }
    const closesCycle =
      known === 0
        ? !this.#isUndirected || depth === 1
        : this.#isUndirected && this.#branches[known] !== this.#branches[parent];
    if (closesCycle) this.cycleLength = Math.min(this.cycleLength, depth + this.depths[known]!);
    return false;
  }
}
