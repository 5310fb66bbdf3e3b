import { looksLikeSql } from '@themisdb/protocol';
import { EngineClient } from '../engine/engine-client.ts';
import type { Dataset, Outcome } from '../engine/messages.ts';
import { schema } from './tasks.ts';

const demoNames = /\b(airports|routes|words|air)\b/gi;
const creation =
  /\bcreate\s+(?:\w+\s+){0,3}?(?:table|view)\s+(?:if\s+not\s+exists\s+)?(?:public\.)?"?(\w+)/gi;

/** The database of the playground. It begins with the tasks, and gets the data of the demo when a text first names them. */
export class Sandbox {
  readonly engine = new EngineClient();
  readonly ready: Promise<Outcome> = this.engine.run({ language: 'sql', text: schema });
  #demo: Promise<Outcome> | undefined;

  /** Never rejects. */
  async run(text: string, signal: AbortSignal): Promise<Outcome> {
    // A text that creates a table of such a name means its own.
    const created = [...text.matchAll(creation)].map(([, name]) => name!.toLowerCase());
    if (text.match(demoNames)?.some((name) => !created.includes(name.toLowerCase())) === true) {
      const loaded = await (this.#demo ??= this.#loadDemo());
      if (loaded.failure !== undefined) {
        this.#demo = undefined;
        return loaded;
      }
    }
    return await this.engine.run({ language: looksLikeSql(text) ? 'sql' : 'aql', text }, signal);
  }

  async #loadDemo(): Promise<Outcome> {
    try {
      const list = JSON.parse(await download('list.json')) as Omit<Dataset, 'lines'>[];
      const files = await Promise.all(list.map(({ spec }) => download(`${spec.name}.jsonl`)));
      for (const [i, dataset] of list.entries()) {
        const outcome = await this.engine.load({ ...dataset, lines: files[i]! });
        // The visitor may have made a table of that name.
        if (outcome.failure !== undefined && outcome.failure.code !== 'COLLECTION_EXISTS')
          return outcome;
      }
      return { results: [] };
    } catch (error) {
      const message = `the data of the demo could not be downloaded (${String(error)})`;
      return { results: [], failure: { code: '58030', message, hint: 'Run the text again.' } };
    }
  }
}

async function download(name: string): Promise<string> {
  const response = await fetch(`${import.meta.env.BASE_URL}demo/${name}`);
  if (!response.ok) throw new Error(`status ${response.status}`);
  return await response.text();
}
