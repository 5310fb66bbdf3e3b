import { existsSync } from 'node:fs';
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Tokenizer } from '@huggingface/tokenizers';
import { InferenceSession, Tensor } from 'onnxruntime-web';

const model = 'Xenova/all-MiniLM-L6-v2';
const folder =
  process.env.MODEL_FOLDER ?? join(import.meta.dirname, '../node_modules/.cache', model);
const tokensMax = 256;

/** Reads a file of the model, which is downloaded on first use. */
async function modelFile(name) {
  const path = join(folder, name);
  if (!existsSync(path)) {
    const response = await fetch(`https://huggingface.co/${model}/resolve/main/${name}`);
    if (!response.ok) throw new Error(`${response.url} responded with ${response.status}`);
    await mkdir(dirname(path), { recursive: true });
    await writeFile(`${path}.part`, response.body);
    await rename(`${path}.part`, path);
  }
  return readFile(path);
}

const tokenizer = new Tokenizer(
  JSON.parse(await modelFile('tokenizer.json')),
  JSON.parse(await modelFile('tokenizer_config.json')),
);
const session = await InferenceSession.create(await modelFile('onnx/model_quantized.onnx'));

/** Returns the embedding of a text, which is the mean of those of its tokens, as a literal of the type `vector`. */
export async function embed(text) {
  const ids = tokenizer.encode(text).ids.slice(0, tokensMax);
  const tensor = (valueOf) =>
    new Tensor('int64', BigInt64Array.from(ids, valueOf), [1, ids.length]);
  const { last_hidden_state: tokens } = await session.run({
    input_ids: tensor(BigInt),
    attention_mask: tensor(() => 1n),
    token_type_ids: tensor(() => 0n),
  });
  const mean = new Float32Array(tokens.dims[2]);
  tokens.data.forEach((value, i) => (mean[i % mean.length] += value / ids.length));
  return `[${mean.join()}]`;
}
