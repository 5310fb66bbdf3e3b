// A new user's first program after installing the package. Its argument is a server address.
import { aql, open, ThemisClient } from 'themisdb';

interface Film {
  title: string;
  year: number;
}
const alien: Film = { title: 'Alien', year: 1979 };

const database = await open('embedded');
const films = await database.createCollection<Film>({ name: 'films' });
await films.put('alien', alien);
const year = 1990;
const old = aql`FOR f IN films FILTER f.year < ${year} RETURN f.title`;
console.log(await database.query(old).all());
await database.close();

const client = new ThemisClient({ url: process.argv[2]! });
for (let start = 0; start < 2; start++)
  await client.createCollection({ name: 'films' }, { ifNotExists: true });
await client.collection<Film>('films').put('alien', alien);
console.log(await client.query(old).all());
await client.close();
