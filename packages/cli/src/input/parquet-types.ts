// The decoder does not report some of Parquet's types, so they are read from the schema in the footer (parquet.thrift).

import type { Struct } from './thrift.ts';

const schemaField = 2;
const element = { type: 1, name: 4, children: 5, convertedType: 6, logicalType: 10 };
const physical = { int96: 3 };
const converted = { json: 19, interval: 21 };
const logical = { json: 12, uuid: 14, variant: 16 };

/** Returns the name of an extension type for each leaf of the schema that needs one. */
export function leafExtensions(footer: Struct): (string | undefined)[] {
  const elements = footer.get(schemaField) as Struct[];
  return elements
    .filter((each) => each.has(element.type) && !each.get(element.children))
    .map((leaf) => {
      const logicalType = leaf.get(element.logicalType) as Struct | undefined;
      const convertedType = leaf.get(element.convertedType);
      if (convertedType === converted.json || logicalType?.has(logical.json)) return 'arrow.json';
      if (logicalType?.has(logical.uuid)) return 'arrow.uuid';
      if (convertedType === converted.interval) return 'parquet.interval';
      return leaf.get(element.type) === physical.int96 ? 'parquet.int96' : undefined;
    });
}

/** The name of a column of the type VARIANT, which the decoder returns as its binary encoding. */
export function variantColumn(footer: Struct): string | undefined {
  const variant = (footer.get(schemaField) as Struct[]).find((each) =>
    (each.get(element.logicalType) as Struct | undefined)?.has(logical.variant),
  );
  return (variant?.get(element.name) as Buffer | undefined)?.toString();
}

interface GeoColumn {
  readonly encoding?: string;
  readonly edges?: string;
  readonly crs?: { readonly id?: { readonly code?: unknown } } | null;
}

/**
 * Returns the name of an extension type for each column that holds shapes with longitudes and latitudes, as WKB.
 *
 * @param metadata The entry `geo` of a GeoParquet file.
 */
export function shapeExtensions(metadata = '{}'): Map<string, string> {
  const { columns = {} } = JSON.parse(metadata) as { columns?: Record<string, GeoColumn> };
  const shapes = new Map<string, string>();
  for (const [name, { encoding, edges, crs }] of Object.entries(columns)) {
    const isInDegrees = crs === undefined || /^(CRS84|4326)$/.test(String(crs?.id?.code));
    if (encoding === 'WKB' && isInDegrees)
      shapes.set(name, edges === 'spherical' ? 'parquet.geography' : 'parquet.geometry');
  }
  return shapes;
}
