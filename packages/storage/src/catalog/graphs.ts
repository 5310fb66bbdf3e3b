import { equalValues, objectFrom, type Value, type ValueObject } from '@themisdb/base';
import { mustName, themisError } from '@themisdb/protocol';
import {
  shownNameIn,
  type Catalog,
  type CollectionInfo,
  type CollectionSpec,
  type EdgeDefinition,
  type GraphInfo,
  type GraphOptions,
  type GraphSpec,
} from '@themisdb/catalog';
import { openValue, sealValue } from '../format/sealed-value.ts';

/** Validates the declaration of a graph and fills in the defaults. @throws INVALID_NAME, INVALID_GRAPH */
export function defineGraph(
  namespace: string,
  spec: GraphSpec,
  catalog: Catalog,
  { isRestored }: GraphOptions = {},
): GraphInfo {
  mustName(spec.name, 'graph');
  const { edgeDefinitions, orphanCollections = [] } = spec;
  if (edgeDefinitions.length === 0) refuse(spec, 'it has no edge definition');
  if (isRestored === true) return { ...spec, namespace, orphanCollections };
  const names = edgeDefinitions.map(({ collection }) => collection);
  const twice = names.find((name, i) => names.indexOf(name) !== i);
  const shown = (name: string): string => shownNameIn(catalog, namespace, name);
  if (twice !== undefined) refuse(spec, `it defines the edges of ${shown(twice)} twice`);
  for (const { collection, from, to } of edgeDefinitions) {
    if (from.length === 0 || to.length === 0)
      refuse(spec, `from and to of ${shown(collection)} each name at least one collection`);
    if (!mayHoldEdges(mustExist(namespace, collection, spec, catalog)))
      refuse(
        spec,
        `${shown(collection)} is not an edge collection, or a table with two foreign keys`,
      );
  }
  const vertices = edgeDefinitions.flatMap(({ from, to }) => [...from, ...to]);
  for (const name of [...vertices, ...orphanCollections]) mustExist(namespace, name, spec, catalog);
  const definitions = edgeDefinitions.map(definitionOf);
  return { namespace, name: spec.name, edgeDefinitions: definitions, orphanCollections };
}

function definitionOf({ collection, from, to, onDelete }: EdgeDefinition): EdgeDefinition {
  return { collection, from, to, ...(onDelete && { onDelete }) };
}

export function mayHoldEdges({
  type,
  foreignKeys,
}: Pick<CollectionSpec, 'type' | 'foreignKeys'>): boolean {
  return type === 'edge' || foreignKeys?.length === 2;
}

function mustExist(
  namespace: string,
  name: string,
  spec: GraphSpec,
  catalog: Catalog,
): CollectionInfo {
  const collection = catalog.find(namespace, name);
  return collection ?? refuse(spec, `there is no collection ${name}`);
}

function refuse({ name }: GraphSpec, why: string): never {
  throw themisError('INVALID_GRAPH', { message: `graph ${name} cannot be made: ${why}` });
}

/** Adds the edge definitions that tables declare to the stored graphs. */
export function withDeclaredGraphs(
  stored: readonly GraphInfo[],
  collections: readonly CollectionInfo[],
): readonly GraphInfo[] {
  const graphs = new Map(stored.map((graph) => [`${graph.namespace}/${graph.name}`, graph]));
  for (const { namespace, name: collection, sql, state } of collections)
    for (const { name, from, to, onDelete, orphans = [] } of state === 'hidden'
      ? []
      : (sql?.graphs ?? [])) {
      const { edgeDefinitions = [], orphanCollections = [] } =
        graphs.get(`${namespace}/${name}`) ?? {};
      const others = edgeDefinitions.filter((each) => each.collection !== collection);
      graphs.set(`${namespace}/${name}`, {
        namespace,
        name,
        edgeDefinitions: [...others, definitionOf({ collection, from, to, onDelete })],
        orphanCollections: [...new Set([...orphanCollections, ...orphans])],
      });
    }
  return [...graphs.values()];
}

export function isSameGraph(a: GraphInfo, b: GraphInfo): boolean {
  return equalValues(toValue(a), toValue(b));
}

export function encodeGraphs(graphs: readonly GraphInfo[]): Uint8Array {
  return sealValue(graphs.map(toValue));
}

export function decodeGraphs(bytes: Uint8Array): readonly GraphInfo[] {
  return openValue(bytes, 'the named graphs') as unknown as readonly GraphInfo[];
}

function toValue({ namespace, name, edgeDefinitions, orphanCollections }: GraphInfo): Value {
  const definitions = edgeDefinitions.map((each) =>
    objectFrom({ ...definitionOf(each) } as ValueObject),
  );
  return objectFrom({ namespace, name, edgeDefinitions: definitions, orphanCollections });
}
