import { ThemisClient, writeFailureOf } from '@themisdb/client';

const renew = async () => (await fetch('/token')).text();
const client = new ThemisClient({ url: `${location.origin}/db`, auth: { renew } });
const show = (selector, text) => (document.querySelector(selector).textContent = text);

const [form] = document.forms;
form.addEventListener('submit', (event) => {
  event.preventDefault();
  client.sql('INSERT INTO tasks VALUES ($1)', [form.task.value]).catch((error) => {
    const { reason, mayBeSaved } = writeFailureOf(error);
    show('p', `${mayBeSaved ? 'maybe' : 'not'} saved: ${reason}`);
  });
});
document.querySelector('[type=button]').addEventListener('click', () => client.logOut());

// A page such as that of the settings has a client, but has not used it yet.
if (location.search === '?idle') show('output', 'idle');
else try {
  const onReconnect = () => show('output', 'reconnecting');
  for await (const rows of client.live('SELECT title FROM tasks ORDER BY 1', [], { onReconnect })) {
    const items = rows.map(({ title }) => Object.assign(document.createElement('li'), { textContent: title }));
    document.querySelector('ul').replaceChildren(...items);
    show('output', 'live');
  }
} catch (error) {
  show('output', `ended: ${error.message}`);
}
