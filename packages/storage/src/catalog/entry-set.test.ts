import { expect, test } from 'vitest';
import { CatalogIndex, type CollectionInfo } from '@themisdb/catalog';
import { makeSimEnv } from '@themisdb/testing';
import { CatalogView } from './catalog.ts';

test('every version of a branching history answers lookups and differences as a scan does', () => {
  const { random } = makeSimEnv(1);
  const below = (end: number): number => random.u32() % end;
  // The first two have the same hash.
  const tags = ['costarring', 'liquid', 'a', 'b'];
  const byTag = new CatalogIndex(({ retention }) => [retention!]);
  const versions = [{ catalog: new CatalogView(1, []), model: new Map<number, CollectionInfo>() }];
  for (let step = 0; step < 400; step++) {
    const base = versions.at(-1 - below(Math.min(3, versions.length)))!;
    const id = below(20) * 16 ** below(7);
    const info = {
      id,
      namespace: 'n',
      name: `t${id}`,
      retention: tags[below(4)],
    } as CollectionInfo;
    const isDropped = below(3) === 0;
    const model = new Map(base.model).set(id, info);
    if (isDropped) model.delete(id);
    const catalog = base.catalog.with({ info, isDropped, historyStart: 0n });
    versions.push({ catalog, model });

    const other = versions[below(versions.length)]!;
    const listed = [...other.model.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
    for (const tag of tags)
      expect(other.catalog.lookup('n', byTag, tag)).toEqual(
        listed.filter(({ retention }) => retention === tag),
      );
    expect(new Set(other.catalog.keys('n', byTag))).toEqual(
      new Set(listed.map(({ retention }) => retention)),
    );
    expect(
      new Set(
        catalog.changesSince(other.catalog).map(({ before, after }) => (before ?? after)!.id),
      ),
    ).toEqual(
      new Set(
        [...model.keys(), ...other.model.keys()].filter(
          (each) => model.get(each) !== other.model.get(each),
        ),
      ),
    );
  }
});
