// Compile-time tests: `npm test` fails if a valid line is rejected, or if a line marked as an
// expected error compiles.
import type { Collection, ThemisClient } from './index.ts';

interface Product {
  readonly name: string;
  readonly price?: number;
}

declare const client: ThemisClient;
declare const chair: Product;

const products = client.collection<Product>('products');
void products.put('chair', chair);
void products.put('chair', { name: 'Chair', price: 10 });
void products.insert({ _key: 'chair', name: 'Chair' });
void products.batchPut([chair, { _key: 'table', name: 'Table' }]);
void products.patch('chair', { price: 11 });
const name: Promise<string | undefined> = products.get('chair').then((found) => found?.name);
void name;
void client.createCollection<Product>({ name: 'products' }).then((made) => made.insert(chair));

// @ts-expect-error a misspelled attribute
void products.put('chair', { nmae: 'Chair' });
// @ts-expect-error an attribute is missing
void products.insert({ price: 10 });
// @ts-expect-error not a number
void products.patch('chair', { price: 'ten' });
// @ts-expect-error unknown attribute
void products.patch('chair', { prize: 10 });

const untyped = client.collection('anything');
void untyped.put('chair', chair);
void untyped.put('chair', { anything: [1, { is: 'fine' }] });
void untyped.patch('chair', chair);
void client.put('anything/chair', chair);
// @ts-expect-error no object
void untyped.put('chair', 'Chair');

/** An application's generic repository class. */
export async function save<T extends object>(
  collection: Collection<T>,
  key: string,
  document: T,
): Promise<void> {
  await collection.put(key, document);
  await collection.insert(document);
}

interface Message {
  id: number;
  body: string;
}
interface Collections {
  messages: Message;
  products: Product;
}
interface Inserts {
  messages: Omit<Message, 'id'> & Partial<Message>;
}
declare const typed: ThemisClient<{ rows: Collections; inserts: Inserts }>;

void typed.collection('messages').insert({ body: 'Hello' });
void typed.collection('products').insert(chair);
void typed
  .collection('messages')
  .get('1')
  .then((found) => found!.id satisfies number);
// @ts-expect-error a misspelled collection
typed.collection('mesages');
// @ts-expect-error a column without a default is missing
void typed.transaction((tx) => tx.collection('messages').insert({ id: 1 }));
// @ts-expect-error an unknown column
void typed.namespace('other').collection('products').insert({ name: 'Chair', prize: 1 });
