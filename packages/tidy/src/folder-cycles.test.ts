import { dirname, join, relative, sep } from 'node:path';
import { expect, test } from 'vitest';
import { appNames, files, folderOf, importsOf, isTest, packageNames } from './workspace.ts';

/** For each folder, the folders that it imports, each with one of the imports as an example. */
type FolderGraph = ReadonlyMap<string, ReadonlyMap<string, string>>;

/** The imports between the top-level folders of `src`. Files directly in `src` form the folder `.`. */
function folderGraph(src: string): FolderGraph {
  const topFolder = (path: string): string => dirname(relative(src, path)).split(sep)[0]!;
  const sources = files(src, (name) => /\.tsx?$/.test(name)).filter(
    (path) => !isTest(path) && path !== join(src, 'index.ts'),
  );
  const graph = new Map<string, Map<string, string>>();
  for (const { from, specifier } of sources.flatMap(importsOf)) {
    if (!specifier.startsWith('.')) continue;
    const [source, target] = [topFolder(from), topFolder(join(dirname(from), specifier))];
    if (source === target) continue;
    const edges = graph.get(source) ?? new Map<string, string>();
    graph.set(source, edges.set(target, `${from} imports ${specifier}`));
  }
  return graph;
}

/** Returns the imports that form a cycle, or an empty list if the graph has none. */
function findCycle(graph: FolderGraph): readonly string[] {
  const acyclic = new Set<string>();
  const visit = (folder: string, path: readonly string[]): readonly string[] => {
    if (path.includes(folder)) return [...path.slice(path.indexOf(folder)), folder];
    if (acyclic.has(folder)) return [];
    for (const next of graph.get(folder)?.keys() ?? []) {
      const cycle = visit(next, [...path, folder]);
      if (cycle.length > 0) return cycle;
    }
    acyclic.add(folder);
    return [];
  };
  const cycle = [...graph.keys()].map((start) => visit(start, [])).find(({ length }) => length > 0);
  return cycle?.slice(1).map((target, i) => graph.get(cycle[i]!)!.get(target)!) ?? [];
}

test('a cycle over three folders is found', () => {
  const graph = new Map(
    ['ab', 'bc', 'cd', 'db'].map((edge) => [edge[0]!, new Map([[edge[1]!, edge]])]),
  );
  expect(findCycle(graph)).toEqual(['bc', 'cd', 'db']);
});

test.each([...packageNames(), ...appNames()])(
  'the folders of %s have no import cycles, even through types',
  (name) => {
    expect(findCycle(folderGraph(`${folderOf(name)}/src`))).toEqual([]);
  },
);
