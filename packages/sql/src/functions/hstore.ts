/** The operators and functions of the extension hstore. */
import type { Value } from '@themisdb/base';
import { concatenatedObjects, merged, without } from '../drafts.ts';
import { sqlError } from '../errors.ts';
import type { Library } from '../routines/definition.ts';
import {
  edits,
  editsEither,
  shallow,
  shaped,
  slow,
  stable,
  takesNulls,
} from '../routines/definition.ts';
import { fitted, type List } from '../types/containers.ts';
import {
  hstoreJson,
  hstoreOf,
  hstoreOfArray,
  pairsOf,
  type Hstore,
  type HstorePair,
} from '../types/hstore.ts';
import { jsonbKeys, parseDocument } from '../types/json.ts';

type Texts = readonly (string | null)[];

const has = (store: Hstore, key: string | null): boolean =>
  key !== null && Object.hasOwn(store, key);
const get = (store: Hstore, key: string | null): string | null =>
  has(store, key) ? store[key!]! : null;
const hasPair = (store: Hstore, [key, value]: HstorePair): boolean =>
  has(store, key) && store[key] === value;

function selected(store: Hstore, keys: Texts, isKept: boolean): Hstore {
  const listed = new Set(keys);
  return hstoreOf(Object.entries(store).filter(([key]) => listed.has(key) === isKept));
}

const routines: Readonly<Record<string, (store: Hstore, other: never) => Value>> = {
  '-> slice_array(hstore, text[]) → text[]': (store, keys: Texts) =>
    keys.map((key) => get(store, key)),
  '?& exists_all(hstore, text[]) → bool': (store, keys: Texts) =>
    keys.every((key) => key === null || has(store, key)),
  '?| exists_any(hstore, text[]) → bool': (store, keys: Texts) =>
    keys.some((key) => has(store, key)),
  'defined isdefined(hstore, text) → bool': (store, key: string) => get(store, key) !== null,
  '@> hs_contains(hstore, hstore) → bool': (a, b: Hstore) =>
    Object.entries(b).every((pair) => hasPair(a, pair)),
  '<@ hs_contained(hstore, hstore) → bool': (a, b: Hstore) =>
    Object.entries(a).every((pair) => hasPair(b, pair)),
  '- delete(hstore, text[]) → hstore': (store, keys: Texts) => selected(store, keys, false),
  '- delete(hstore, hstore) → hstore': (a, b: Hstore) =>
    hstoreOf(Object.entries(a).filter((pair) => !hasPair(b, pair))),
  'slice(hstore, text[]) → hstore': (store, keys: Texts) => selected(store, keys, true),
  'akeys(hstore) → text[]': jsonbKeys,
  'skeys(hstore) → setof text': jsonbKeys,
  'avals(hstore) → text[]': (store) => pairsOf(store).map(([, value]) => value),
  'svals(hstore) → setof text': (store) => pairsOf(store).map(([, value]) => value),
  'each(hstore) → setof (key text, value text)': pairsOf,
  '%% hstore_to_array(hstore) → text[]': (store) => pairsOf(store).flat(),
  '%# hstore_to_matrix(hstore) → text[]': pairsOf,
  'hstore_to_json(hstore) → json': (store) => hstoreJson(store),
  'hstore_to_json_loose(hstore) → json': (store) => hstoreJson(store, true),
  'hstore_to_jsonb(hstore) → jsonb': (store) => store,
};

export function defineHstore(library: Library): void {
  for (const [signature, body] of Object.entries(routines))
    library.define<[Hstore, never]>(signature, (args) => body(...args));
  library.define<[Hstore, string]>(
    '-> fetchval(hstore, text) → text',
    (args) => get(...args),
    shallow,
  );
  library.define<[Hstore, string]>(
    '? exist isexists(hstore, text) → bool',
    (args) => has(...args),
    shallow,
  );
  library.define<[Hstore, Hstore]>(
    '|| hs_concat(hstore, hstore) → hstore',
    ([a, b], context) => concatenatedObjects(a, b, context),
    editsEither,
  );
  library.define<[Hstore, string]>(
    '- delete(hstore, text) → hstore',
    ([store, key], context) => without(store, [key], context),
    edits,
  );
  library.define<[Hstore]>('hstore_to_jsonb_loose(hstore) → jsonb', ([store], context) =>
    parseDocument(hstoreJson(store, true), context),
  );
  library.define<Texts>(
    'hstore tconvert(text, text) → hstore',
    (pair) => (pair[0] === null ? null : hstoreOf([pair])),
    takesNulls,
  );
  // The syntax `SET h[k] = v`.
  library.define<[Hstore | null, ...Texts]>(
    'hstore_set_element(hstore, text, text) → hstore',
    ([store, ...pair], context) =>
      merged(store ?? hstoreOf([]), Object.entries(hstoreOf([pair])), context),
    { ...takesNulls, ...edits },
  );
  library.define<[List]>('hstore(text[]) → hstore', ([array]) => hstoreOfArray(array), {
    ...slow,
    ...shaped,
  });
  library.define<[Texts | null, Texts | null]>(
    'hstore(text[], text[]) → hstore',
    ([keys, values]) => {
      if (keys && values && keys.length !== values.length)
        throw sqlError('2202E', 'arrays must have same bounds');
      return keys && hstoreOf(keys.map((key, i) => [key, values?.[i] ?? null]));
    },
    { ...slow, ...takesNulls },
  );
  library.generic<[List]>(
    'hstore(anyrecord) → hstore',
    ({ parameters }) =>
      ([row], context) =>
        hstoreOf(
          parameters[0]!.fields!.map(({ name, type }, i) => [
            name,
            row[i] === null ? null : type.output(row[i]!, context),
          ]),
        ),
    stable,
  );
  library.generic<[List | null, Hstore | null]>(
    '#= populate_record(anyrecord, hstore) → anyrecord',
    ({ result }) =>
      ([row, store], context) =>
        store === null
          ? row
          : result.fields!.map((field, i) => {
              const { name, type, typmod } = field;
              if (!has(store, name)) return row?.[i] ?? null;
              const text = store[name] ?? null;
              return text === null ? null : fitted(field, type.input(text, context, typmod));
            }),
    { ...stable, ...takesNulls },
  );
}
