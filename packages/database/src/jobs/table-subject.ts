// The stored request of a job on a table has a `name` that ends with `namespace/collection`.

import { shownNameOf, type Catalog } from '@themisdb/catalog';
import type { JobSubject } from './job-registry.ts';

const path = /([\w-]+)\/([\w-]+)$/;

export function tableSubjectsOf({ name }: { readonly name: string }): JobSubject[] {
  const [, namespace, collection] = path.exec(name)!;
  return [{ namespace: namespace!, collection: collection! }];
}

/** Writes the table as SQL names it. */
export function withShownName(name: string, catalog: Catalog): string {
  return name.replace(path, (whole, namespace: string, collection: string) => {
    const table = catalog.find(namespace, collection);
    return table === undefined ? whole : `${namespace}/${shownNameOf(table)}`;
  });
}
