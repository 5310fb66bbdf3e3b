// Creates the users of a running server, and prints their keys. A real application gets tokens from single sign-on.
import { ThemisClient } from 'themisdb';

const { THEMIS_URL: url = 'http://localhost:8080' } = process.env;

// From the first administrator on, the server requires authentication.
const { password } = await new ThemisClient(url).request('POST', '/api/admin/users', {
  json: { name: 'admin', grants: [{ role: 'admin', namespaces: ['*'] }] },
});
const admin = new ThemisClient({ url, auth: { user: 'admin', password } });
const keyOf = async (user) =>
  (await admin.request('POST', '/api/admin/api-keys', { json: { user } })).key;

console.log(`admin: password ${password}, THEMIS_TOKEN=${await keyOf('admin')}`);
for (const user of ['ada', 'bob']) {
  await admin.sql(`CREATE ROLE ${user} LOGIN IN ROLE member`);
  console.log(
    `${user}: http://localhost:3000/#${new URLSearchParams({ url, token: await keyOf(user) })}`,
  );
}
await admin.close();
