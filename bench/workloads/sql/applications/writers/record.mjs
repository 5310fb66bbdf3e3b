// A writer gets a `Task` as its argument, and writes a `Recording` to the task's file. See ../statements.ts.
import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';

export const { folder, url, models, draws, output } = JSON.parse(process.argv[2]);
export const load = createRequire(`${folder}/node/`);

const pg = load('pg');
export const pool = new pg.Pool({ connectionString: url, max: 1 });

let sent = [];
pool.on('connect', (client) => {
  const query = client.query.bind(client);
  client.query = (config, ...rest) => {
    const values = Array.isArray(rest[0]) ? rest[0] : (config.values ?? []);
    sent.push({ text: config.text ?? config, values });
    return query(config, ...rest);
  };
});

/** Runs each request with each draw, and notes what it sends through `pool`. */
export async function record(requests) {
  const recording = {};
  for (const [name, request] of Object.entries(requests)) {
    recording[name] = [];
    for (const draw of draws) {
      sent = [];
      await request(draw);
      recording[name].push(sent);
    }
  }
  const plain = (_, value) => (typeof value === 'bigint' ? String(value) : value);
  writeFileSync(output, JSON.stringify(recording, plain));
  await pool.end();
}
